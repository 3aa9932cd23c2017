/* All that is shown before a change begins, as JSON and as text:
 *
 *      {"generation": 3, "route": [{"generation": 4, "kubernetesVersion", "etcd"}], "kubernetesVersion",
 * "etcd", "masters": [ANSWER], "addons": TEXT, "workers": [...], "findings": [...], "wayBack": TEXT}
 *
 * The masters are in the order in which they change; agent/rollout/preview_local.h and survey.h have the
 * rest. */
#ifndef AGENT_CLI_CHANGE_PREVIEW_H
#define AGENT_CLI_CHANGE_PREVIEW_H

#include "agent/rollout/preview.h"
#include "agent/rollout/session.h"

/* findings: those so far; it gains more. */
int preview_make(const struct session *s, const struct preview_request *q, json_t *findings, json_t **ret,
                 struct error *e);
size_t preview_errors(const json_t *preview);
void preview_print(const json_t *preview, FILE *f);
/* due: only those that have something to do. */
void preview_print_workers(const json_t *preview, bool due, FILE *f);

/* "kubernetesVersion" and "etcd" of a generation, with its number as "generation". */
json_t *preview_versions(const json_t *generation);

#endif
