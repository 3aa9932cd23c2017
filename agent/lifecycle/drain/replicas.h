/* The survey for rule.h. It costs one list for each node, one small request for each application, and at most
 * one list for each namespace with a stateful application, or with one that is short. A StatefulSet that
 * lacks a pod costs a list of its Events. */
#ifndef AGENT_DRAIN_REPLICAS_H
#define AGENT_DRAIN_REPLICAS_H

#include "agent/lifecycle/drain/rule.h"

struct sequence_node {
        const char *name;
        bool drains;
        bool postponed; /* the result: it must wait for a later batch. Never the first node */
};

/* Fills the applications of the nodes that are not postponed, and `node_away`. The other facts must be set.
 * Errors are as in kube.h, and leave what has been read. */
[[nodiscard]] int replicas_survey(struct kube *k, struct sequence_node *nodes, size_t n_nodes,
                                  struct rule_facts *f, struct error *e);

#endif
