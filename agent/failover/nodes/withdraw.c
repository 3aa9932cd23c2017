#include "agent/failover/nodes/withdraw.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/text.h"
#include "agent/state/members/traces.h"
#include "templates/words.h"
#include <errno.h>

/* The EndpointSlice controller reverts a changed slice after a second, unless the pods are marked by then. */
enum { SLICES_US = 600000 };

/* The result of a series of writes. An object that cannot be changed does not stop the others. */
struct series {
        int result;
        bool stopped; /* further requests would fail too */
        struct error *error, last;
};

static void note(struct series *s, int r) {
        if (r >= 0 || r == -ENOENT || (r == -EBUSY && s->result < 0))
                return;
        s->result = r;
        s->stopped = r == -EACCES || admission_api_is_down(r, &s->last);
        *s->error = s->last;
}

/* ---- slices ---- */

/* Only with this reconciler does an API server add itself to the Service again. */
static bool uses_master_leases(const struct config *c) {
        const char *type = config_argument(&c->api_server.extra_args, "endpoint-reconciler-type");

        return !c->api_service_on_vip && (!type || !strcmp(type, "lease"));
}

/* The other API servers copy the master leases into the slice every 10 s, which would undo the patch. */
static int delete_master_lease(const struct withdrawal *w, const char *address, struct error *e) {
        struct etcd_client client;
        struct etcd_files files;
        int r = etcd_own_client(w->config, "", w->timeout_ms, &files, &client, e);

        return r < 0 ? r : traces_remove_endpoint(w->config, &client, address, e);
}

static int patch_slice(struct withdrawal *w, const struct selection *all, const struct cached_slice *slice,
                       struct error *e) {
        CLEANUP(jread_decref) json_t *patch = NULL;
        char namespace[NODE_NAME_SIZE];
        const int length = (int)strcspn(slice->key, "/");
        const struct kube_ref ref = { "discovery.k8s.io/v1", "EndpointSlice", namespace,
                                      slice->key + length + 1 };
        int r;

        snprintf(namespace, sizeof namespace, "%.*s", length, slice->key);
        if (selection_patch(all, slice, &patch) < 0)
                return error_memory(e);
        if (!patch)
                return 0;
        if (slice->owner != SLICE_OF_API_SERVERS)
                w->node->progress.pods_marked = false;
        else if (uses_master_leases(w->config))
                w->node->progress.has_master_lease = true;
        else
                return 0;
        if ((r = kube_patch(w->kube, &ref, KUBE_PATCH_JSON, patch, NULL, e)) < 0)
                return r;
        w->slices++;
        w->node->progress.slices_changed |= !w->only;
        if (!words_have(w->services, slice->service) &&
            strlen(w->services) + strlen(slice->service) + 2 < sizeof w->services)
                text_append(w->services, sizeof w->services, "%s%s", *w->services ? ", " : "",
                            slice->service);
        return 0;
}

/* Every application depends on DNS, and many on the API. */
static bool goes_first(const struct cached_slice *s) {
        return s->owner == SLICE_OF_API_SERVERS || !strncmp(s->key, DNS_NAMESPACE "/", sizeof DNS_NAMESPACE);
}

static void patch_slices(struct withdrawal *w, const struct selection *all, bool first, struct series *s) {
        const int64_t end_us = monotonic_us() + SLICES_US;

        for (size_t j = 0; j < all->n && !s->stopped; j++) {
                const size_t i = ((size_t)end_us + j) % all->n; /* each master begins at another slice */
                const struct cached_slice *slice = all->v[i].slice;

                if (goes_first(slice) != first || (i > 0 && slice == all->v[i - 1].slice))
                        continue;
                if (!w->node->progress.recorded && !first && monotonic_us() > end_us) {
                        note(s, error_file(&s->last, -EBUSY, NULL, "more EndpointSlices are left to change"));
                        return;
                }
                note(s, patch_slice(w, all, slice, &s->last));
        }
}

/* ---- pods and the Node ---- */

static int set_readiness(struct kube *k, const struct kube_ref *ref, const char *version, struct readiness to,
                         struct error *e) {
        CLEANUP(jread_decref)
        json_t *patch =
                json_pack("{s:{s:s}, s:{s:[{s:s, s:s, s:s?, s:s?, s:o}]}}", "metadata", "resourceVersion",
                          version, "status", "conditions", "type", "Ready", "status", to.status, "reason",
                          to.reason, "message", to.message, "lastTransitionTime", dns_timestamp(time(NULL)));

        return patch ? kube_patch_status(k, ref, patch, e) : error_memory(e);
}

int pod_set_readiness(struct kube *k, const json_t *pod, struct readiness to, struct error *e) {
        const json_t *meta = json_object_get(pod, "metadata");
        const struct kube_ref ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") };

        return set_readiness(k, &ref, json_text(meta, "resourceVersion"), to, e);
}

static void mark_pods(const struct withdrawal *w, const char *node, const struct selection *all,
                      struct series *s) {
        static const struct readiness lost = { "False", LOSS_REASON,
                                               "triarch cannot reach the node of this pod" };
        const size_t first =
                (size_t)monotonic_us(); /* so that a write that hangs does not always come first */
        CLEANUP(jread_decref) json_t *pods = NULL;

        note(s, kube_list_pods_cached(w->kube, w->only ? DNS_NAMESPACE : NULL, node, &pods, &s->last));
        for (size_t i = 0; i < json_array_size(pods) && !s->stopped; i++) {
                const json_t *pod = json_array_get(pods, (first + i) % json_array_size(pods));
                const json_t *meta = json_object_get(pod, "metadata");
                const struct selected *x =
                        selection_find(all, json_text(meta, "namespace"), json_text(meta, "name"));

                if ((x ? !x->kept : w->not_ready) &&
                    !strcmp(json_text(kube_condition(pod, "Ready"), "status"), "True"))
                        note(s, pod_set_readiness(w->kube, pod, lost, &s->last));
        }
}

/* Writes the record once for each verdict, even if it exists: its new value stops a master that is about to
 * remove it. The status subresource accepts annotations, but no change of the Node's spec. */
static int record(const struct withdrawal *w, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, w->node->name };
        CLEANUP(jread_decref) json_t *patch = NULL;
        int r;

        if (w->only || (w->node->progress.recorded && *w->node->record))
                return 0;
        patch = json_pack("{s:{s:{s:o}}}", "metadata", "annotations", LOSS_RECORD, dns_timestamp(time(NULL)));
        r = patch ? kube_patch_status(w->kube, &ref, patch, e) : error_memory(e);
        w->node->progress.recorded = r == 0;
        return r;
}

static int mark_node(const struct withdrawal *w, struct error *e) {
        static const struct readiness lost = {
                "Unknown", LOSS_REASON,
                "triarch cannot reach the node, and its kubelet has not renewed its Lease"
        };

        return set_readiness(w->kube, &(struct kube_ref){ "v1", "Node", NULL, w->node->name },
                             w->node->version, lost, e);
}

int withdraw_node(struct withdrawal *w, const struct cache *c, struct error *e) {
        CLEANUP(selection_done) struct selection all = { 0 };
        struct loss_progress *p = &w->node->progress;
        struct series s = { .error = e };
        int r;

        if (selection_make(c, w->node, w->only, &all) < 0)
                return error_memory(e);
        patch_slices(w, &all, true, &s);
        patch_slices(w, &all, false, &s);
        if (w->only && (s.stopped || !all.n))
                return s.result;
        if ((r = record(w, e)) < 0)
                return r;
        /* A timeout may be that of a webhook on the lost node, which need not match the pods. */
        s.stopped = false;
        if (!p->pods_marked || w->not_ready)
                mark_pods(w, w->node->name, &all, &s);
        p->pods_marked = s.result == 0;
        if (w->not_ready && p->pods_marked)
                note(&s, mark_node(w, &s.last));
        if (p->has_master_lease) {
                note(&s, r = delete_master_lease(w, vrrp_ip_text(&w->node->ip).v, &s.last));
                p->has_master_lease = r < 0;
        }
        return s.result;
}

int withdraw_remaining(struct kube *k, const char *node, struct error *e) {
        struct series s = { .error = e };

        mark_pods(&(struct withdrawal){ .kube = k, .not_ready = true }, node, &(struct selection){ 0 }, &s);
        return s.result;
}
