#include "agent/setup/join/connect.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/node_ip.h"
#include "agent/setup/journal/installed.h"
#include "vrrp/link/address.h"
#include <errno.h>

static void warn(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stderr, "triarch: warning: %s", text);
}

/* The master may already know the address of an interrupted attempt. */
static struct vrrp_ip choose_node_ip(const struct join *join, const char *source) {
        struct vrrp_ip ip = { 0 }, earlier;

        (void)vrrp_ip_parse(source, &ip);
        if (vrrp_ip_parse(join->state.address, &earlier) == 0 && earlier.family == ip.family &&
            vrrp_address_is_here(&earlier))
                return earlier;
        return node_ip_for_source(&ip);
}

/* Replaces the connection if the kernel chose the wrong source, unless only that source reaches the master.
 */
static int reconnect(const struct join *join, int fd, char source[ENROLL_ADDRESS_SIZE]) {
        const struct vrrp_ip ip = choose_node_ip(join, source);
        const struct vrrp_ip_text wanted = vrrp_ip_text(&ip);
        int other;

        if (!strcmp(wanted.v, source))
                return fd;
        other = enroll_connect(join->host, join->port, wanted.v, JOIN_CONNECT_MS, source, NULL);
        if (other < 0)
                return fd;
        close(fd);
        return other;
}

int join_connect(const struct join *join, char ret_node_ip[ENROLL_ADDRESS_SIZE], struct error *e) {
        const char *given = join->flags.advertise_address;
        const int fd = enroll_connect(join->host, join->port, given, JOIN_CONNECT_MS, ret_node_ip, e);

        if (fd < 0 || given)
                return fd;
        return reconnect(join, fd, ret_node_ip);
}

int join_connect_other_family(const struct join *join, const char *unusable,
                              char ret_node_ip[ENROLL_ADDRESS_SIZE]) {
        const char *any = strchr(unusable, ':') ? "0.0.0.0" : "::";
        int fd;

        if (join->flags.advertise_address)
                return -EAFNOSUPPORT;
        if ((fd = enroll_connect(join->host, join->port, any, JOIN_CONNECT_MS, ret_node_ip, NULL)) < 0)
                return fd;
        return reconnect(join, fd, ret_node_ip);
}

/* The kubelet's unit passes KUBELET_EXTRA_ARGS last, so that value wins. */
static void read_node_ip_flag(const char *root, const struct config *c, char out[INSTALLED_NODE_IPS]) {
        static const char *const overrides[] = { "/etc/default/kubelet", "/etc/sysconfig/kubelet" };
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(overrides); i++)
                if (root_path(path, root, overrides[i]) == 0 && installed_node_ips(path, out))
                        return;
        snprintf(out, INSTALLED_NODE_IPS, "%s", config_argument(&c->kubelet_extra_args, "node-ip") ?: "");
}

/* "0.0.0.0" and "::" only select a family. */
static bool is_unspecified(const struct vrrp_ip *ip) {
        return vrrp_ip_equal(ip, &(struct vrrp_ip){ .family = ip->family });
}

struct enroll_node_ips join_other_node_ips(const struct join *join, const struct config *c,
                                           const char *source) {
        struct enroll_node_ips ips = {};
        char list[INSTALLED_NODE_IPS];
        struct vrrp_ip ip;

        read_node_ip_flag(join->root, c, list);
        for (char *rest = list, *item; ips.n < ENROLL_NODE_IPS && (item = strsep(&rest, ", "));)
                if (vrrp_ip_parse(item, &ip) == 0 && !is_unspecified(&ip) &&
                    strcmp(vrrp_ip_text(&ip).v, source) != 0)
                        snprintf(ips.v[ips.n++], sizeof ips.v[0], "%s", vrrp_ip_text(&ip).v);
        return ips;
}

void join_warn_about_node_ip(const struct join *join, const char *node_ip) {
        const struct node_ip_use use = { .address = node_ip,
                                         .detected = !join->flags.advertise_address,
                                         .master = !join->worker };

        node_ip_warnings(&use, warn, NULL);
}
