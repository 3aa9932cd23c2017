/* The claims: which Service has which address. They are stored in one ConfigMap that the allocators of all
 * masters update by compare-and-swap, so no two of them can assign the same address. A key is an address,
 * with "-" in place of ":", and its value is "NAMESPACE/NAME UID". A shared address has one claim, and the
 * other Services have it only in their status. Pure. */
#ifndef AGENT_SERVICES_CLAIMS_H
#define AGENT_SERVICES_CLAIMS_H

#include "agent/failover/services/service.h"

#define SERVICES_NAMESPACE "kube-system"
#define SERVICES_OBJECT    "triarch-services" /* the name of the ConfigMap and of all other objects */

enum { CLAIMS_MAX = 4 * POOL_MAX }; /* a claim outlives the removal of its address from the pool */

struct claim {
        struct vrrp_ip ip;
        char service[SERVICE_NAME_SIZE], uid[SERVICE_UID_SIZE];
};
struct claims {
        struct claim v[CLAIMS_MAX];
        size_t n;
};

/* Reads the ConfigMap, and skips the entries that are not claims. */
void claims_parse(const json_t *config_map, struct claims *ret);
/* Returns the ConfigMap's "data", or NULL if out of memory. */
json_t *claims_data(const struct claims *c);
/* Copies the ConfigMap's "sharing." keys to `data`, and adds that of `node`. Returns false if out of memory.
 * COMPAT(0.7.0): its allocator lets Services share an address only if each master has such a key. */
bool claims_announce_sharing(const json_t *config_map, const char *node, json_t *data);

const struct claim *claims_find(const struct claims *c, const struct vrrp_ip *ip);
/* Claims an address. Returns false if it is already claimed, or if there is no room. */
bool claims_add(struct claims *c, const struct vrrp_ip *ip, const struct service *s);
void claims_remove(struct claims *c, const struct vrrp_ip *ip);

#endif
