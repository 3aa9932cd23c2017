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

bool config_follow_node_ip(const struct config *c, struct vip_config *v, const struct vrrp_attachment *a) {
        char current[IF_NAMESIZE], name[IF_NAMESIZE], *copy;

        if (v->interface) /* a label such as eth0:1 means eth0 */
                snprintf(current, sizeof current, "%.*s", (int)strcspn(v->interface, ":"), v->interface);
        if (!vrrp_locate(a, v->interface ? current : NULL, name) || would_conflict(c, v, name))
                return false;
        if (!(copy = strdup(name)))
                return false;
        free(v->interface);
        v->interface = copy;
        return true;
}

void config_follow_node_ips(struct config *c) {
        if (access(TRIARCH_CONFIG_FILE, F_OK) < 0)
                return;
        for (size_t i = 0; i < c->vips.n; i++) {
                struct vrrp_attachment a = config_attachment(c, &c->vips.items[i]);

                config_follow_node_ip(c, &c->vips.items[i], &a);
        }
}
