/* The workers in the preview of a change. */
#ifndef AGENT_WORKERS_PREVIEW_H
#define AGENT_WORKERS_PREVIEW_H

#include "agent/lifecycle/rollout/propose/preview_check.h"

/* The hooks check_nodes and check_last. */
void workers_preview_nodes(const struct preview_check *c);
void workers_preview_finish(const struct preview_check *c);
/* Returns the nodes that are not masters, each with the action it needs once the cluster has moved from
 * one configuration to the other. A kubelet that would violate the version skew policy is an error. Pure. */
struct preview_workers workers_preview_list(const json_t *nodes, const struct config *from,
                                            const struct config *to, json_t *findings);
/* Does so for the last completed change. Returns false, after printing a warning, if that fails. */
bool workers_preview_due(const struct session *s, struct preview_workers *ret);
/* Warns about workers whose cgroup version the new kubelet rejects. If a worker does not report it, its
 * kubelet is asked through `k`, which may be NULL, and whose timeouts change. */
void workers_preview_cgroups(struct kube *k, const json_t *nodes, const struct config *to, json_t *findings);
/* Warns about workers whose container runtime is too old for the version. */
void workers_preview_runtimes(const json_t *nodes, const char *version, json_t *findings);
/* Warns about workers whose triarch release is too old. Pure. */
void workers_preview_releases(const json_t *nodes, json_t *findings);

#endif
