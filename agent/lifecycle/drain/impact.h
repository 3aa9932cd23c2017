/* The effect on the applications when nodes are taken out one at a time, found before anything changes.
 *
 * The results are only warnings: a storage system's budget may allow nothing until the drain has begun.
 * Whether a node has to wait is decided only by rule.h. */
#ifndef AGENT_DRAIN_IMPACT_H
#define AGENT_DRAIN_IMPACT_H

#include "agent/lifecycle/drain/local_claims.h"

enum impact_outage {
        IMPACT_STOP, /* the node may stop without a drain */
        IMPACT_DRAIN,
        IMPACT_DELETE, /* a drain with --disable-eviction */
};

enum impact_reason {
        IMPACT_BUDGET,      /* a budget allows no eviction */
        IMPACT_TWO_BUDGETS, /* the API server refuses to evict a pod that several budgets select */
        IMPACT_BARE,
        IMPACT_DOWN,     /* an application is down until its node is back */
        IMPACT_MAJORITY, /* a stateful application loses the majority of its pods */
        IMPACT_RESTART,  /* an application is down until a pod has been replaced */
        IMPACT_REASONS,
};
struct impact_item {
        enum impact_reason reason;
        struct survey_application subject; /* or the budget, or the pod */
        char node[SURVEY_NAME_SIZE];
        char pod[SURVEY_NAME_SIZE]; /* the first one that a budget blocks, or "" */
};

struct impact { /* initially zero, except for `outage` */
        enum impact_outage outage;
        struct survey_table items; /* the result: struct impact_item */
        struct local_claims claims;
        struct survey_table nodes, budgets, applications, shares;
};
void impact_done(struct impact *m);

enum { IMPACT_ONE_NODE_S = 10 }; /* the limit for a command that is about to take out one node */

/* Adds a node that is going to be taken out. */
void impact_add_node(struct impact *m, const char *name);
/* Surveys the cluster, and stops listing pods after `limit_s`. For one node, it lists only the namespaces
 * that have an application there. After an error, the items are true but not complete. */
[[nodiscard]] int impact_read(struct kube *k, struct impact *m, unsigned limit_s, struct error *e);

/* The pure steps of impact_read(), in this order, once `claims` is filled. The first is a callback. The last
 * returns false if there were too many objects. */
int impact_add_budget(void *impact, const json_t *object, bool deleted);
void impact_add_pod(struct impact *m, const struct survey_pod *pod);
bool impact_finish(struct impact *m);

/* Iterates over one node for each application that has both ready and unready pods. *position starts at 0. */
const char *impact_next_short(const struct impact *m, size_t *position);

/* Formats the warning for one reason, with the first few names. Returns false if there is none. Pure. */
enum { IMPACT_TEXT_SIZE = 4096 };
bool impact_warning(const struct impact *m, enum impact_reason reason, char out[IMPACT_TEXT_SIZE]);
/* Returns all items, as docs/reference/json.md describes them under "Preview", or NULL if out of memory. */
json_t *impact_json(const struct impact *m);

#endif
