/* The checks of a preview. They add findings, and change nothing. */
#ifndef AGENT_ROLLOUT_PREVIEW_CHECK_H
#define AGENT_ROLLOUT_PREVIEW_CHECK_H

#include "agent/base/clients/kube.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/propose/preview.h"

/* ---- the cluster, in the operator's command ---- */

enum { PREVIEW_SURVEY_S = 120 }; /* the limit for listing all pods */

struct preview_check {
        const struct session *session;
        struct preview *preview;
        struct rendered from, to; /* in check_last, valid only if `nodes` is set */
        struct kube *kube;
        json_t *nodes; /* NULL until they are listed */
};
void preview_check_cluster(const struct session *s, struct preview *p);
/* Names the workloads and ConfigMaps that contain a VIP which the change removes. Needs c->kube. */
void preview_check_vip_users(const struct preview_check *c);
/* Names what blocks the change's drains, and what does not survive them. Needs c->kube and the workers. */
void preview_check_drains(const struct preview_check *c);
/* Checks a list of Validating- or MutatingWebhookConfigurations. Pure. */
void preview_check_webhooks(const json_t *list, const char *kind, json_t *findings);
/* Names the masters whose release is too old or unknown. `members` is from preview_members(). Pure. */
void preview_check_releases(const struct preview *p, const json_t *members);
/* Returns the "members" of the local agent's report, which have their releases, or NULL. */
json_t *preview_members(const struct config *own);

/* ---- each master ---- */

/* Adds this master's release to its answer. */
void preview_add_release(json_t *answer);
/* Names the masters whose release is too old, on behalf of a command that does not check that. Pure.
 * COMPAT(0.7.0): afterwards, a question without "release" comes from a master that is too old itself. */
void preview_check_for_asker(const struct preview_request *q, const char *own, const json_t *members,
                             json_t *findings);
/* Returns the "runs" object of preview_wire.h. */
json_t *preview_check_versions(const struct config *own);
/* Checks for arguments and feature gates that the new version has removed, wherever they are set. Also
 * checks the cgroup version, the runtime and the kubelet package. */
void preview_check_upgrade(const struct transition *t);
/* Checks that the runtime responds, so that pods can be verified, and reports clients of a VIP that is
 * being removed. */
void preview_check_plan(const struct transition *t, const struct plan *plan);

/* Reports the kubelet flags that `version` rejects. `text` is in shell syntax ("A=--x=1 --y 2"). Pure. */
void preview_check_flags(const char *file, const char *text, const char *version, json_t *findings);
/* Does the same for the featureGates of a document, which may be NULL. Each finding begins with `where`
 * and ends with `how`. Pure. */
void preview_check_gates(const char *where, const char *text, const char *version, const char *how,
                         json_t *findings);

#endif
