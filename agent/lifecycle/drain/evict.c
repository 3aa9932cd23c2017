#include "agent/lifecycle/drain/evict.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/drain/storage.h"
#include <errno.h>
#include <sys/param.h>

enum { MINUTE_S = 60 };

time_t drain_limit_s(int64_t timeout_us) {
        return MAX(timeout_us / 1000000, DRAIN_LIMIT_S);
}

static const char *mark_of(const json_t *object, const char *name) {
        return kube_string(object, "metadata", "annotations", name, NULL);
}

static const char *now_text(char out[TIME_TEXT_SIZE]) {
        return time_text((struct timespec){ .tv_sec = time(NULL) }, out);
}

/* Updates the node only if it is unchanged since it was read, because the operator may cordon it at the
 * same time. `since` NULL removes all marks. `reason` is NULL if the cordon is the operator's. */
static int write_marks(struct kube *k, const struct kube_ref *ref, const json_t *node, const char *reason,
                       const char *since, json_t **ret, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = NULL;

        patch = json_pack("{s:{s:s, s:{s:s?, s:s?, s:n, s:n}}}", "metadata", "resourceVersion",
                          json_text(json_object_get(node, "metadata"), "resourceVersion"), "annotations",
                          DRAIN_MARK, since ? reason : NULL, DRAIN_SINCE, since, DRAIN_UNMOUNT,
                          DRAIN_STOPPING);
        if (!patch || (reason && json_object_set_new(patch, "spec",
                                                     json_pack("{s:o}", "unschedulable",
                                                               since ? json_true() : json_null())) < 0))
                return error_memory(e);
        return kube_patch(k, ref, KUBE_PATCH_MERGE, patch, ret, e);
}

/* Returns the Node with its marks, unless it has been deleted. */
static int cordon(struct kube *k, const struct drain *d, json_t **ret, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, d->node };
        CLEANUP(jread_decref) json_t *node = NULL;
        char now[TIME_TEXT_SIZE];
        bool cordoned;
        int r = kube_get(k, &ref, &node, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        cordoned = survey_node_parse(node).cordoned;
        if (!cordoned || !mark_of(node, DRAIN_SINCE))
                return write_marks(k, &ref, node, !cordoned || mark_of(node, DRAIN_MARK) ? d->reason : NULL,
                                   now_text(now), ret, e);
        *ret = TAKE_PTR(node);
        return 0;
}

int drain_cordon(struct kube *k, const struct drain *d, struct error *e) {
        CLEANUP(jread_decref) json_t *unused = NULL;

        return cordon(k, d, &unused, e);
}

/* Evicts or deletes a pod. Returns true if it is terminating or gone. Otherwise *e says what blocks it. */
static bool evict(struct kube *k, const struct survey_pod *pod, const struct drain *d, struct error *e) {
        const struct kube_ref ref = pod->ref;
        char end[TIME_TEXT_SIZE];
        const char *budget;
        struct error why;
        int r;

        error_set(e, EXIT_FAILED, "pod %s/%s has not terminated yet", ref.namespace, ref.name);
        if (pod->grace_ends > time(NULL) + MINUTE_S)
                error_set(e, EXIT_FAILED, "pod %s/%s has not terminated yet. Its grace period ends at %.19sZ",
                          ref.namespace, ref.name,
                          time_text((struct timespec){ .tv_sec = pod->grace_ends }, end));
        if (pod->terminating)
                return true;
        if (pod->role == SURVEY_POD_BARE && !d->no_eviction && !d->deletes_bare) {
                error_set(e, EXIT_FAILED,
                          "pod %s/%s has no controller to recreate it. If you no longer need it, run "
                          "`kubectl delete pod -n %s %s`",
                          ref.namespace, ref.name, ref.namespace, ref.name);
                return false;
        }
        r = d->no_eviction ? kube_delete(k, &ref, &why) : kube_evict(k, &ref, &why);
        if (r == 0 || r == -ENOENT)
                return true;
        if ((budget = strstr(why.message, "The disruption budget")))
                error_set(e, EXIT_FAILED, "cannot evict pod %s/%s: %.*s", ref.namespace, ref.name,
                          (int)strcspn(budget, ";"), budget);
        else
                *e = why;
        return false;
}

/* One pass over the node's pods. */
struct pass {
        struct kube *kube;
        const struct drain *drain;
        const json_t *node;                           /* NULL if it has been deleted */
        time_t since, grace_ends;                     /* the latter is the latest of all pods */
        const struct survey_table *driver_namespaces; /* unless it is NULL, the storage pods stay */
        struct storage_kept kept;
        bool left; /* a pod has not terminated yet */
        bool held; /* a pod cannot be evicted, and *error says why */
        struct error *error;
};

static void pass_done(struct pass *p) {
        storage_kept_done(&p->kept);
}

static int on_driver(void *namespaces, const struct survey_pod *pod) {
        if (storage_has_namespace(storage_traits_of(pod), pod->ref.namespace))
                survey_table_add_text(namespaces, pod->ref.namespace);
        return 0;
}

/* A wrong guess only makes the pod stop later. */
static bool may_serve_storage(const struct pass *p, const struct survey_pod *pod) {
        struct storage_traits traits = storage_traits_of(pod);

        traits.beside_driver = survey_table_find(p->driver_namespaces, pod->ref.namespace) != NULL;
        return storage_role_of(traits) != STORAGE_NONE;
}

static bool stays(const struct pass *p, const struct survey_pod *pod) {
        struct dns_pod dns;

        /* A pod that was created after the cordon tolerates it, and so would each of its replacements. */
        if (!survey_pod_is_drained(pod) || pod->created > p->since)
                return true;
        if (p->driver_namespaces && may_serve_storage(p, pod))
                return true;
        return p->drain->moves_dns && dns_pod_parse(pod->object, &dns) && *dns.replica_set;
}

static int on_pod(void *userdata, const struct survey_pod *pod) {
        struct pass *p = userdata;
        struct error why;
        bool goes;

        if (stays(p, pod)) {
                storage_keep_pod(&p->kept, pod);
                return 0;
        }
        goes = evict(p->kube, pod, p->drain, &why);
        if (!p->held)
                *p->error = why;
        p->held |= !goes;
        p->left = true;
        p->grace_ends = MAX(p->grace_ends, pod->terminating || !goes ? pod->grace_ends : time(NULL));
        return 0;
}

static int mark_now(const struct pass *p, const char *mark, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, p->drain->node };
        char now[TIME_TEXT_SIZE];
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", mark, now_text(now));

        return patch ? kube_patch(p->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
}

/* The kubelet unmounts a device only after its pod is gone. If the machine stopped before that, the volume
 * could not be attached to another node. Returns like drain_node(). */
static int await_unmount(struct pass *p, struct error *e) {
        const struct survey_node node = survey_node_parse(p->node);
        struct drain_report *report = p->drain->report;
        const char *volume, *since;
        int r;

        if (p->kept.claims.n > 0 && survey_node_volume_in_use(&node, 0)) {
                if ((r = survey_volumes(p->kube, storage_keep_volume, &p->kept, e)) < 0)
                        return r;
        }
        if (!(volume = storage_find_mounted(&p->kept, &node)))
                return 1;
        error_set(e, EXIT_FAILED, "volume %.300s is still mounted", volume);
        if (!(since = mark_of(p->node, DRAIN_UNMOUNT)))
                return mark_now(p, DRAIN_UNMOUNT, e);
        if (llabs(time(NULL) - time_text_seconds(since)) < DRAIN_UNMOUNT_S)
                return 0;
        if (report)
                snprintf(report->warning, sizeof report->warning,
                         "continuing although volume %.300s is still mounted on %.63s after %d s", volume,
                         node.name, DRAIN_UNMOUNT_S);
        return 1;
}

/* A budget may block one pod until another has stopped and was replaced. So the limit for a blocked pod
 * counts from the last moment at which another was stopping. */
static time_t blocked_since(const struct pass *p) {
        const time_t since = MAX(p->since, time_text_seconds(mark_of(p->node, DRAIN_STOPPING) ?: ""));
        struct error unused;

        if (p->held && p->grace_ends > time(NULL) && time(NULL) - since > MINUTE_S)
                (void)mark_now(p, DRAIN_STOPPING, &unused);
        return since;
}

static time_t deadline_of(const struct pass *p) {
        const time_t limit_s = drain_limit_s(p->drain->timeout_us);
        const time_t killed = p->grace_ends + MINUTE_S;

        if (!p->left) /* the remaining waits have limits of their own */
                return MAX(p->since + limit_s, time(NULL) + DRAIN_UNMOUNT_S);
        return MIN(MAX(blocked_since(p) + limit_s, killed), p->since + DRAIN_GRACE_MAX_S);
}

/* Returns like drain_node(). */
static int remove_pods(struct pass start, const struct survey_table *driver_namespaces, struct error *e) {
        const struct survey_scope scope = { .node = start.drain->node, .fields = STORAGE_POD_FIELDS };
        CLEANUP(pass_done) struct pass p = start;
        int r;

        p.driver_namespaces = driver_namespaces;
        r = survey_pods(p.kube, scope, on_pod, &p, e);
        if (r == 0 && !p.left)
                r = await_unmount(&p, e);
        if (r >= 0 && p.drain->report)
                p.drain->report->deadline = deadline_of(&p);
        return r;
}

/* A storage system relies on its budget to outlive the pods that use it. Returns like drain_node(). */
static int remove_storage_clients(struct pass start, struct error *e) {
        const struct survey_scope scope = { .node = start.drain->node,
                                            .cached = true,
                                            .fields = STORAGE_POD_FIELDS };
        CLEANUP(survey_table_done) struct survey_table namespaces = { 0 };
        const int r = survey_pods(start.kube, scope, on_driver, &namespaces, e);

        return r < 0 ? r : remove_pods(start, &namespaces, e);
}

/* Returns true, with the reason in *e, while the drain has to wait for CoreDNS. */
static bool waits_for_dns(const struct pass *p, struct error *e) {
        int r;

        if (!p->drain->moves_dns || time(NULL) - p->since > DNS_EVACUATE_S)
                return false;
        r = dns_evacuate_step(p->kube, p->drain->node, e);
        return r != DNS_DONE && r != DNS_STAYS;
}

int drain_node(struct kube *k, const struct drain *d, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct pass start = { .kube = k, .drain = d, .error = e };
        struct error dns;
        bool moves_dns;
        int r = cordon(k, d, &node, e);

        if (r < 0)
                return r;
        start.node = node;
        start.since = mark_of(node, DRAIN_SINCE) ? time_text_seconds(mark_of(node, DRAIN_SINCE)) : time(NULL);
        moves_dns = waits_for_dns(&start, &dns);
        r = d->no_eviction ? remove_storage_clients(start, e) : 1;
        if (r > 0)
                r = remove_pods(start, NULL, e);
        if (r <= 0)
                return r;
        if (moves_dns)
                *e = dns;
        return !moves_dns;
}

int drain_end(struct kube *k, const char *name, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, name };
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(k, &ref, &node, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!mark_of(node, DRAIN_SINCE))
                return 0;
        return write_marks(k, &ref, node, mark_of(node, DRAIN_MARK), NULL, NULL, e);
}
