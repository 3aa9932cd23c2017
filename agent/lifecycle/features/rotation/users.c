#include "agent/lifecycle/features/rotation/users.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/profile/stale_tokens.h"
#include "agent/lifecycle/features/rotation/route.h"
#include "agent/lifecycle/features/rotation/tokens.h"
#include "agent/lifecycle/node/report.h"
#include "agent/state/generation/keys.h"
#include "pki/probe.h"
#include <errno.h>
#include <sys/stat.h>

#define ADMISSION "admissionregistration.k8s.io/v1"

const char *users_type_word(enum user_type type) {
        static const char *const words[USER_TYPES] = { "worker",      "pod",         "freshTokens",
                                                       "staleTokens", "tokenSecret", "caBundle",
                                                       "tokenFile",   "tokenPod",    "tokenCopy" };

        return words[type];
}

void users_done(struct users *u) {
        for (size_t i = 0; i < u->n; i++)
                free(u->v[i].name);
        free(u->v);
}

size_t users_count(const struct users *u, enum user_type type) {
        size_t n = 0;

        for (size_t i = 0; i < u->n; i++)
                n += u->v[i].type == type;
        return n;
}

struct search {
        const struct users_question *q;
        struct users *found;
        const char *kind;             /* of the objects that are being listed */
        struct pki_authority dropped; /* the cluster CA, for the search in caBundle fields */
        bool workers, counters;       /* what the Nodes are listed for */
        json_t *searched;             /* the set of the nodes whose token files are known */
};

static void search_done(struct search *s) {
        pki_authority_done(&s->dropped);
        json_decref(s->searched);
}

static int add(const struct search *s, enum user_type type, const char *name) {
        struct users *u = s->found;

        if (!ARRAY_RESIZE(u->v, u->n + 1))
                return -ENOMEM;
        if (!(u->v[u->n].name = strdup(name)))
                return -ENOMEM;
        u->v[u->n++].type = type;
        return 0;
}

static int add_object(const struct search *s, enum user_type type, const json_t *o) {
        const json_t *meta = json_object_get(o, "metadata");
        const char *namespace = json_text(meta, "namespace");
        char name[KUBE_SUBJECT_SIZE];

        snprintf(name, sizeof name, "%s%s%s", *namespace ? namespace : s->kind, *namespace ? "/" : " ",
                 json_text(meta, "name"));
        return add(s, type, name);
}

static int each(struct search *s, const char *api_version, const char *kind, kube_object_fn fn,
                struct error *e) {
        s->kind = kind;
        return kube_each(s->q->kube, &(struct kube_ref){ api_version, kind, NULL, NULL }, fn, s, NULL, e);
}

/* ---- nodes ---- */

static struct pki_id dropped_signer(const struct search *s) {
        return rotation_trust(&s->q->next.v[PKI_KIND_SERVICE_ACCOUNT]).other;
}

static int add_token_files(const struct search *s, const char *node, const struct token_files *files) {
        char name[NODE_NAME_SIZE + TOKEN_FILE_PATH];

        for (const struct token_file *f = files->v; f < files->v + files->n; f++) {
                snprintf(name, sizeof name, "%.*s:%.*s", NODE_NAME_SIZE - 1, node, TOKEN_FILE_PATH - 1,
                         f->path);
                if (pki_id_same(f->signer, dropped_signer(s)) && add(s, USER_TOKEN_FILE, name) < 0)
                        return -ENOMEM;
        }
        return files->complete && json_object_set_new(s->searched, node, json_true()) < 0 ? -ENOMEM : 0;
}

static int on_node(void *userdata, const json_t *node, bool deleted) {
        const struct search *s = userdata;
        struct node_info n;

        (void)deleted;
        node_info_read(node, &n);
        if (s->counters && add_token_files(s, n.name, &n.report.tokens) < 0)
                return -ENOMEM;
        if (n.role == NODE_WORKER && s->workers &&
            !rotation_same(&n.report.ca, &s->q->now.v[PKI_KIND_CLUSTER]))
                return add(s, USER_WORKER, n.name);
        /* The counter started at zero when the API server restarted for the last stage. One that does not
         * respond blocks the rollout anyway. */
        if (n.role == NODE_MASTER && s->counters && *n.address && stale_tokens_seen(s->q->own, n.address))
                return add(s, USER_STALE_TOKENS, n.name);
        return 0;
}

/* ---- pods ---- */

static bool mounts_ca(const json_t *pod) {
        const json_t *volume;
        size_t i;

        json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) {
                if (!strncmp(json_text(volume, "name"), "kube-api-access-", strlen("kube-api-access-")))
                        return true;
        }
        return false;
}

static int on_pod(void *userdata, const json_t *pod, bool deleted) {
        const struct search *s = userdata;
        const json_t *container;
        size_t i;

        (void)deleted;
        json_array_foreach(json_at(pod, "status", "containerStatuses"), i, container) {
                const char *started = kube_string(container, "state", "running", "startedAt", NULL);

                if (started && time_text_seconds(started) < s->q->times.published && mounts_ca(pod))
                        return add_object(s, USER_POD, pod);
        }
        return 0;
}

static int find_pods(const struct users_question *q, struct users *ret, struct error *e) {
        struct search s = { .q = q, .found = ret };

        return each(&s, "v1", "Pod", on_pod, e);
}

/* ---- tokens ---- */

static int on_secret(void *userdata, const json_t *secret, bool deleted) {
        const struct search *s = userdata;
        const char *token = kube_string(secret, "data", "token", NULL);
        struct pki_id signer;

        (void)deleted;
        if (strcmp(json_text(secret, "type"), "kubernetes.io/service-account-token") != 0)
                return rotation_secret_has_token(secret, dropped_signer(s), time(NULL))
                               ? add_object(s, USER_TOKEN_COPY, secret)
                               : 0;
        if (!token || (pki_probe_token_signer(token, &signer) &&
                       pki_id_same(signer, rotation_trust(&s->q->next.v[PKI_KIND_SERVICE_ACCOUNT]).issuer)))
                return 0;
        return add_object(s, USER_TOKEN_SECRET, secret);
}

static int on_token_pod(void *userdata, const json_t *pod, bool deleted) {
        const struct search *s = userdata;
        bool searched = json_object_get(s->searched, json_text(json_object_get(pod, "spec"), "nodeName"));

        (void)deleted;
        return rotation_pod_keeps_token(pod, searched, s->q->times.issued, time(NULL))
                       ? add_object(s, USER_TOKEN_POD, pod)
                       : 0;
}

static int find_tokens(struct search *s, struct error *e) {
        const time_t ready = s->q->times.issued + ROTATION_TOKENS_S;
        char text[TIME_TEXT_SIZE];
        struct token_files own;
        int r;

        if (time(NULL) < ready &&
            add(s, USER_FRESH_TOKENS, time_text((struct timespec){ .tv_sec = ready }, text)) < 0)
                return error_memory(e);
        token_files_find(s->q->root, time(NULL), &own);
        if (add_token_files(s, s->q->own->node_name, &own) < 0)
                return error_memory(e);
        return (r = each(s, "v1", "Pod", on_token_pod, e)) < 0 ? r : each(s, "v1", "Secret", on_secret, e);
}

/* ---- webhooks and aggregated API servers ---- */

static bool is_dropped(const struct search *s, const char *bundle) {
        return bundle && pki_probe_bundle_has(bundle, &s->dropped);
}

static int on_client_of_service(void *userdata, const json_t *o, bool deleted) {
        const struct search *s = userdata;
        bool uses = is_dropped(s, kube_string(o, "spec", "caBundle", NULL)) ||
                    is_dropped(s, kube_string(o, "spec", "conversion", "webhook", "clientConfig", "caBundle",
                                              NULL));
        const json_t *hook;
        size_t i;

        (void)deleted;
        json_array_foreach(json_object_get(o, "webhooks"), i, hook) {
                uses |= is_dropped(s, kube_string(hook, "clientConfig", "caBundle", NULL));
        }
        return uses ? add_object(s, USER_CA_BUNDLE, o) : 0;
}

static int find_bundles(struct search *s, struct error *e) {
        static const char *const kinds[][2] = { { ADMISSION, "MutatingWebhookConfiguration" },
                                                { ADMISSION, "ValidatingWebhookConfiguration" },
                                                { "apiregistration.k8s.io/v1", "APIService" },
                                                { "apiextensions.k8s.io/v1", "CustomResourceDefinition" } };
        const struct pki_params p = leaves_params(s->q->root, s->q->own);
        struct pki_error why = { 0 };
        int r = 0;

        if (pki_authority_load(&p, rotation_trust(&s->q->next.v[PKI_KIND_CLUSTER]).other, &s->dropped, &why) <
            0)
                return error_from_pki(e, EXIT_FAILED, &why);
        for (size_t i = 0; i < ARRAY_SIZE(kinds) && r == 0; i++)
                r = each(s, kinds[i][0], kinds[i][1], on_client_of_service, e);
        return r;
}

int users_find(const struct users_question *q, struct users *ret, struct error *e) {
        const struct rotation *from = &q->now.v[PKI_KIND_CLUSTER], *to = &q->next.v[PKI_KIND_CLUSTER];
        const enum rotation_method method =
                rotation_is_open(from) ? rotation_method_of(q->root, q->own, PKI_KIND_CLUSTER, from)
                                       : ROTATION_BRIDGED;
        CLEANUP(search_done) struct search s = { .q = q, .found = ret, .searched = json_object() };
        int r = 0;

        s.workers = !rotation_same(from, to) && rotation_needs_workers(from, to, method);
        s.counters =
                rotation_drops(&q->now.v[PKI_KIND_SERVICE_ACCOUNT], &q->next.v[PKI_KIND_SERVICE_ACCOUNT]);
        if (((s.workers || s.counters) && (r = each(&s, "v1", "Node", on_node, e)) < 0) ||
            (s.counters && (r = find_tokens(&s, e)) < 0) ||
            (rotation_drops(from, to) && (r = find_bundles(&s, e)) < 0))
                return r;
        return rotation_needs_pods(from, to, method, q->times.returned) ? find_pods(q, ret, e) : 0;
}

int users_find_pending(const struct users_question *q, struct users *ret, struct error *e) {
        const struct rotation *cluster = &q->now.v[PKI_KIND_CLUSTER];
        struct search s = { .q = q, .found = ret, .workers = true };
        struct users_question step = *q;
        int r;

        step.next = q->now;
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (!rotation_finish(&q->now.v[k], &step.next.v[k]))
                        (void)rotation_issue(&q->now.v[k], &step.next.v[k]);
        if ((r = users_find(&step, ret, e)) < 0 || cluster->stage == ROTATION_NONE ||
            rotation_is_open(cluster) || (r = each(&s, "v1", "Node", on_node, e)) < 0)
                return r;
        return cluster->stage == ROTATION_CANCELED ? 0 : find_pods(q, ret, e);
}

/* A recovery loses the times. This master has written its files at about those times, or later. */
static time_t time_or_written(time_t known, const struct config *own, const char *file) {
        char path[PATH_MAX];
        struct stat st;

        snprintf(path, sizeof path, "%s/%s", own->cert_dir, file);
        return known || stat(path, &st) < 0 ? known : st.st_mtime;
}

int rotation_users_of(const struct session *s, const struct rotations *next, struct users *ret,
                      struct error *e) {
        struct users_question q = { .root = "", .own = s->own };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if ((r = generation_rotations(s->record.current_gen, s->own, &q.now, e)) < 0 ||
            (r = rotation_times_load(&s->etcd.client, &q.times, e)) < 0 ||
            (r = kube_open_local(s->own, &k, e)) < 0)
                return r;
        kube_limits(k, 0, KUBE_PATIENCE_MS);
        q.kube = k;
        q.times.returned |= !q.times.published;
        q.times.published = time_or_written(q.times.published, s->own, "ca.crt");
        q.times.issued = time_or_written(q.times.issued, s->own, "sa.key");
        if (!next)
                return users_find_pending(&q, ret, e);
        q.next = *next;
        return users_find(&q, ret, e);
}
