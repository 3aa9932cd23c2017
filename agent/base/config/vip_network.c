#include "agent/base/config/vip_network.h"
#include "agent/base/config/fields.h"

const struct vip_address *config_outside_vip_network(const struct vip_config *v, const struct vrrp_ip *ip) {
        const struct vip_address *first = NULL;

        for (const struct vip_address *a = v->addresses; a < v->addresses + v->n_addresses; a++) {
                if (a->ip.family != ip->family || vrrp_ip_link_local(&a->ip))
                        continue;
                if (config_prefix_unknown(a) || vrrp_ip_same_network(ip, &a->ip, a->prefix))
                        return NULL;
                first = first ? first : a;
        }
        return first;
}
