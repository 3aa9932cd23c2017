/* The addresses that this machine needs after the move. */
#include "agent/base/common/address_search.h"
#include "agent/base/config/node_ip.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/setup/journal/installed.h"
#include "agent/state/render/static_pod.h"
#include "vrrp/link/address.h"

static bool may_be_at_old_site(const struct readdress *x) {
        return x->dry_run && (vrrp_ip_none(&x->journal.address) || vrrp_address_is_here(&x->journal.address));
}

/* Checks that this machine has the address that replaces `old`. */
static int check_address(struct readdress *x, const char *role, const struct vrrp_ip *old, struct error *e) {
        const struct mapping_pair *pair = mapping_from(&x->journal.mapping, old);

        if (vrrp_address_is_here(pair ? &pair->to : old))
                return 0;
        if (may_be_at_old_site(x) && vrrp_address_is_here(old)) {
                x->old_site = true;
                return 0;
        }
        if (!pair)
                return error_at(
                        e, x->file, 0, 0,
                        "this machine no longer has its %s %s, and the mapping does not list it. Add a line "
                        "for it%s",
                        role, vrrp_ip_text(old).v,
                        x->config ? ""
                                  : ". If the masters have already moved, replace it in " KUBELET_FLAGS_FILE
                                    " instead");
        return error_at(e, x->file, pair->line, 1,
                        "the %s %s is mapped to %s, but this machine does not have that address. "
                        "Correct the mapping, or configure the network first",
                        role, vrrp_ip_text(old).v, vrrp_ip_text(&pair->to).v);
}

/* Checks each address in the value of a flag. */
static int check_flag(struct readdress *x, const char *role, const char *value, struct error *e) {
        struct vrrp_ip ip;
        size_t n;
        int r = 0;

        for (const char *s = value; r == 0 && (s = address_search_next(value, s, &ip, &n)); s += n)
                if (mapping_is_host_address(&ip) && !(x->config && node_ip_is_reserved(x->config, &ip)))
                        r = check_address(x, role, &ip, e);
        return r;
}

/* A kubelet that lacks one of its node IPs reports none of them. */
static int check_kubelet(struct readdress *x, struct error *e) {
        static const char *const overrides[] = { "/etc/default/kubelet", "/etc/sysconfig/kubelet" };
        const struct vrrp_ip new = mapping_ip(&x->journal.mapping, &x->journal.address);
        char value[INSTALLED_NODE_IPS];
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(overrides); i++)
                if (installed_node_ips(overrides[i], value)) {
                        readdress_log("warning: %s sets --node-ip="
                                      "%s, and triarch does not change that file. The move completes only if "
                                      "the machine has those addresses at the new site",
                                      overrides[i], value);
                        return 0;
                }
        r = installed_node_ips(KUBELET_FLAGS_FILE, value) ? check_flag(x, "node IP", value, e) : 0;
        if (r == 0 || !vrrp_ip_equal(&new, &x->journal.address))
                return r;
        /* The Node keeps its first address, so the move can complete. */
        readdress_log("warning: %s", e->message);
        return 0;
}

/* A component exits if it cannot bind an address. */
static int check_listeners(struct readdress *x, struct error *e) {
        static const struct {
                const char *pod, *flag;
        } rows[] = {
                { "etcd", "listen-client-urls" },
                { "etcd", "listen-peer-urls" },
                { "etcd", "listen-metrics-urls" },
                { "kube-apiserver", "bind-address" },
                { "kube-controller-manager", "bind-address" },
                { "kube-scheduler", "bind-address" },
        };
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(rows) && r == 0; i++) {
                CLEANUP(static_pod_done) struct static_pod pod = { 0 };
                const char *value;
                char role[64];

                if (static_pod_load("", rows[i].pod, &pod, NULL) < 0) /* a witness has only etcd */
                        continue;
                snprintf(role, sizeof role, "%s listen address", rows[i].pod);
                value = static_pod_flag(&pod, rows[i].flag);
                r = value ? check_flag(x, role, value, e) : 0;
        }
        return r;
}

int readdress_check_local(struct readdress *x, struct error *e) {
        const struct vrrp_ip *old = &x->journal.address, new = mapping_ip(&x->journal.mapping, old);
        const struct vrrp_ip_text text = vrrp_ip_text(&new);
        const struct node_ip_use use = { .address = text.v,
                                         .config = x->config,
                                         .master = x->config != NULL };
        int r;

        /* The moved clone of a single master would claim the original's VIP. */
        if ((r = installed_refuse_clone(0, e)) < 0)
                return r;
        node_ip_warnings(&use, readdress_warn, NULL);
        r = vrrp_ip_none(old) ? 0 : check_address(x, "node IP", old, e);
        if (r < 0)
                return r;
        if ((r = check_kubelet(x, e)) < 0)
                return r;
        return x->config ? check_listeners(x, e) : 0;
}
