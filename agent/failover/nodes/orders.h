/* The exchange in which triarch-dns.service asks the local agent what to do about sick masters
 * (decision/roles.h), and reports what it has done. The agent decides, logs and counts, but has no
 * credentials for etcd or the API. */
#ifndef AGENT_NODES_ORDERS_H
#define AGENT_NODES_ORDERS_H

#include "agent/failover/health/checks.h"
#include "vrrp/protocol/list.h"
#include <jansson.h>

struct orders { /* the response; members are named by their node IPs */
        struct vrrp_ip self;
        struct vrrp_ip successor; /* for etcd's leadership; may be unset */
        bool loses_packets;       /* so this master cannot query the successor */
        struct vrrp_ip withdraw[VRRP_LIST_MEMBERS];
        size_t n_withdraw;
};
struct orders_result {             /* the request; zeroed, it only asks */
        struct vrrp_ip successor;  /* of a transfer that was tried */
        char error[HEALTH_REASON]; /* of that transfer, or "" */
        bool forced;               /* the members had to elect a leader instead */
        struct vrrp_ip withdrawn;  /* this master has just changed that endpoint */
        bool all_withdrawn;
};

/* Makes one exchange, and blocks. *ret is empty if the agent does not run. */
void orders_exchange(const char *socket_path, const struct orders_result *result, struct orders *ret);

/* The agent's side. Pure. Missing and invalid fields are unset. */
void orders_result_read(const json_t *request, struct orders_result *ret);
json_t *orders_json(const struct orders *o);

#endif
