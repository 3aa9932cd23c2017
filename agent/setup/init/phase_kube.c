#include "agent/setup/init/phase_kube.h"
#include "agent/base/common/diff.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "pki/admin.h"
#include <errno.h>

#define SUPER_ADMIN "/etc/kubernetes/super-admin.conf"

/* A new binding takes a moment to become effective, as do all bindings on an API server that just started. */
enum { ACCESS_LIMIT_MS = 30000, ACCESS_PAUSE_MS = 50 };

static const struct kube_ref admins = { .api_version = "rbac.authorization.k8s.io/v1",
                                        .kind = "ClusterRoleBinding",
                                        .name = "kubeadm:cluster-admins" };

static int open_as(const struct phase_ctx *ctx, const char *conf, struct kube **ret, struct error *e) {
        char path[PATH_MAX], server[CONFIG_URL_SIZE];
        int r;

        if (!phase_path(ctx, conf, path)) {
                error_set(e, EXIT_INPUT, "--root: the path is too long");
                return -ENAMETOOLONG;
        }
        if ((r = kube_open(path, config_api_url(ctx->config, server), ret, e)) < 0)
                return r;
        if (ctx->config->timeouts.api_call_us)
                kube_limits(*ret, KUBE_TIMEOUT_MS, ctx->config->timeouts.api_call_us / 1000);
        return 0;
}

static int create_missing(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                          struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct kube_text t = { .name = name, .mode = KUBE_ONCE };
        int r = render_objects(t.name, NULL, &text, &t.size, e);

        t.text = text;
        if (r < 0)
                return r;
        return phase_kube_put(ctx, phase, k, &t, e);
}

/* Opens a client that needs no binding. Only the first master has super-admin.conf, so the others issue a
 * certificate, which stays in memory. Returns -ENOENT if this master can do neither. */
static int open_as_super_admin(const struct phase_ctx *ctx, struct kube **ret, struct error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig issued = {};
        char server[CONFIG_URL_SIZE];
        struct pki_error why = {};
        struct pki_params p;
        int r;

        if (root_has(ctx->root, SUPER_ADMIN))
                return open_as(ctx, SUPER_ADMIN, ret, e);
        if (render_external_ca(ctx, "ca"))
                return -ENOENT;
        if ((r = render_pki_params(ctx, &p, e)) < 0)
                return r;
        if (pki_super_admin_issue(&p, &issued, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        return kube_new(&(struct kube_identity){ .server = config_api_url(ctx->config, server),
                                                 .ca_pem = issued.ca_pem,
                                                 .crt_pem = issued.crt_pem,
                                                 .key_pem = issued.key_pem },
                        ret, e);
}

/* Creates the binding for admin.conf. An API server restores its role too, but only when it starts. */
static int bind_admins(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        static const char role[] = "apiVersion: rbac.authorization.k8s.io/v1\n"
                                   "kind: ClusterRole\n"
                                   "metadata: {name: cluster-admin}\n"
                                   "rules:\n"
                                   "- {apiGroups: ['*'], resources: ['*'], verbs: ['*']}\n"
                                   "- {nonResourceURLs: ['*'], verbs: ['*']}\n";
        const int r = create_missing(ctx, "upload-config", k, "cluster-admins", e);

        if (r < 0)
                return r;
        return phase_kube_put(ctx, "upload-config", k,
                              &(struct kube_text){ "cluster-admin", role, sizeof role - 1, KUBE_ONCE }, e);
}

static int wait_for_access(struct kube *admin, struct error *e) {
        struct waiting w = wait_begin(ACCESS_LIMIT_MS * UINT64_C(1000), ACCESS_PAUSE_MS);
        int r;

        do
                r = kube_get(admin, &admins, NULL, e);
        while (r == -EPERM && wait_more(&w));
        return r == -ENOENT ? 0 : r;
}

static int explain_refusal(bool has_super, struct error *e) {
        if (has_super)
                error_set(e, EXIT_FAILED,
                          "%s has no permissions in the cluster, although the ClusterRoleBinding %s exists. "
                          "Check that it binds the group %s to an unchanged ClusterRole cluster-admin",
                          KUBE_ADMIN_CONF, admins.name, admins.name);
        else
                error_set(e, EXIT_FAILED,
                          "%s has no permissions in the cluster, and this master has neither the CA key nor "
                          "%s. Run `triarch init phase upload-config kubeadm` on a master that has one of "
                          "them, or have your CA issue that kubeconfig for O=system:masters",
                          KUBE_ADMIN_CONF, SUPER_ADMIN);
        return -EPERM;
}

/* Gets access for *admin, which the API server has refused, or replaces it with a client that has access. */
static int get_access(struct phase_ctx *ctx, struct kube **admin, struct error *e) {
        CLEANUP(kube_freep) struct kube *super = NULL;
        int r = open_as_super_admin(ctx, &super, e);

        if (r < 0 && r != -ENOENT)
                return r;
        if (super)
                r = ctx->binds_admins ? bind_admins(ctx, super, e) : kube_get(super, &admins, NULL, e);
        if (r < 0 && r != -ENOENT)
                return r;
        /* The operator may have deleted the binding to revoke a copy of admin.conf. */
        const bool is_revoked = super && !ctx->binds_admins && r == -ENOENT;

        if (!is_revoked && (r = wait_for_access(*admin, e)) != -EPERM)
                return r;
        if (!super || ctx->binds_admins)
                return explain_refusal(super, e);
        kube_free(*admin);
        *admin = TAKE_PTR(super);
        return 0;
}

int phase_kube_open(struct phase_ctx *ctx, struct kube **ret, struct error *e) {
        CLEANUP(kube_freep) struct kube *admin = NULL;
        int r;

        *ret = NULL;
        if (ctx->config->dry_run)
                return 0;
        if ((r = open_as(ctx, KUBE_ADMIN_CONF, &admin, e)) < 0)
                return r;
        if ((r = kube_get(admin, &admins, NULL, e)) == -EPERM)
                r = get_access(ctx, &admin, e);
        else if (r == -ENOENT)
                r = ctx->binds_admins ? create_missing(ctx, "upload-config", admin, "cluster-admins", e) : 0;
        if (r < 0)
                return r;
        *ret = TAKE_PTR(admin);
        return 0;
}

int phase_kubelet_access(struct phase_ctx *ctx, const char *phase, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (is_offline_root(ctx->root) || phase_is_dry(ctx) || ctx->config->witness)
                return 0;
        if ((r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        return create_missing(ctx, phase, k, "kubelet-access", e);
}

void phase_kube_report(struct phase_ctx *ctx, const char *phase, enum kube_outcome outcome,
                       const char *object) {
        static const char *const words[] = { [KUBE_KEPT] = "kept",
                                             [KUBE_MADE] = "created",
                                             [KUBE_CHANGED] = "changed" };

        ctx->made += outcome != KUBE_KEPT;
        if (outcome != KUBE_KEPT || ctx->verbose)
                printf("[%s] %s %s\n", phase, words[outcome], object);
        fflush(stdout);
}

struct reporter {
        struct phase_ctx *ctx;
        const char *phase;
};

static void on_object(void *userdata, enum kube_outcome outcome, const char *object) {
        const struct reporter *r = userdata;

        phase_kube_report(r->ctx, r->phase, outcome, object);
}

/* Returns a malloc'ed copy of the next YAML document, or NULL if out of memory. Relies on the renderer's
 * format: every line inside a document is indented or begins with a letter. */
static char *next_document(const char **text) {
        const char *end = strstr(*text, "\n---\n"), *begin = *text;
        size_t n = end ? (size_t)(end + 1 - begin) : strlen(begin);

        *text = end ? end + strlen("\n---\n") : begin + n;
        return strndup(begin, n);
}

/* Prints one object. The contents of a Secret are omitted, because this output gets pasted into tickets. */
static int print_object(struct phase_ctx *ctx, const char *phase, const json_t *object, const char **text,
                        struct error *e) {
        CLEANUP(secret_freep) char *document = next_document(text);
        char subject[KUBE_SUBJECT_SIZE];
        struct kube_ref ref;
        int r = kube_ref_of(object, &ref, e);

        if (r < 0)
                return r;
        if (!document)
                return error_file(e, -ENOMEM, NULL, "%s: out of memory", ref.name);
        kube_subject(&ref, subject);
        printf("[%s] would have applied %s\n", phase, subject);
        if (strcmp(ref.kind, "Secret") != 0)
                diff_print(stdout, "    ", "", document);
        ctx->made++;
        return 0;
}

/* Prints all objects without comparing them with the cluster, which may not exist yet in a dry run. */
static int print_objects(struct phase_ctx *ctx, const char *phase, const struct kube_text *t,
                         struct error *e) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        const char *text = t->text;
        json_t *object;
        size_t i;
        int r = kube_objects_parse(text, t->size, t->name, &objects, e);

        if (r < 0)
                return r;
        json_array_foreach(objects, i, object) {
                if ((r = print_object(ctx, phase, object, &text, e)) < 0)
                        return r;
        }
        fflush(stdout);
        return 0;
}

bool phase_kube_absent(const struct phase_ctx *ctx) {
        return is_offline_root(ctx->root) && !ctx->config->dry_run;
}

int phase_kube_put(struct phase_ctx *ctx, const char *phase, struct kube *k, const struct kube_text *t,
                   struct error *e) {
        struct reporter reporter = { ctx, phase };
        struct kube_text given = *t;

        if (!k)
                return print_objects(ctx, phase, t, e);
        if (ctx->upgraded)
                given.mode = KUBE_ONCE;
        return kube_apply(k, &given, on_object, &reporter, e);
}

int phase_kube_apply(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                     const struct tmpl_pair *pairs, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        struct kube_text t = { .name = name, .mode = KUBE_OURS };
        int r = render_objects(name, pairs, &text, &t.size, e);

        t.text = text;
        if (r < 0)
                return r;
        return phase_kube_put(ctx, phase, k, &t, e);
}
