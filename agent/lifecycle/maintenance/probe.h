/* The probe of all masters, made by this master at this moment. A master that wants to stop something
 * relies only on its own probe, because a record says what a machine is doing, never that it is healthy.
 * All requests are sent in parallel with a timeout of PROBE_TIMEOUT_MS each, so a dead master costs that
 * time only once. Blocking. */
#ifndef AGENT_MAINTENANCE_PROBE_H
#define AGENT_MAINTENANCE_PROBE_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/etcd_space.h"
#include "agent/base/clients/etcd_status.h"
#include "agent/base/config/settings.h"
#include "agent/state/render/component.h"

enum { PROBE_TIMEOUT_MS = 3000, PROBE_REASON_SIZE = 256 };

struct master_probe {
        char name[254]; /* the node name; "" until its etcd has started */
        uint64_t id;    /* the etcd member ID */
        char address[64];
        bool self;
        bool witness;     /* it has no API server */
        bool votes;       /* it is a voter in etcd's member list; false with an external etcd */
        bool in_sync;     /* its etcd counts toward the quorum now (etcd_status_in_sync()) */
        bool serves;      /* its API server passes /readyz */
        bool api_runs;    /* it responds at all, perhaps with an error */
        bool runs, leads; /* its etcd responds at all; it is the leader */
        bool corrupt;     /* etcd_why is the CORRUPT alarm */
        char etcd_why[PROBE_REASON_SIZE]; /* the reason for a failure, or "" */
        char api_why[PROBE_REASON_SIZE];
        struct etcd_space space;
};
struct cluster_probe {
        struct master_probe v[ETCD_MAX_MEMBERS]; /* the full member list, including learners */
        size_t n;
        bool external; /* etcd is external, so no step here stops a voter */
        bool full;     /* a member reports the NOSPACE alarm */
        bool healthy;  /* all components that this machine should run are healthy */
        char unhealthy_reason[PROBE_REASON_SIZE + 64]; /* the unhealthy component and the reason, or "" */
};

/* The connections of a process that probes repeatedly. It starts zeroed. */
enum { PROBE_REQUESTS = 2 * ETCD_MAX_MEMBERS + COMPONENTS + 1 };
struct probe_connections {
        struct kept_connection own_etcd, requests[PROBE_REQUESTS];
        bool skip_space;      /* set by the caller: leave each master's `space` 0 */
        const char *list_url; /* likewise: the member to ask for the list; NULL: the local one */
};
void probe_connections_done(struct probe_connections *k);

/* Probes the given members, each at its own address, without checking this machine's health. ret->v has
 * the order of `members`. */
[[nodiscard]] int probe_master_at(const struct config *c, const struct etcd_members *members,
                                  struct cluster_probe *ret, struct error *e);

/* Does the same with another timeout, and leaves each `space` 0. It knows no witnesses but those in the VIP's
 * member list. */
[[nodiscard]] int probe_briefly(const struct config *c, const struct etcd_members *members,
                                unsigned timeout_ms, struct cluster_probe *ret, struct error *e);

/* Probes all masters in etcd's member list (agent/state/members/masters.h), which is read linearizably.
 * Returns 0, or an error as in agent/base/clients/etcd.h. Without the list nothing is known, and *ret says
 * only that this machine is unhealthy. `kept` may be NULL. */
[[nodiscard]] int probe_masters(const struct config *c, struct probe_connections *kept,
                                struct cluster_probe *ret, struct error *e);
/* Tells whether a ready API server responds through the control plane endpoint. One of several connections
 * suffices, because a load balancer needs some time to notice a dead master. `why` receives the reason for a
 * failure, or "". */
bool probe_endpoint(const struct config *c, char why[PROBE_REASON_SIZE]);
/* Returns this machine's entry, or NULL if it is not listed or the list is unknown. */
const struct master_probe *probe_self(const struct cluster_probe *p);

#endif
