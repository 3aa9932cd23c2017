#include "agent/failover/nodes/successor.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"

static bool kubelet_reports(const json_t *node) {
        const char *ready = json_text(kube_condition(node, "Ready"), "status");

        return !strcmp(ready, "True") || !strcmp(ready, "False");
}

struct successor {
        const struct vrrp_ip *ip;
        bool found;
};

static int note_successor(void *userdata, const json_t *node, bool deleted) {
        struct successor *s = userdata;
        const json_t *address;
        struct vrrp_ip ip;
        size_t i;

        (void)deleted;
        json_array_foreach(json_at(node, "status", "addresses"), i, address) {
                /* Unlike an ExternalIP, which several nodes may share. */
                const bool is_own = !strcmp(json_text(address, "type"), "InternalIP");

                if (is_own && kubelet_reports(node) && vrrp_ip_parse(json_text(address, "address"), &ip) == 0)
                        s->found |= vrrp_ip_equal(&ip, s->ip);
        }
        return 0;
}

bool node_address_is_reused(struct kube *k, const json_t *node, const struct vrrp_ip *ip) {
        const struct kube_query nodes = { .ref = { .api_version = "v1", .kind = "Node" },
                                          .fields = "status{addresses conditions{type status}}" };
        struct successor s = { .ip = ip };
        struct error unused;

        if (kubelet_reports(node))
                return false;
        return kube_query_each(k, &nodes, note_successor, &s, NULL, &unused) == 0 && s.found;
}
