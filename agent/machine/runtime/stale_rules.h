/* The rules for stale sandboxes and containers. Pure.
 *
 * The kubelet takes the one with the latest creation time for the current one (kubernetes#83050; for
 * sandboxes up to 1.34). After the clock was set back, a dead one can therefore hide its replacement. The
 * kubelet then tries to create that replacement again, and the runtime refuses, because the name is reserved.
 * Such a dead sandbox or container is stale. */
#ifndef AGENT_RUNTIME_STALE_RULES_H
#define AGENT_RUNTIME_STALE_RULES_H

#include "agent/machine/runtime/cri_instances.h"
#include "templates/yaml.h"
#include <jansson.h>

/* Puts the static pods first, and keeps each pod's instances together. The next functions need that order. */
void stale_sort(struct cri_instances *all);
/* Tells whether x, an element of `all`, is dead, contains nothing that runs, and hides a later attempt. */
bool stale_hides_newer(const struct cri_instances *all, const struct cri_instance *x);

/* A dead container is the kubelet's only record that it has run. Without it, the kubelet starts it again. */
enum stale_policy {
        STALE_UNKNOWN,
        STALE_RUNS_ONCE, /* the removal could run a finished container again */
        STALE_RESTARTS,  /* the kubelet would restart everything in it anyway */
        STALE_POD_ENDED, /* the pod has finished or was deleted, so it needs no replacement */
};
/* Judges x by its Pod object. */
enum stale_policy stale_policy_of_pod(const struct cri_instances *all, const struct cri_instance *x,
                                      const json_t *pod);
/* Judges x by a static pod's manifest. Returns STALE_UNKNOWN if that cannot be the manifest of its pod. */
enum stale_policy stale_policy_of_manifest(const struct cri_instance *x, const struct ynode *manifest);
/* Judges x by its pod's labels: Deployments, StatefulSets and DaemonSets allow only restartPolicy Always. */
enum stale_policy stale_policy_of_labels(const struct cri_instances *all, const struct cri_instance *x);

#endif
