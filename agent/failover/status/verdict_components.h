/* The part of the verdict (verdict.h) that judges kube-controller-manager, kube-scheduler and the masters'
 * Nodes (components.h). An unknown state is no problem, because a member reports none at first. Pure. */
#ifndef AGENT_HEALTH_VERDICT_COMPONENTS_H
#define AGENT_HEALTH_VERDICT_COMPONENTS_H

#include "agent/failover/status/verdict.h"

/* Tells whether the component is faulty on this master, and no planned restart explains that. */
bool status_component_fails(const struct status_cluster *c, const struct status_master *m,
                            unsigned component);
/* Combines the masters' views. There is also no leader if the component fails on all masters. */
enum leader_state status_component_leader(const struct status_cluster *c, unsigned component);

/* Return a phrase for a table, such as "is not running", or "" unless the state is a fault. */
const char *status_component_fault(enum component_state state);
const char *status_registration_fault(enum node_registration registration);

enum status_problem_kind { STATUS_PROBLEM_OUTAGE, STATUS_PROBLEM_COMPONENT, STATUS_PROBLEM_NODE };
struct status_problem {
        enum status_problem_kind kind;
        char text[STATUS_LINE_SIZE / 2]; /* the problem and its remedy */
};
/* Gets the i-th problem, in the order of the kinds. Returns false past the end. */
bool status_problem_at(const struct status_cluster *c, size_t i, struct status_problem *ret);

#endif
