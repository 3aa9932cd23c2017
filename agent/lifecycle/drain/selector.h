/* Kubernetes' label selectors and node selectors. Pure. */
#ifndef AGENT_DRAIN_SELECTOR_H
#define AGENT_DRAIN_SELECTOR_H

#include <jansson.h>

/* Evaluates a LabelSelector. An empty one matches everything, and a missing one nothing. */
bool selector_matches_labels(const json_t *selector, const json_t *labels);
/* Evaluates a NodeSelector. One of its terms must match, and an empty term matches nothing. */
bool selector_matches_node(const json_t *selector, const char *name, const json_t *labels);

#endif
