/* What this master sees of all masters at this moment, asked by itself: who wants to stop something goes by
 * nothing else (a record says what a machine does, never that it is well). All questions go out at the same
 * time and have LOOK_MS each: one dead master costs that once. Blocking. */
#ifndef AGENT_MAINTENANCE_PROBE_H
#define AGENT_MAINTENANCE_PROBE_H

#include "agent/clients/etcd.h"
#include "agent/clients/etcd_space.h"
#include "agent/clients/etcd_status.h"
#include "agent/config/settings.h"

enum { LOOK_MS = 3000, LOOK_WHY = 256 };

struct look_master {
        char name[254]; /* the node's; "" until its etcd has started */
        uint64_t id;    /* in etcd */
        char address[64];
        bool self;
        bool witness;            /* it has no API server, and none was asked */
        bool votes;              /* in etcd's whole list; beside an external etcd nobody does */
        bool in_step;            /* its etcd would keep the quorum now (etcd_status_in_step()) */
        bool serves;             /* its API server answers /readyz */
        bool runs, leads;        /* its etcd answers at all; is the leader */
        char etcd_why[LOOK_WHY]; /* why not, "" */
        char api_why[LOOK_WHY];
        struct etcd_space space;
};
struct look {
        struct look_master v[ETCD_MAX_MEMBERS]; /* whole, learners among them */
        size_t n;
        bool external;              /* etcd runs elsewhere: no step here stops a voter */
        bool full;                  /* a member tells of the alarm NOSPACE */
        bool well;                  /* all that a master has runs on this machine, as far as it has it */
        char unwell[LOOK_WHY + 64]; /* what is not, and why; "" */
};

/* At these masters, each by its own address, and not at this machine: ret->v is in their order. */
int look_at(const struct config *c, const struct etcd_members *members, struct look *ret, struct error *e);

/* The list is etcd's (agent/members/masters.h), by a linearizable read. 0; errors as in agent/clients/etcd.h:
 * without the list nothing is known, and *ret says of this machine alone whether it is well (it is not). */
int look_around(const struct config *c, struct look *ret, struct error *e);
/* NULL: this machine is not listed, or the list is not known. */
const struct look_master *look_self(const struct look *l);

#endif
