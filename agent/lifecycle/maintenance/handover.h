/* The handover of a master's roles before their processes stop on purpose: etcd's leadership, and the Leases
 * of kube-controller-manager and kube-scheduler. Without it, writes wait for an election, and the other
 * instances wait 15 seconds for the Leases to expire.
 *
 *  1. A role moves only just before its process would stop anyway, and only to a healthy master that stays.
 *  2. etcd's leadership moves before the VIP. A leader drops the writes that arrive during the transfer. Its
 *     own clients get an error at once, but those of a follower get no response for 7 seconds.
 *  3. A Lease is released only if this machine's process held it, that process has exited, and the kubelet
 *     cannot restart it. So there are never two leaders.
 *  4. A failure is only a warning, because the elections still work. */
#ifndef AGENT_MAINTENANCE_HANDOVER_H
#define AGENT_MAINTENANCE_HANDOVER_H

#include "agent/lifecycle/maintenance/probe.h"
#include <jansson.h>

/* ---- the two steps. They block, and print their result ---- */

enum { HANDOVER_STEP_US = 5000000 };
struct handover {
        const struct config *config;
        const char *prefix;   /* of each line, such as "[reset] "; may be NULL */
        uint64_t limit_us;    /* of a step, if the runtime and the agent respond; at most HANDOVER_STEP_US */
        bool restarts;        /* the processes start again at once, so this master also stays */
        bool kubelet_stopped; /* otherwise a Lease is kept while the kubelet sees its pod's manifest */
};

/* Transfers the leadership if this machine's member has it. Does nothing with an external etcd. */
void handover_etcd(const struct handover *h);
/* Does the same for the member `id` of another master. `client` reaches any member. */
void handover_etcd_of(const struct handover *h, const struct etcd_client *client, uint64_t id);

/* Stops the components, and releases their Leases. A component that does not lead stops too, or it could take
 * a Lease that another master releases. Sets of components are masks. Returns those that have failed. */
enum { HANDOVER_COMPONENTS = (1U << COMPONENTS) - 1 };
unsigned handover_leases(const struct handover *h, unsigned components);

/* ---- the decisions ---- */

struct handover_master {
        struct master_probe probe;
        bool leaves; /* it gives up its roles, or is shutting down too */
        bool busy;   /* it is in a step of the maintenance lock */
        bool slow;   /* delay_is_noticeable() */
};
struct handover_masters {
        struct handover_master v[ETCD_MAX_MEMBERS];
        size_t n;
};
/* Adds what the local agent knows to a probe. `from` is the ID of the member that gives up its roles, or 0
 * for this machine's. The other functions below are pure. */
void handover_assess(const struct config *c, const struct cluster_probe *p, uint64_t from,
                     struct handover_masters *ret);

enum handover_fitness { HANDOVER_UNFIT, HANDOVER_SLOW, HANDOVER_WITNESS, HANDOVER_MASTER };
enum handover_fitness handover_fitness_of(const struct handover_master *m); /* as etcd's leader */
/* Returns the best new leader of etcd, or NULL if none has the fitness `least`. */
const struct handover_master *handover_successor(const struct handover_masters *all,
                                                 enum handover_fitness least);
/* Returns a master that stays, and whose API server is ready, or NULL. */
const struct handover_master *handover_server(const struct handover_masters *all);

/* Tells whether no other master has this host name, which is all that a Lease says about its holder. Each
 * host name of an API server has one identity Lease. `n_servers` includes this master, and is 0 if unknown.
 */
bool handover_host_is_unique(const char *host, const char *node, size_t n_identities, size_t n_servers);
/* Tells whether a process on `host` holds the Lease. */
bool handover_lease_is_held_on(const json_t *lease, const char *host);

#endif
