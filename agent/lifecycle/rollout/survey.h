/* The cluster-wide checks before a change: nodes, webhooks, add-ons, ConfigMaps and an external etcd. The
 * command runs them itself, and they change nothing. */
#ifndef AGENT_ROLLOUT_SURVEY_H
#define AGENT_ROLLOUT_SURVEY_H

#include "agent/lifecycle/rollout/finding.h"
#include "agent/lifecycle/rollout/preview.h"
#include "agent/lifecycle/rollout/session.h"

struct survey {
        json_t *findings; /* borrowed */
        char *addons;     /* their diff for the operator, or NULL */
        json_t *workers;  /* as under "Preview" in docs/reference/json.md */
};
void survey_done(struct survey *s);

/* Runs the checks. Problems go to ret->findings, which the caller sets beforehand. */
void survey_make(const struct session *s, const struct preview_request *q, struct survey *ret);

/* Returns a list like survey.workers after a change has completed. Returns NULL, after printing a warning,
 * if the nodes could not be listed. */
json_t *survey_workers_due(const struct session *s);

/* Returns the nodes that are not masters, each with the action it needs once the cluster has moved from
 * one configuration to the other. A kubelet that would violate the version skew policy is an error. Pure. */
json_t *survey_workers(const json_t *nodes, const struct config *from, const struct config *to,
                       json_t *findings);
/* Counts the workers in such a list that run `triarch node sync`. Pure. */
size_t survey_count_synced(const json_t *workers);
/* Tests whether the rollout changes one of them. Pure. */
bool survey_changes_synced(const json_t *workers);
/* Warns about workers whose cgroup version the new kubelet rejects. If a worker does not report it, its
 * kubelet is asked through `k`, which may be NULL, and whose timeouts change. */
struct kube;
void survey_cgroups(struct kube *k, const json_t *nodes, const struct config *to, json_t *findings);
/* Checks a list of Validating- or MutatingWebhookConfigurations. Pure. */
void survey_webhooks(const json_t *list, const char *kind, json_t *findings);

#endif
