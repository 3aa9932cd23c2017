/* What this master sees of all masters at this moment, asked by itself: who wants to stop something goes by
 * nothing else (a record says what a machine does, never that it is well). All questions go out at the same
 * time and have PROBE_TIMEOUT_MS each: one dead master costs that once. Blocking. */
#ifndef AGENT_MAINTENANCE_PROBE_H
#define AGENT_MAINTENANCE_PROBE_H

#include "agent/clients/etcd.h"
#include "agent/clients/etcd_space.h"
#include "agent/clients/etcd_status.h"
#include "agent/config/settings.h"

enum { PROBE_TIMEOUT_MS = 3000, PROBE_REASON_SIZE = 256 };

struct master_probe {
        char name[254]; /* the node's; "" until its etcd has started */
        uint64_t id;    /* in etcd */
        char address[64];
        bool self;
        bool witness;                     /* it has no API server, and none was asked */
        bool votes;                       /* in etcd's whole list; beside an external etcd nobody does */
        bool in_sync;                     /* its etcd would keep the quorum now (etcd_status_in_sync()) */
        bool serves;                      /* its API server answers /readyz */
        bool runs, leads;                 /* its etcd answers at all; is the leader */
        char etcd_why[PROBE_REASON_SIZE]; /* why not, "" */
        char api_why[PROBE_REASON_SIZE];
        struct etcd_space space;
};
struct cluster_probe {
        struct master_probe v[ETCD_MAX_MEMBERS]; /* whole, learners among them */
        size_t n;
        bool external; /* etcd runs elsewhere: no step here stops a voter */
        bool full;     /* a member tells of the alarm NOSPACE */
        bool well;     /* all that a master has runs on this machine, as far as it has it */
        char unwell[PROBE_REASON_SIZE + 64]; /* what is not, and why; "" */
};

/* At these masters, each by its own address, and not at this machine: ret->v is in their order. */
int probe_master_at(const struct config *c, const struct etcd_members *members, struct cluster_probe *ret,
                    struct error *e);

/* The list is etcd's (agent/members/masters.h), by a linearizable read. 0; errors as in agent/clients/etcd.h:
 * without the list nothing is known, and *ret says of this machine alone whether it is well (it is not). */
int probe_masters(const struct config *c, struct cluster_probe *ret, struct error *e);
/* NULL: this machine is not listed, or the list is not known. */
const struct master_probe *probe_self(const struct cluster_probe *l);

#endif
