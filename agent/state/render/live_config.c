#include "agent/state/render/live_config.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/key_state.h"
#include "agent/base/config/profile.h"
#include "agent/state/render/rotation_pods.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>

enum { API_TIMEOUT_MS = 4000 };
#define NAME "ConfigMap kube-system/kubeadm-config"

/* The texts of the ConfigMaps. Each is NULL unless it differs from what the configuration would upload. */
struct texts {
        char *cluster, *kubelet;
};

static void texts_done(struct texts *t) {
        free(t->cluster);
        free(t->kubelet);
}

int live_config_compare(const char *a, const char *b) {
        for (;;) {
                unsigned long x, y;
                char *end;

                a += strcspn(a, "0123456789");
                b += strcspn(b, "0123456789");
                if (!*a || !*b)
                        return (*a != '\0') - (*b != '\0');
                x = strtoul(a, &end, 10);
                a = end;
                y = strtoul(b, &end, 10);
                b = end;
                if (x != y)
                        return x < y ? -1 : 1;
        }
}

/* ---- comparison that ignores zero values ---- */

static bool is_zero(const struct ynode *n) {
        if (n->kind == YNODE_SCALAR)
                return n->type == YTYPE_NULL || !*n->value || !strcmp(n->value, "0") ||
                       !strcmp(n->value, "0s");
        for (size_t i = 0; i < n->n; i++)
                if (n->kind == YNODE_LIST || !is_zero(n->items[i]))
                        return false;
        return true;
}

static bool same(const struct ynode *a, const struct ynode *b);

/* Compares each common key only once. Comparing it twice at each level would take exponential time. */
static bool same_map(const struct ynode *a, const struct ynode *b) {
        for (size_t i = 0; i < a->n; i++)
                if (!same(a->items[i], ynode_get(b, a->keys[i]->value)))
                        return false;
        for (size_t i = 0; i < b->n; i++)
                if (!ynode_get(a, b->keys[i]->value) && !is_zero(b->items[i]))
                        return false;
        return true;
}

static bool same(const struct ynode *a, const struct ynode *b) {
        if (!a || !b)
                return is_zero(a ? a : b);
        if (a->kind != b->kind)
                return is_zero(a) && is_zero(b);
        if (a->kind == YNODE_SCALAR)
                return !strcmp(a->value, b->value) || (is_zero(a) && is_zero(b));
        if (a->kind == YNODE_MAP)
                return same_map(a, b);
        for (size_t i = 0; i < a->n && a->n == b->n; i++)
                if (!same(a->items[i], b->items[i]))
                        return false;
        return a->n == b->n;
}

bool live_config_same(const char *a, size_t n_a, const char *b, size_t n_b) {
        CLEANUP(ydocs_done) struct ydocs x = { 0 }, y = { 0 };

        return ydocs_parse(a, n_a, "", &x, NULL) == 0 && ydocs_parse(b, n_b, "", &y, NULL) == 0 && x.n == 1 &&
               y.n == 1 && same(x.items[0], y.items[0]);
}

/* ---- the ConfigMaps ---- */

static int get_text(struct kube *k, const char *name, const char *key, char **ret) {
        const struct kube_ref ref = {
                .api_version = "v1", .kind = "ConfigMap", .namespace = "kube-system", .name = name
        };
        CLEANUP(jread_decref) json_t *object = NULL;
        struct error unused;
        const char *text;
        int r = kube_get(k, &ref, &object, &unused);

        if (r < 0)
                return r;
        if (!(text = kube_string(object, "data", key, NULL)))
                return -ENOENT;
        return (*ret = strdup(text)) ? 0 : -ENOMEM;
}

static int kubelet_text(const struct config *c, const char *root, char **ret, size_t *ret_size) {
        const struct phase_ctx ctx = { .config = c, .root = root };
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct error unused;
        int r = render_values_new(&ctx, &v, &unused);

        return r < 0 ? r : render_template(v, "kubelet-config-shared", ret, ret_size, &unused);
}

static bool render_texts(const struct config *c, struct texts *ret) {
        size_t size;

        return render_cluster(c, &ret->cluster, &size, NULL) == 0 &&
               kubelet_text(c, "", &ret->kubelet, &size) == 0;
}

bool live_config_same_maps(const struct config *a, const struct config *b) {
        CLEANUP(texts_done) struct texts x = { 0 }, y = { 0 };

        return render_texts(a, &x) && render_texts(b, &y) &&
               live_config_same(x.cluster, strlen(x.cluster), y.cluster, strlen(y.cluster)) &&
               live_config_same(x.kubelet, strlen(x.kubelet), y.kubelet, strlen(y.kubelet));
}

static void drop_if_same(char **text, const char *own, size_t size) {
        if (own && *text && live_config_same(*text, strlen(*text), own, size)) {
                free(*text);
                *text = NULL;
        }
}

/* Reads the ConfigMaps. If the API server does not respond, only the static pods are used. */
static int read_config_maps(const struct config *c, struct kube *k, struct texts *ret) {
        CLEANUP(freep) char *cluster = NULL;
        size_t size;

        if (get_text(k, "kubeadm-config", "ClusterConfiguration", &ret->cluster) == -ENOMEM ||
            (ret->cluster && get_text(k, "kubelet-config", "kubelet", &ret->kubelet) == -ENOMEM))
                return -ENOMEM;
        if (render_cluster(c, &cluster, &size, NULL) == 0)
                drop_if_same(&ret->cluster, cluster, size);
        return 0;
}

/* ---- merging the configurations ---- */

/* Writes a rendered configuration without its ClusterConfiguration. */
static void write_others(FILE *f, const char *text) {
        static const char kind[] = "\nkind: ClusterConfiguration\n";

        while (*text) {
                const char *end = strstr(text, "\n---\n"), *found = strstr(text, kind);
                size_t n = end ? (size_t)(end + 1 - text) : strlen(text);

                if (!found || found >= text + n)
                        fprintf(f, "%.*s---\n", (int)n, text);
                text += end ? n + strlen("---\n") : n;
        }
}

/* Puts the ConfigMap's text first, so that the line numbers in messages refer to it. */
static int assemble(const struct config *c, const struct texts *t, bool kubelet, char **ret,
                    size_t *ret_size) {
        struct config own = *c; /* a shallow copy */
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f;
        int r;

        if (kubelet)
                own.kubelet_config_text = NULL;
        if ((r = config_render(&own, false, &text, &size)) < 0)
                return r;
        if (!(f = open_memstream(ret, ret_size)))
                return -ENOMEM;
        if (t->cluster) {
                fprintf(f, "%s\n---\n", t->cluster);
                write_others(f, text);
        } else
                fprintf(f, "%s\n---\n", text);
        if (kubelet)
                fprintf(f, "%s\n", t->kubelet);
        return fclose(f) == 0 ? 0 : -ENOMEM;
}

/* Keeps the fields that v1beta3 lacks. Clusters before 1.31 store that version in the ConfigMap. */
static void keep_v1beta4_fields(const struct config *c, const struct texts *t, struct config *now) {
        if (!t->cluster || !strstr(t->cluster, "/v1beta3"))
                return;
        now->alg = c->alg;
        now->certificate_validity_s = c->certificate_validity_s;
        now->ca_certificate_validity_s = c->ca_certificate_validity_s;
}

/* Removes the arguments that render_cluster() derives from the field `keys`. */
static void drop_derived_arguments(struct name_values *args) {
        struct key_state unused;

        for (size_t i = args->n; i-- > 0;)
                if ((!strcmp(args->items[i].name, KEY_FLAG) &&
                     key_state_from_path(args->items[i].value, &unused)) ||
                    rotation_is_signing_file(args->items[i].value)) {
                        free(args->items[i].name);
                        free(args->items[i].value);
                        memmove(args->items + i, args->items + i + 1, (--args->n - i) * sizeof *args->items);
                }
}

/* Parses the merged configuration. If `kubelet` is set, it includes the kubelet's ConfigMap. */
static int combine(const struct config *c, const struct texts *t, bool kubelet, struct config **ret,
                   struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = assemble(c, t, kubelet, &text, &size);

        if (r < 0)
                return error_errno(e, r, NULL, "failed to assemble the cluster's live configuration");
        if ((r = config_parse(text, size, NAME, NULL, ret, e)) < 0)
                return r;
        (*ret)->image_tags = c->image_tags;
        keep_v1beta4_fields(c, t, *ret);
        if (t->cluster) {
                drop_derived_arguments(&(*ret)->api_server.extra_args);
                drop_derived_arguments(&(*ret)->controller_manager.extra_args);
        }
        return 0;
}

/* Merges the ConfigMaps into `c`. Leaves *ret NULL if they match `c`. */
static int from_config_maps(const struct config *c, const char *root, struct kube *k, struct config **ret,
                            struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL, *both = NULL;
        CLEANUP(texts_done) struct texts t = { 0 };
        CLEANUP(freep) char *kubelet = NULL;
        size_t size;
        int r;

        if ((r = read_config_maps(c, k, &t)) < 0)
                return r;
        if (t.cluster) {
                if ((r = combine(c, &t, false, &now, e)) < 0)
                        return r;
        }
        if (kubelet_text(now ? now : c, root, &kubelet, &size) == 0)
                drop_if_same(&t.kubelet, kubelet, size);
        if (t.kubelet) {
                if ((r = combine(c, &t, true, &both, e)) < 0)
                        return r;
        }
        if ((both || now) && profile_subtract(c, both ? both : now) < 0)
                return error_memory(e);
        *ret = both ? TAKE_PTR(both) : TAKE_PTR(now);
        return 0;
}

/* ---- the static pods ---- */

static int replace(char **text, const char *value) {
        char *new = strdup(value);

        if (!new)
                return -ENOMEM;
        free(*text);
        *text = new;
        return 0;
}

/* Gets the image of a local static pod, and tells whether its tag is newer than `than`. */
static bool is_newer(const char *root, const char *pod_name, const char *than, struct static_pod_image *ret) {
        CLEANUP(static_pod_done) struct static_pod pod;

        return static_pod_load(root, pod_name, &pod, NULL) == 0 && static_pod_image(&pod, ret) == 0 &&
               live_config_compare(ret->tag, than) > 0;
}

/* Finds the newest control plane image that is newer than `than`. Checks all three manifests, because one
 * may have been removed so that it is rendered again. */
static bool is_upgraded(const char *root, const char *than, struct static_pod_image *ret) {
        static const char *const pods[] = { "kube-apiserver", "kube-controller-manager", "kube-scheduler" };
        struct static_pod_image one;
        bool found = false;

        for (size_t i = 0; i < ARRAY_SIZE(pods); i++)
                if (is_newer(root, pods[i], found ? ret->tag : than, &one)) {
                        *ret = one;
                        found = true;
                }
        return found;
}

static int apply_version(const struct static_pod_image *image, struct config *c, struct error *e) {
        char version[TMPL_VERSION_SIZE];

        if (!tmpl_version_find(tmpl_version_from_tag(image->tag, version)))
                return error_set(e, EXIT_FAILED,
                                 "this machine's control plane runs %s, but this version of triarch supports "
                                 "Kubernetes 1.%u to 1.%u. Install a version of triarch that supports it",
                                 image->tag, tmpl_minor_first(), tmpl_minor_last());
        return replace(&c->kubernetes_version, version);
}

static int apply_etcd(const struct static_pod_image *image, struct config *c) {
        int r = replace(&c->etcd_image_tag, image->tag);

        if (r < 0 || !strcmp(image->repository, c->image_repository))
                return r;
        return replace(&c->etcd_image_repository, image->repository);
}

/* Copies the configuration, unless an earlier step has done that. */
static int copy_once(const struct config *c, struct config **copy, struct error *e) {
        static const struct texts none = { 0 };

        if (*copy)
                return 0;
        return combine(c, &none, false, copy, e);
}

int live_config_by(const struct config *c, const char *root, struct kube *k, struct config **ret,
                   struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL;
        struct phase_ctx ctx = { .root = root };
        struct static_pod_image pod, planned;
        int r;

        *ret = NULL;
        if (k) {
                if ((r = from_config_maps(c, root, k, &now, e)) < 0)
                        return r;
        }
        if (is_upgraded(root, (now ? now : c)->kubernetes_version, &pod)) {
                if ((r = copy_once(c, &now, e)) < 0 || (r = apply_version(&pod, now, e)) < 0)
                        return r;
        }
        ctx.config = now ? now : c;
        if (render_image_named(&ctx, "etcd", &planned) == 0 && is_newer(root, "etcd", planned.tag, &pod)) {
                if ((r = copy_once(c, &now, e)) < 0 || (r = apply_etcd(&pod, now)) < 0)
                        return r;
        }
        *ret = TAKE_PTR(now);
        return *ret != NULL;
}

int live_config(const struct config *c, const char *root, bool ask_api, struct config **ret,
                struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char conf[PATH_MAX], server[CONFIG_URL_SIZE];

        if (ask_api && c->advertise_address && root_path(conf, root, KUBE_ADMIN_CONF) == 0 &&
            kube_open(conf, config_api_url(c, server), &k, NULL) == 0)
                kube_limits(k, API_TIMEOUT_MS, 0);
        return live_config_by(c, root, k, ret, e);
}

/* Moves the settings that apply to one run only and are never stored in a file. */
static void move_run_settings(struct config *from, struct config *to) {
        const struct bootstrap_tokens tokens = to->bootstrap_tokens;

        to->bootstrap_tokens = from->bootstrap_tokens;
        from->bootstrap_tokens = tokens;
        to->dry_run = from->dry_run;
        to->token_ttl_s = from->token_ttl_s;
}

int live_config_upgraded(struct phase_ctx *ctx, struct config **c, struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL;
        const char *was = (*c)->kubernetes_version;
        bool witness = (*c)->witness; /* a witness has no pod that shows the version */
        struct static_pod_image pod;
        int r;

        if (!was || (!witness && !is_upgraded(ctx->root, was, &pod)))
                return 0;
        if ((r = live_config(*c, ctx->root, !is_offline_root(ctx->root), &now, e)) <= 0)
                return r;
        if (witness && live_config_compare(now->kubernetes_version, was) <= 0)
                return 0;
        clean_line(stdout,
                   "[%s] %s now runs Kubernetes %s, not %s. Existing files are kept, and missing files are "
                   "created for the running version",
                   ctx->join ? "join" : "init", witness ? "the cluster" : "this machine",
                   witness ? now->kubernetes_version : pod.tag, was);
        move_run_settings(*c, now);
        config_free(*c);
        *c = TAKE_PTR(now);
        ctx->config = *c;
        ctx->upgraded = true;
        return 0;
}
