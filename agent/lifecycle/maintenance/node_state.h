/* The maintenance status that each master publishes for display. Each master has its own key in etcd, so
 * that `triarch maintenance status` shows the same on every master. No decision depends on it. */
#ifndef AGENT_MAINTENANCE_NODE_STATE_H
#define AGENT_MAINTENANCE_NODE_STATE_H

#include "agent/base/clients/etcd.h"
#include "agent/lifecycle/maintenance/command_result.h"
#include "agent/lifecycle/maintenance/request_steps.h"
#include "agent/lifecycle/maintenance/restart.h"

#define NODE_STATE_PREFIX "/triarch/upkeep/node/" /* + the node's name */

enum { NODE_STATE_DONE = 8, NODE_STATE_DUE = RESTARTS };

struct node_done {
        char change[LOCK_CHANGE];
        char outcome[LOCK_WORD]; /* "well", "not proven", "refuted" or "given back" */
        int64_t began_s, ended_s;
        int64_t gap_us; /* longest time without a response through the VIP; -1: not measured */
        struct command_result command;
};
struct node_state {
        int64_t at_s;          /* time of the last update */
        char phase[LOCK_WORD]; /* the journal's phase */
        char change[LOCK_CHANGE];
        char why[512];             /* what the master is waiting for, or "" */
        int64_t began_s;           /* start of the current step; 0: there is none */
        int64_t gap_us;            /* the longest gap so far, as above */
        enum request_step request; /* the step of an operator's maintenance */
        int64_t verified_s;        /* as request_step_verified_at() */
        struct {
                char what[64];
                int64_t at_s;
        } due[NODE_STATE_DUE]; /* upcoming restarts */
        size_t n_due;
        struct node_done done[NODE_STATE_DONE]; /* newest first */
        size_t n_done;
};

/* Parses the value. Returns -EBADMSG if it is invalid, or -EPROTO for a newer format. Pure. */
int node_state_parse(const char *text, size_t size, struct node_state *ret);
/* Returns a malloc'ed string, or NULL if out of memory. */
char *node_state_render(const struct node_state *s);
/* Updates the status after the journal has moved to another phase. Pure. */
void node_state_step(struct node_state *s, const struct lock_journal *from, const struct lock_journal *to,
                     struct command_result command, int64_t now_s);

/* Describes the master's progress in an operator's maintenance. Other work under the lock counts as one
 * step. Pure. */
void node_state_progress(const struct node_state *s, const char *node, int64_t now_s,
                         struct step_progress *ret);

/* Loads a master's status. Returns 0 with an empty status if there is none yet. Errors are as in
 * agent/base/clients/etcd.h. */
[[nodiscard]] int node_state_load(const struct etcd_client *c, const char *node, struct node_state *ret,
                                  struct error *e);
[[nodiscard]] int node_state_store(const struct etcd_client *c, const char *node, const struct node_state *s,
                                   struct error *e);

#endif
