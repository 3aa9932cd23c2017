/* The table that the allocator passes to the agent in TRIARCH_SERVICES_FILE. The file survives a reboot, so
 * the agent can place the addresses while every API server is down. It is one line of JSON:
 *
 *      {"addresses": [{"address": IP, "service": "NAMESPACE/NAME", "healthPort": 31234}],
 *       "shared": [the same, for the further Services on these addresses; optional],
 *       "refusals": [{"service": "NAMESPACE/NAME", "reason": WORD, "address": IP or ""}],
 *       "refused": 1, "cordoned": false, "kubeProxy": true; optional}
 *
 * Tenants choose the names and the ports, so the parser accepts only DNS labels and port numbers. Pure. */
#ifndef AGENT_SERVICES_TABLE_H
#define AGENT_SERVICES_TABLE_H

#include "agent/base/config/pool.h"
#include "agent/failover/services/refusal.h"

enum { SERVICE_NAME_SIZE = 128, TABLE_SHARED = 32, TABLE_REFUSALS = 16, TABLE_TEXT_MAX = 16384 };

struct table_address {
        struct vrrp_ip ip;
        char service[SERVICE_NAME_SIZE];
        uint16_t health_port; /* spec.healthCheckNodePort; 0: externalTrafficPolicy is Cluster */
};
struct table_refusal {
        char service[SERVICE_NAME_SIZE];
        struct refusal refusal;
};
/* Whether the cluster has a DaemonSet kube-proxy that selects any node. */
enum table_proxy { TABLE_PROXY_UNKNOWN, TABLE_PROXY_ABSENT, TABLE_PROXY_INSTALLED };

struct service_table {
        struct table_address addresses[POOL_MAX]; /* only the assigned ones */
        size_t n_addresses;
        struct table_address shared[TABLE_SHARED]; /* the oldest ones; only for display */
        size_t n_shared;
        struct table_refusal refusals[TABLE_REFUSALS]; /* of the oldest Services */
        size_t n_refusals;
        unsigned refused; /* the number of all Services with a refusal */
        bool cordoned;    /* this master's Node is unschedulable */
        enum table_proxy proxy;
};

/* Returns a malloc'ed line without a line break, or NULL if out of memory. */
char *table_render(const struct service_table *t);
/* Returns 0, -EBADMSG, or -EPROTO if the table needs a newer release. */
int table_parse(const char *text, size_t size, struct service_table *ret);
/* Returns the entry of an address, or NULL if it is not assigned. */
const struct table_address *table_find(const struct service_table *t, const struct vrrp_ip *ip);

/* Tells whether the text is NAMESPACE/NAME with two DNS labels. */
bool service_name_is_valid(const char *text);

#endif
