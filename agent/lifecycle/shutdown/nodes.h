/* The taint that keeps stopped applications off the nodes. It is not a cordon, which DaemonSets ignore, and
 * which the operator or a drain may own. Its value is the node's boot ID, so a restart is detected without a
 * clock. The value is empty if the node was down already, or reports no valid ID. Errors are as in
 * agent/base/clients/kube.h. */
#ifndef AGENT_SHUTDOWN_NODES_H
#define AGENT_SHUTDOWN_NODES_H

#include "agent/base/clients/kube.h"

#define SHUTDOWN_TAINT "triarch.dev/shutdown"

struct shutdown_node { /* borrows from the Node */
        const json_t *object;
        const char *name, *boot;
        const char *taint; /* its value; NULL: not tainted */
        bool ready;        /* and Kubernetes has removed its own taints for a failed node */
        bool general; /* ordinary pods may run there: it has no cordon, and no taint of a role or the operator
                       */
        bool starting; /* its pod network, or another agent with a taint, still keeps pods away */
};
struct shutdown_node shutdown_node_of(const json_t *object);

[[nodiscard]] int shutdown_nodes_list(struct kube *k, json_t **ret, struct error *e);
/* Sets the taint to `value`, or removes it if that is NULL. Returns -EBUSY if the Node's taints have changed.
 */
[[nodiscard]] int shutdown_node_taint(struct kube *k, const struct shutdown_node *node, const char *value,
                                      struct error *e);

struct shutdown_census {
        size_t tainted;
        size_t expected;                           /* the nodes that were ready at the shutdown */
        size_t returned;                           /* those of them that have restarted and are ready */
        size_t general_expected, general_returned; /* the same, for the general nodes */
        size_t general_starting;                   /* returned, but still starting */
        size_t general_released;                   /* ready, and without the taint */
};
struct shutdown_census shutdown_census_of(const json_t *nodes);

#endif
