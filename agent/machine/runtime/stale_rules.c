#include "agent/machine/runtime/stale_rules.h"
#include "agent/base/common/jread.h"
#include "agent/machine/runtime/cri_pods.h"

/* ---- which are stale ---- */

static int compare(const void *left, const void *right) {
        const struct cri_instance *a = left, *b = right;

        if (cri_pod_is_static(a->pod_uid) != cri_pod_is_static(b->pod_uid))
                return cri_pod_is_static(a->pod_uid) ? -1 : 1;
        return strcmp(a->pod_uid, b->pod_uid) ?: strcmp(a->name, b->name);
}

void stale_sort(struct cri_instances *all) {
        if (all->n > 0)
                qsort(all->v, all->n, sizeof *all->v, compare);
}

struct span {
        const struct cri_instance *begin, *end;
};

static struct span pod_of(const struct cri_instances *all, const struct cri_instance *x) {
        struct span pod = { x, x };

        while (pod.begin > all->v && !strcmp(pod.begin[-1].pod_uid, x->pod_uid))
                pod.begin--;
        while (pod.end < all->v + all->n && !strcmp(pod.end->pod_uid, x->pod_uid))
                pod.end++;
        return pod;
}

static bool is_removed_with(const struct cri_instance *part, const struct cri_instance *x) {
        return part == x || (x->is_sandbox && !strcmp(part->sandbox, x->id));
}

/* The present time does not matter: a hidden container that runs stays hidden after the wrong time has
 * passed. A finished init container has no later attempt, so it stays, and does not run again. */
bool stale_hides_newer(const struct cri_instances *all, const struct cri_instance *x) {
        const struct span pod = pod_of(all, x);
        bool hides = false;

        for (const struct cri_instance *other = pod.begin; other < pod.end; other++) {
                if (is_removed_with(other, x) && !other->is_dead)
                        return false;
                hides |= !strcmp(other->name, x->name) && other->attempt > x->attempt &&
                         other->created_ns < x->created_ns;
        }
        return hides;
}

/* ---- which may be removed ---- */

static bool is_always(const char *restart_policy) {
        return !*restart_policy || !strcmp(restart_policy, "Always");
}

/* Init containers are not an exception: they run again in each new sandbox, and within one sandbox only a
 * failed one or a sidecar gets a later attempt. */
static bool runs_once(const json_t *spec, const char *container) {
        const json_t *own = json_find(json_object_get(spec, "containers"), "name", container);

        return !is_always(json_text(own, "restartPolicy")) ||
               json_find(json_object_get(spec, "ephemeralContainers"), "name", container);
}

enum stale_policy stale_policy_of_pod(const struct cri_instances *all, const struct cri_instance *x,
                                      const json_t *object) {
        const char *phase = json_text(json_object_get(object, "status"), "phase");
        const json_t *spec = json_object_get(object, "spec");
        const struct span pod = pod_of(all, x);

        if (strcmp(json_text(json_object_get(object, "metadata"), "uid"), x->pod_uid) != 0 ||
            !strcmp(phase, "Succeeded") || !strcmp(phase, "Failed"))
                return STALE_POD_ENDED;
        if (strcmp(json_text(spec, "restartPolicy"), "Always") != 0)
                return STALE_RUNS_ONCE;
        for (const struct cri_instance *part = pod.begin; part < pod.end; part++)
                if (!part->is_sandbox && is_removed_with(part, x) && runs_once(spec, part->name))
                        return STALE_RUNS_ONCE;
        return STALE_RESTARTS;
}

/* The kubelet appends "-NODE" to the name in the manifest. */
static bool may_define(const struct ynode *manifest, const struct cri_instance *x) {
        const struct ynode *metadata = ynode_get(manifest, "metadata");
        const char *name = ynode_text(metadata, "name"), *namespace = ynode_text(metadata, "namespace");
        const size_t n = strlen(name);

        return !strncmp(x->pod, name, n) && x->pod[n] == '-' &&
               !strcmp(x->namespace, *namespace ? namespace : "default");
}

enum stale_policy stale_policy_of_manifest(const struct cri_instance *x, const struct ynode *manifest) {
        const struct ynode *spec = ynode_get(manifest, "spec"), *containers = ynode_get(spec, "containers");
        bool restarts = is_always(ynode_text(spec, "restartPolicy"));

        if (!may_define(manifest, x) || !containers)
                return STALE_UNKNOWN;
        for (size_t i = 0; i < containers->n; i++)
                restarts &= is_always(ynode_text(containers->items[i], "restartPolicy"));
        return restarts ? STALE_RESTARTS : STALE_RUNS_ONCE;
}

enum stale_policy stale_policy_of_labels(const struct cri_instances *all, const struct cri_instance *x) {
        const struct cri_instance *sandbox = pod_of(all, x).begin; /* its empty name sorts first */

        if (!sandbox->is_sandbox)
                return STALE_UNKNOWN;
        if (sandbox->labels.job)
                return STALE_RUNS_ONCE;
        return sandbox->labels.replica ? STALE_RESTARTS : STALE_UNKNOWN;
}
