#include "agent/base/config/follow.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/fields.h"

struct vrrp_attachment config_attachment(const struct config *c, const struct vip_config *v) {
        struct vrrp_attachment a = { .vip = v->addresses[0].ip,
                                     .prefix = v->addresses[0].prefix,
                                     .node_ip = v->self };

        if (v == config_vip(c) && c->advertise_address)
                (void)vrrp_ip_parse(c->advertise_address, &a.node_ip);
        if (!vrrp_ip_none(&a.node_ip))
                a.fixed = v->transport == VIP_TRANSPORT_SEALED || config_member(v, c->node_name);
        return a;
}

static bool would_conflict(const struct config *c, const struct vip_config *v, char *interface) {
        struct vip_config moved = *v;

        moved.interface = interface;
        for (size_t i = 0; i < c->vips.n; i++)
                if (&c->vips.items[i] != v && config_conflict(&c->vips.items[i], &moved))
                        return true;
        return false;
}

void config_interface_name(const struct vip_config *v, char ret[IF_NAMESIZE]) {
        const char *name = v->interface ? v->interface : "";

        snprintf(ret, IF_NAMESIZE, "%.*s", (int)strcspn(name, ":"), name); /* eth0:1 means eth0 */
}

bool config_move_group(const struct config *c, struct vip_config *v, const char *interface) {
        CLEANUP(freep) char *copy = strdup(interface);

        if (!copy || would_conflict(c, v, copy))
                return false;
        free(v->interface);
        v->interface = TAKE_PTR(copy);
        return true;
}

void config_follow_node_ips(struct config *c) {
        if (access(TRIARCH_CONFIG_FILE, F_OK) < 0)
                return;
        for (size_t i = 0; i < c->vips.n; i++) {
                struct vrrp_attachment a = config_attachment(c, &c->vips.items[i]);
                char current[IF_NAMESIZE], name[IF_NAMESIZE];

                config_interface_name(&c->vips.items[i], current);
                if (vrrp_locate(&a, *current ? current : NULL, name))
                        config_move_group(c, &c->vips.items[i], name);
        }
}
