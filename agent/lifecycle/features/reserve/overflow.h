/* The nodes whose pods no longer fit after a change. A kubelet that restarts admits its running pods again,
 * and stops those that do not fit, regardless of disruption budgets. Pure. */
#ifndef AGENT_RESERVE_OVERFLOW_H
#define AGENT_RESERVE_OVERFLOW_H

#include "agent/lifecycle/drain/table.h"
#include "agent/lifecycle/features/reserve/allocatable.h"

enum overflow_basis {
        OVERFLOW_OWN_RULES,     /* the node has read them from its files */
        OVERFLOW_CLUSTER_RULES, /* the node may also have settings of its own */
        OVERFLOW_UNKNOWN_START, /* likewise, and it may not have the old rules */
};
struct overflow_change {
        struct allocatable_rules old, new;
        enum overflow_basis basis;
};

struct overflow_node {
        char name[SURVEY_NAME_SIZE];
        bool ready, estimated;
        struct resources allocatable; /* afterwards; QUANTITY_MAX for a resource that does not shrink */
        struct resources requested, admitted;
        struct overflow_pod *rejected; /* a list, with the newest first */
};

struct overflow {                  /* initially zero */
        struct survey_table nodes; /* struct overflow_node: those that can hold less than now */
        struct survey_table pods;
};
void overflow_done(struct overflow *o);

/* The steps, in this order. The second is a callback for a survey with REQUESTS_POD_FIELDS. */
void overflow_add_node(struct overflow *o, const json_t *node, const struct overflow_change *change);
int overflow_add_pod(void *overflow, const struct survey_pod *pod);
void overflow_finish(struct overflow *o);

/* Adds a few findings (finding.h). With `blocks`, a node that is certain to overflow makes one an error. */
void overflow_report(const struct overflow *o, bool blocks, json_t *findings);
/* Returns all of them, as docs/reference/json.md describes under "Preview". */
json_t *overflow_json(const struct overflow *o);

#endif
