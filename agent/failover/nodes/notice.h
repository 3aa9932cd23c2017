/* The notice with which the masters tell all nodes the addresses of lost nodes and their pods. Pure.
 *
 * It is stored in three annotations of a Lease, because admission webhooks rarely match Leases (ballot.h):
 *
 *      triarch.dev/silent    the addresses on withdrawn nodes, separated by blanks
 *      triarch.dev/dead      likewise, but the kubelet has also missed a renewal, so the loss is confirmed
 *      triarch.dev/serial    any text that differs in each write
 *
 * An address that stays in a Service is only ever silent, because its clients have nowhere else to go. Pods
 * with hostNetwork share an address, so `dead` then has the withdrawn ones as ADDRESS,PORT.
 *
 * A connection to an API server holds no transaction, and its client may exit after 10 s without it. So
 * `dead` has the API server of each withdrawn master at once, as ADDRESS,PORT,api.
 *
 * A notice is a message, not a state. Each master with a verdict repeats its own, and a node uses the latest
 * one for LOSS_NOTICE_LIFE_MS. So a notice that no master has cleared expires, and no clocks are compared. */
#ifndef AGENT_NODES_NOTICE_H
#define AGENT_NODES_NOTICE_H

#include "agent/failover/nodes/cache.h"
#include "vrrp/link/tickle.h"

enum {
        LOSS_NOTICE_REPEAT_MS = 3000,
        LOSS_NOTICE_LIFE_MS = 8000,
        LOSS_NOTICE_ADDRESSES = 3000, /* in each set, because annotations are limited to 256 KiB */
        LOSS_NODE_ADDRESSES = 512,    /* so that one node cannot fill the notice */
        LOSS_NOTICE_PORTS = 256,
        LOSS_NOTICE_API_SERVERS = 16,
};

struct loss_notice {
        struct ip_set silent, dead;
        struct vrrp_endpoint dead_ports[LOSS_NOTICE_PORTS];
        size_t n_dead_ports;
        struct vrrp_endpoint api_servers[LOSS_NOTICE_API_SERVERS];
        size_t n_api_servers;
};
void loss_notice_done(struct loss_notice *n);
/* Removes everything that would break an open connection of an application. */
void loss_notice_drop_dead(struct loss_notice *n);
bool loss_notice_is_dead(const struct loss_notice *n, const struct vrrp_endpoint *backend);
bool loss_notice_is_api_server(const struct loss_notice *n, const struct vrrp_endpoint *backend);

/* Sets the stage of each node from its verdict. Returns true if one has changed. `now` is the wall clock. */
bool loss_stages_update(struct cache *c, int64_t now_ms, time_t now);
/* Fills an empty notice from the stages. Each node remembers its addresses, because its pods may be deleted
 * before the loss is confirmed. An address that another node or its pod has now is left out. */
void loss_notice_make(struct cache *c, struct loss_notice *ret);

/* Builds the merge patch for the Lease. Returns NULL if memory runs out. */
json_t *loss_notice_patch(const struct loss_notice *n, int64_t serial);
/* Fills an empty notice from the Lease, and skips words that are not addresses. Returns the serial, which is
 * borrowed. */
const char *loss_notice_read(const json_t *lease, struct loss_notice *ret);

#endif
