/* What each master tells about its own upkeep, for people: in etcd, a key of its own for each, so that
 * `triarch upkeep status` says the same on every master. Nothing is decided by it. */
#ifndef AGENT_MAINTENANCE_NODE_STATE_H
#define AGENT_MAINTENANCE_NODE_STATE_H

#include "agent/clients/etcd.h"
#include "agent/maintenance/restart.h"

#define UPKEEP_NODES "/triarch/upkeep/node/" /* + the node's name */

enum { NODE_STATE_DONE = 8, NODE_STATE_DUE = RESTARTS, NODE_STATE_MAX = 16 * 1024 };

struct node_done {
        char change[LOCK_CHANGE];
        char outcome[LOCK_WORD]; /* "proven", "unknown", ... */
        int64_t began_s, ended_s;
        int64_t gap_us; /* longest time without an answer through the address meanwhile; -1: not measured */
};
struct node_state {
        int64_t at_s;          /* of its last change */
        char phase[LOCK_WORD]; /* of the journal */
        char change[LOCK_CHANGE];
        char why[512];   /* what it waits for, "" */
        int64_t began_s; /* of what is under way, 0: nothing is */
        int64_t gap_us;  /* until now, as above */
        struct {
                char what[64];
                int64_t at_s;
        } due[NODE_STATE_DUE]; /* restarts that will have to be */
        size_t n_due;
        struct node_done done[NODE_STATE_DONE]; /* the newest first */
        size_t n_done;
};

/* Pure. -EBADMSG, -EPROTO: of a later format. */
int node_state_parse(const char *text, size_t size, struct node_state *ret);
/* malloc'ed; NULL: no memory. */
char *node_state_render(const struct node_state *s);
/* Pure: the journal has come from one phase to the next. */
void node_state_step(struct node_state *s, const struct lock_journal *from, const struct lock_journal *to,
                     int64_t now_s);

/* 0 also where there is none yet: zeros. Errors as in agent/clients/etcd.h. */
int node_state_load(const struct etcd_client *c, const char *node, struct node_state *ret, struct error *e);
int node_state_store(const struct etcd_client *c, const char *node, const struct node_state *s,
                     struct error *e);

#endif
