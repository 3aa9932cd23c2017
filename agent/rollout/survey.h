/* What the cluster as a whole has that a change meets: its nodes, webhooks, add-ons and ConfigMaps, an
 * external etcd. Asked by the command itself; nothing changes. */
#ifndef AGENT_ROLLOUT_SURVEY_H
#define AGENT_ROLLOUT_SURVEY_H

#include "agent/rollout/finding.h"
#include "agent/rollout/preview.h"
#include "agent/rollout/session.h"

struct survey {
        json_t *findings; /* borrowed */
        char *addons;     /* their differences, for people; NULL */
        json_t *workers;  /* [{"name", "kubelet", "command"}]; command "": nothing is due */
};
void survey_done(struct survey *s);

/* What stands against the change is in ret->findings, which is set before. */
void survey_make(const struct session *s, const struct preview_request *q, struct survey *ret);

/* As survey.workers, after a change is proven. NULL: they could not be asked for, and that was printed. */
json_t *survey_workers_due(const struct session *s);

/* Pure, both. The nodes that are no masters, each with what is due there when the cluster has gone from one
 * configuration to the other; a kubelet that would be beyond the skew is an error. */
json_t *survey_workers(const json_t *nodes, const struct config *from, const struct config *to,
                       json_t *findings);
/* Of a list of Validating- or MutatingWebhookConfigurations. */
void survey_webhooks(const json_t *list, const char *kind, json_t *findings);

#endif
