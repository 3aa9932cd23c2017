#include "agent/failover/nodes/withdraw.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/text.h"
#include "agent/state/members/traces.h"
#include "templates/words.h"
#include <errno.h>

enum {
        /* The EndpointSlice controller reverts a changed slice after a second, unless the pods are marked by
         * then. Meanwhile, this member also sends no probe and serves no other node. */
        SLICES_US = 600000,
        PODS_US = 2000000,
        NAMESPACE_SIZE = 64,
        SLOW_NAMESPACES = 2, /* in a row, until the API server itself counts as slow */
};

/* The result of a series of writes. An object that cannot be changed does not stop the others. */
struct series {
        int result;
        bool stopped; /* further requests would fail too */
        bool blocked; /* as in struct withdrawal */
        struct error *error, last;
};

/* A tenant can cause these failures, but only for its own objects: it changes them all the time, or they are
 * too large for etcd. */
static bool concerns_one_object(int r, const struct error *e) {
        return r == -EBUSY || (r == -EINVAL && !admission_has_blocked(e));
}

static void note(struct series *s, int r) {
        if (r >= 0 || r == -ENOENT || (r == -EBUSY && s->result < 0))
                return;
        s->result = r;
        s->stopped = r == -EACCES || admission_api_is_down(r, &s->last);
        s->blocked |= !concerns_one_object(r, &s->last);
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

static void patch_slices(struct withdrawal *w, const struct selection *all, const struct slice_queue *queue,
                         bool first, struct series *s) {
        const int64_t end_us = monotonic_us() + SLICES_US;

        for (size_t i = 0; i < queue->n && !s->stopped; i++) {
                if (goes_first(queue->v[i].slice) != first)
                        continue;
                if (!first && monotonic_us() > end_us) {
                        note(s, error_file(&s->last, -EBUSY, NULL, "more EndpointSlices are left to change"));
                        return;
                }
                note(s, patch_slice(w, all, queue->v[i].slice, &s->last));
        }
}

/* ---- an API server alone ---- */

static const struct cached_endpoint *find_ready(const struct cached_slice *s, const struct vrrp_ip *ip) {
        for (const struct cached_endpoint *p = s->v; p < s->v + s->n; p++)
                if (p->ready && vrrp_ip_equal(&p->ip, ip))
                        return p;
        return NULL;
}

int withdraw_api_server(const struct withdrawal *w, const struct cache *c, const struct vrrp_ip *ip,
                        const struct vrrp_ip *survivor, enum api_endpoint *ret, struct error *e) {
        static const struct kube_ref ref = { "discovery.k8s.io/v1", "EndpointSlice", "default",
                                             "kubernetes" };
        struct selected one = { .slice = cache_find(&c->slices, API_SLICE) };
        CLEANUP(jread_decref) json_t *patch = NULL;
        int r;

        *ret = API_ENDPOINT_KEPT;
        if (!one.slice || one.slice->owner != SLICE_OF_API_SERVERS || !uses_master_leases(w->config))
                return 0;
        /* The patch applies only to this version, so two masters cannot withdraw each other. */
        if (vrrp_ip_equal(ip, survivor) || !find_ready(one.slice, survivor))
                return 0;
        if (!(one.endpoint = find_ready(one.slice, ip))) {
                *ret = API_ENDPOINT_ABSENT;
                return 0;
        }
        if (selection_patch(&(struct selection){ .v = &one, .n = 1 }, one.slice, &patch) < 0)
                return error_memory(e);
        if ((r = kube_patch(w->kube, &ref, KUBE_PATCH_JSON, patch, NULL, e)) < 0)
                return r;
        *ret = API_ENDPOINT_WITHDRAWN;
        return delete_master_lease(w, vrrp_ip_text(ip).v, e);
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

/* The ready pods of a node that have to be marked. */
struct marking {
        struct kube *kube;
        const char *node;
        const struct selection *selection;
        const struct cache *cache;
        bool others; /* also the pods that are in no Service */

        struct ready_pod {
                char namespace[NAMESPACE_SIZE], name[NODE_NAME_SIZE], version[KUBE_VERSION_SIZE];
        } *v;
        size_t n, room;
};

static void marking_done(struct marking *m) {
        free(m->v);
}

static bool is_to_mark(const struct marking *m, const char *namespace, const char *pod) {
        const struct selected *x = selection_find(m->selection, namespace, pod);

        return x ? !x->kept : m->others && !cache_has_dropped(m->cache, namespace);
}

static int on_pod(void *userdata, const json_t *pod, bool deleted) {
        const json_t *meta = json_object_get(pod, "metadata");
        struct marking *m = userdata;
        struct ready_pod *p;

        if (deleted || strcmp(json_text(kube_condition(pod, "Ready"), "status"), "True") != 0 ||
            !is_to_mark(m, json_text(meta, "namespace"), json_text(meta, "name")))
                return 0;
        if (m->n == m->room) {
                if (!ARRAY_RESIZE(m->v, 2 * m->room + 16))
                        return -ENOMEM;
                m->room = 2 * m->room + 16;
        }
        p = &m->v[m->n++];
        snprintf(p->namespace, sizeof p->namespace, "%s", json_text(meta, "namespace"));
        snprintf(p->name, sizeof p->name, "%s", json_text(meta, "name"));
        snprintf(p->version, sizeof p->version, "%s", json_text(meta, "resourceVersion"));
        return 0;
}

/* `namespace` may be NULL. */
static int find_pods(struct marking *m, const char *namespace, struct error *e) {
        const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Pod", .namespace = namespace },
                .node = m->node,
                .unfinished = true,
                .cached = true,
                .fields = "metadata{namespace name resourceVersion} status{conditions{type status}}",
        };

        return kube_query_each(m->kube, &q, on_pod, m, NULL, e);
}

/* Lists each namespace of the selection separately, so that only the one with the huge pods times out. */
static void find_pods_by_namespace(struct marking *m, struct series *s) {
        const struct selection *all = m->selection;
        const size_t first = (size_t)monotonic_us();
        unsigned failures = 0;

        for (size_t j = 0; j < all->n && failures < SLOW_NAMESPACES; j++) {
                const size_t i = (first + j) % all->n;
                const char *key = all->v[i].slice->key;
                const size_t length = strcspn(key, "/");
                char namespace[NAMESPACE_SIZE];
                int r;

                if (i > 0 && !strncmp(key, all->v[i - 1].slice->key, length + 1))
                        continue;
                snprintf(namespace, sizeof namespace, "%.*s", (int)length, key);
                r = find_pods(m, namespace, &s->last);
                failures = r < 0 ? failures + 1 : 0;
                note(s, r);
        }
        s->stopped = m->n == 0;
}

static void mark_pods(struct marking *m, const char *namespace, struct series *s) {
        static const struct readiness lost = { "False", LOSS_REASON,
                                               "triarch cannot reach the node of this pod" };
        const int r = find_pods(m, namespace, &s->last);
        const bool too_slow = r == -EAGAIN && kube_response_timed_out(m->kube) && !namespace;
        int64_t end_us;

        if (!too_slow || m->others)
                note(s, r);
        if (too_slow)
                find_pods_by_namespace(m, s);
        end_us = monotonic_us() + PODS_US;
        for (size_t i = 0; i < m->n && !s->stopped; i++) {
                /* A write that hangs must not always come first. */
                const struct ready_pod *p = &m->v[((size_t)end_us + i) % m->n];
                const struct kube_ref ref = { "v1", "Pod", p->namespace, p->name };

                if (monotonic_us() > end_us) {
                        note(s, error_file(&s->last, -EBUSY, NULL, "more pods are left to mark"));
                        return;
                }
                note(s, set_readiness(m->kube, &ref, p->version, lost, &s->last));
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

static void withdraw_pods(struct withdrawal *w, const struct cache *c, const struct selection *all,
                          struct series *s) {
        CLEANUP(marking_done)
        struct marking m = { .kube = w->kube,
                             .node = w->node->name,
                             .selection = all,
                             .cache = c,
                             .others = w->node->progress.confirmed };
        struct loss_progress *p = &w->node->progress;

        /* A timeout may be that of a webhook on the lost node, which need not match the pods. */
        s->stopped = false;
        if (!p->pods_marked || w->not_ready)
                mark_pods(&m, w->only ? DNS_NAMESPACE : NULL, s);
        p->pods_marked = s->result == 0;
}

int withdraw_node(struct withdrawal *w, const struct cache *c, struct error *e) {
        CLEANUP(selection_done) struct selection all = { 0 };
        CLEANUP(slice_queue_done) struct slice_queue queue = { 0 };
        struct loss_progress *p = &w->node->progress;
        struct series s = { .error = e };
        int r;

        w->blocked = true;
        /* Each master begins at another slice. */
        if (selection_make(c, w->node, w->only, &all) < 0 ||
            selection_queue(&all, (size_t)monotonic_us(), &queue) < 0)
                return error_memory(e);
        patch_slices(w, &all, &queue, true, &s);
        patch_slices(w, &all, &queue, false, &s);
        if (w->only && (s.stopped || !all.n))
                return s.result;
        if ((r = record(w, e)) < 0)
                return r;
        withdraw_pods(w, c, &all, &s);
        w->blocked = s.blocked;
        if (w->not_ready && !w->blocked)
                note(&s, mark_node(w, &s.last));
        if (p->has_master_lease) {
                note(&s, r = delete_master_lease(w, vrrp_ip_text(&w->node->ip).v, &s.last));
                p->has_master_lease = r < 0;
        }
        return s.result;
}

int withdraw_remaining(struct kube *k, const char *node, struct error *e) {
        static const struct selection nothing;
        static const struct cache empty;
        CLEANUP(marking_done)
        struct marking m = {
                .kube = k, .node = node, .selection = &nothing, .cache = &empty, .others = true
        };
        struct series s = { .error = e };

        mark_pods(&m, NULL, &s);
        return s.result;
}
