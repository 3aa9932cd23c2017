/* What a node needs before its Node is deleted. Kubernetes replaces the pods of a deleted Node without asking
 * its kubelet, so a pod that still ran would exist twice. Calls block, and return 0 or a negative errno with
 * *e. */
#ifndef AGENT_REMOVE_ASSESSMENT_H
#define AGENT_REMOVE_ASSESSMENT_H

#include "agent/lifecycle/drain/survey.h"

enum evacuation_need {
        EVACUATION_NO_PODS,
        EVACUATION_STOPPED, /* the machine was reset, or the operator has confirmed that it is off */
        EVACUATION_SILENT,  /* it is off, or only disconnected */
        EVACUATION_DRAIN,
        EVACUATION_NO_KUBELET, /* pods may be running, and nothing can stop them */
};
struct evacuation_state {
        enum evacuation_need need;
        char pod[SURVEY_NAMESPACE_SIZE + SURVEY_NAME_SIZE]; /* one of them */
};
/* Changes nothing. Probes the machine only if it has pods, and is not `known_alive`. */
[[nodiscard]] int evacuation_assess(struct kube *k, const char *node, bool known_alive,
                                    struct evacuation_state *ret, struct error *e);
/* Fails, with the remedy, if nothing can stop the pods. Pure. */
[[nodiscard]] int evacuation_check(const struct evacuation_state *s, const char *node, struct error *e);

/* Formats the sentences to append to a message about the drain, or "" if the node is ready. */
enum { EVACUATION_ADVICE_SIZE = 400 };
const char *evacuation_advice(struct kube *k, const char *node, char out[EVACUATION_ADVICE_SIZE]);

#endif
