/* The preview that is shown before a change starts. preview_text.h prints it:
 *
 *      {"generation": 3, "route": [{"generation": 4, "kubernetesVersion", "etcd"}],
 *       "kubernetesVersion", "etcd", "masters": [ANSWER], "addons": TEXT, "workers": [...],
 *       "findings": [...], "wayBack": TEXT, "steps": [...]}
 *
 * The masters are listed in rollout order. agent/lifecycle/rollout/preview_local.h and
 * agent/lifecycle/rollout/survey.h describe the nested objects. */
#ifndef AGENT_CLI_CHANGE_PREVIEW_H
#define AGENT_CLI_CHANGE_PREVIEW_H

#include "agent/lifecycle/rollout/preview.h"
#include "agent/lifecycle/rollout/session.h"

/* Builds the preview. `findings` contains the findings so far, and new ones are appended to it. */
int preview_make(const struct session *s, const struct preview_request *q, json_t *findings, json_t **ret,
                 struct error *e);
size_t preview_errors(const json_t *preview);

/* Returns an object with a generation's "kubernetesVersion" and "etcd", and its number as "generation". */
json_t *preview_versions(const json_t *generation);

#endif
