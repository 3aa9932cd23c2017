/* All masters as they are now, for who lists, removes or replaces one: etcd's list, a look at each
 * (agent/maintenance/probe.h), and what the agent here hears. Also for a machine that is no master yet. */
#ifndef AGENT_REMOVE_ROSTER_H
#define AGENT_REMOVE_ROSTER_H

#include "agent/maintenance/probe.h"
#include "agent/members/leaver.h"

struct roster_master {
        struct leaver who; /* one whose etcd has never started is named by its address */
        char client_url[256];
        bool self, learner, leads;
        bool up;      /* it counts for the quorum now; beside an external etcd: it serves or is heard */
        bool answers; /* its etcd or its API server does, however they are */
        bool serves;
        bool unheard;                /* it has a vote for the address, and the agent here does not hear it */
        bool owner;                  /* of a virtual address */
        char why[PROBE_REASON_SIZE]; /* it is not up, or does not serve; "" */
};
struct roster {
        struct roster_master v[ETCD_MAX_MEMBERS]; /* by name */
        size_t n;
        bool external;
        bool agreed; /* false: etcd has no quorum, and this is the list of the member that was asked */
};

/* Blocking, some seconds. Errors as in agent/clients/etcd.h. */
int roster_read(const struct config *c, const struct etcd_client *client, struct roster *ret,
                struct error *e);

/* ---- roster_check.c: pure ---- */

const struct roster_master *roster_by_id(const struct roster *r, uint64_t id);
/* By leaver_is(). */
const struct roster_master *roster_find(const struct roster *r, const char *word);

struct roster_count {
        size_t voters, up, needed;                  /* needed: a majority of the voters */
        size_t heard, full, serving;                /* of the voters; full: no witnesses */
        const struct roster_master *down, *unheard; /* one of each; NULL: none is */
};
/* without: NULL, or who is not counted. */
struct roster_count roster_count(const struct roster *r, const struct roster_master *without);

/* 0, or -EBUSY with the reason and the remedy in *e. old NULL: it is no member any more. */
int roster_may_remove(const struct roster *r, const struct roster_master *old, struct error *e);
int roster_may_replace(const struct roster *r, const struct roster_master *old, bool destroyed,
                       struct error *e);

#endif
