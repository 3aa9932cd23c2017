#include "agent/lifecycle/node/drain.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/dns/move.h"
#include <errno.h>

static const char *mark_of(const json_t *object, const char *name) {
        return kube_string(object, "metadata", "annotations", name, NULL);
}

/* Updates the node only if it is unchanged since it was read, because the operator may cordon it at the
 * same time. `since` NULL removes all marks. `reason` is NULL if the cordon is the operator's. */
static int write_marks(struct kube *k, const struct kube_ref *ref, const json_t *node, const char *reason,
                       const char *since, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = NULL;

        patch = json_pack("{s:{s:s, s:{s:s?, s:s?}}}", "metadata", "resourceVersion",
                          json_text(json_object_get(node, "metadata"), "resourceVersion"), "annotations",
                          DRAIN_MARK, since ? reason : NULL, DRAIN_SINCE, since);
        if (!patch || (reason && json_object_set_new(patch, "spec",
                                                     json_pack("{s:o}", "unschedulable",
                                                               since ? json_true() : json_null())) < 0))
                return error_memory(e);
        return kube_patch(k, ref, KUBE_PATCH_MERGE, patch, NULL, e);
}

static int cordon(struct kube *k, const struct drain *d, char since[TIME_TEXT_SIZE], struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, d->node };
        CLEANUP(jread_decref) json_t *node = NULL;
        struct timespec now;
        bool cordoned;
        int r = kube_get(k, &ref, &node, e);

        clock_gettime(CLOCK_REALTIME, &now);
        time_text(now, since);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        cordoned = json_flag(json_object_get(node, "spec"), "unschedulable");
        if (!cordoned || !mark_of(node, DRAIN_SINCE))
                return write_marks(k, &ref, node, !cordoned || mark_of(node, DRAIN_MARK) ? d->reason : NULL,
                                   since, e);
        snprintf(since, TIME_TEXT_SIZE, "%s", mark_of(node, DRAIN_SINCE));
        return 0;
}

int drain_cordon(struct kube *k, const struct drain *d, struct error *e) {
        char since[TIME_TEXT_SIZE];

        return cordon(k, d, since, e);
}

const char *drain_controller_of(const json_t *pod) {
        const json_t *owner;
        size_t i;

        json_array_foreach(json_at(pod, "metadata", "ownerReferences"), i, owner) {
                if (json_flag(owner, "controller"))
                        return json_text(owner, "kind");
        }
        return "";
}

/* A pod that was created after the cordon tolerates it, and so would each of its replacements. */
static bool stays(const json_t *pod, const char *since) {
        const char *made = json_text(json_object_get(pod, "metadata"), "creationTimestamp");
        const char *phase = json_text(json_object_get(pod, "status"), "phase");

        return strncmp(made, since, strlen("2000-01-01T00:00:00")) > 0 || kube_is_mirror_pod(pod) ||
               !strcmp(drain_controller_of(pod), "DaemonSet") || !strcmp(phase, "Succeeded") ||
               !strcmp(phase, "Failed");
}

/* Evicts or deletes a pod. Returns true if it is terminating or gone. Otherwise *e says what blocks it. */
static bool evict(struct kube *k, const json_t *pod, bool no_eviction, struct error *e) {
        const json_t *meta = json_object_get(pod, "metadata");
        const struct kube_ref ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") };
        const char *budget;
        struct error why;
        int r;

        error_set(e, EXIT_FAILED, "pod %s/%s has not terminated yet", ref.namespace, ref.name);
        if (json_is_string(json_object_get(meta, "deletionTimestamp")))
                return true;
        if (!no_eviction && !*drain_controller_of(pod)) {
                error_set(e, EXIT_FAILED,
                          "pod %s/%s has no controller to recreate it. Delete it manually, or repeat the "
                          "command with --disable-eviction",
                          ref.namespace, ref.name);
                return false;
        }
        if (no_eviction)
                r = kube_delete(k, &ref, &why);
        else
                r = kube_evict(k, &ref, &why);
        if (r == 0 || r == -ENOENT)
                return true;
        if ((budget = strstr(why.message, "The disruption budget")))
                error_set(e, EXIT_FAILED, "cannot evict pod %s/%s: %.*s", ref.namespace, ref.name,
                          (int)strcspn(budget, ";"), budget);
        else
                *e = why;
        return false;
}

static bool is_movable_dns(const json_t *object) {
        struct dns_pod pod;

        return dns_pod_parse(object, &pod) && *pod.replica_set;
}

/* Returns true, with the reason in *e, while the drain has to wait for CoreDNS. */
static bool waits_for_dns(struct kube *k, const struct drain *d, const char *since, struct error *e) {
        int r;

        if (!d->moves_dns || time(NULL) - time_text_seconds(since) > DNS_EVACUATE_S)
                return false;
        r = dns_evacuate_step(k, d->node, e);
        return r != DNS_DONE && r != DNS_STAYS;
}

struct pass {
        struct kube *kube;
        const struct drain *drain;
        char since[TIME_TEXT_SIZE];
        bool left; /* a pod has not terminated yet */
        bool held; /* a pod cannot be evicted, and *error says why */
        struct error *error;
};

static int on_pod(void *userdata, const json_t *pod, bool deleted) {
        struct pass *p = userdata;
        struct error why;
        bool goes;

        if (deleted || stays(pod, p->since) || (p->drain->moves_dns && is_movable_dns(pod)))
                return 0;
        goes = evict(p->kube, pod, p->drain->no_eviction, &why);
        if (!p->held)
                *p->error = why;
        p->held |= !goes;
        p->left = true;
        return 0;
}

int drain_node(struct kube *k, const struct drain *d, struct error *e) {
        const struct kube_query pods = {
                .ref = { .api_version = "v1", .kind = "Pod" },
                .node = d->node,
                .fields = "metadata{namespace name creationTimestamp deletionTimestamp labels{k8s-app} "
                          "annotations{" KUBE_MIRROR "} ownerReferences{kind name controller}} status{phase}",
        };
        struct pass p = { .kube = k, .drain = d, .error = e };
        int r = cordon(k, d, p.since, e);

        if (r < 0)
                return r;
        p.left = waits_for_dns(k, d, p.since, e);
        r = kube_query_each(k, &pods, on_pod, &p, NULL, e);
        return r < 0 ? r : !p.left;
}

int drain_end(struct kube *k, const char *name, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, name };
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(k, &ref, &node, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!mark_of(node, DRAIN_SINCE))
                return 0;
        return write_marks(k, &ref, node, mark_of(node, DRAIN_MARK), NULL, e);
}
