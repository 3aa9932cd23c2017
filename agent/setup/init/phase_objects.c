/* The phases that create kubeadm's objects in the cluster, which joining nodes, kubelets and kubeadm
 * itself read. Like all phases they are idempotent: an unchanged object is kept, with its resourceVersion. */
#include "agent/base/clients/kube_node.h"
#include "agent/base/clients/kube_token.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/setup/init/api_service.h"
#include "agent/setup/init/phase_kube.h"
#include "pki/base64.h"
#include <errno.h>
#include <openssl/evp.h>
#include <time.h>

enum { HASH_TEXT = 7 + 2 * 32 + 1, CA_MAX = 1 << 16, NODE_WAIT_MS = 60000 };

static int no_memory(const char *what, struct error *e) {
        error_set(e, EXIT_FAILED, "%s: out of memory", what);
        return -ENOMEM;
}

/* ---- upload-config ---- */

/* phase_kube_apply(), or only_parse(). */
typedef int apply_fn(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                     const struct tmpl_pair *pairs, struct error *e);

static int upload_kubeadm(struct phase_ctx *ctx, struct kube *k, apply_fn *apply, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = render_cluster(ctx->config, &text, &size, e);

        if (r < 0)
                return r;
        const struct tmpl_pair pairs[] = { { "cluster_configuration", text }, { 0 } };

        return apply(ctx, "upload-config", k, "kubeadm-config", pairs, e);
}

/* Computes kubeadm's hash over the values of the ConfigMap's data. Here there is only one value. */
static int config_hash(const char *text, char out[HASH_TEXT]) {
        unsigned char hash[32];

        if (EVP_Digest(text, strlen(text), hash, NULL, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        snprintf(out, HASH_TEXT, "sha256:");
        hex_encode(hash, sizeof hash, out + 7);
        return 0;
}

static int upload_kubelet(struct phase_ctx *ctx, struct kube *k, apply_fn *apply, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(freep) char *text = NULL;
        char hash[HASH_TEXT];
        size_t size;
        int r;

        if ((r = render_values_new(ctx, &v, e)) < 0 ||
            (r = render_template(v, "kubelet-config-shared", &text, &size, e)) < 0)
                return r;
        if ((r = config_hash(text, hash)) < 0)
                return no_memory("kubelet-config", e);
        const struct tmpl_pair pairs[] = {
                { "kubelet", text },
                { "kubelet_hash", render_values_get(v)->kubelet_config ? NULL : hash },
                { 0 },
        };

        return apply(ctx, "upload-config", k, "kubelet-config", pairs, e);
}

static int upload_cluster_objects(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        int r;

        /* In a real run, phase_kube_open() has created this binding. */
        if (phase_is_dry(ctx)) {
                if ((r = phase_kube_apply(ctx, "upload-config", k, "cluster-admins", NULL, e)) < 0)
                        return r;
        }
        if ((r = upload_kubeadm(ctx, k, phase_kube_apply, e)) < 0)
                return r;
        if (!ctx->config->api_service_on_vip)
                return 0;
        return api_service_put(ctx, k, e);
}

int phase_upload_config(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (phase_kube_absent(ctx))
                return 0;
        if ((r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        if (phase_selects(sub, "kubeadm")) {
                if ((r = upload_cluster_objects(ctx, k, e)) < 0)
                        return r;
        }
        if (!phase_selects(sub, "kubelet"))
                return 0;
        return upload_kubelet(ctx, k, phase_kube_apply, e);
}

static int only_parse(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                      const struct tmpl_pair *pairs, struct error *e) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        CLEANUP(secret_freep) char *text = NULL;
        size_t size;
        int r = render_objects(name, pairs, &text, &size, e);

        (void)ctx;
        (void)phase;
        (void)k;
        if (r < 0)
                return r;
        return kube_objects_parse(text, size, name, &objects, e);
}

int phase_upload_config_check(struct phase_ctx *ctx, struct error *e) {
        int r = upload_kubeadm(ctx, NULL, only_parse, e);

        if (r < 0)
                return r;
        return upload_kubelet(ctx, NULL, only_parse, e);
}

/* ---- mark-control-plane ---- */

/* Returns the CRI socket if this version of kubeadm reads it from a Node annotation, else NULL. Such a
 * kubeadm does not upgrade a node that lacks the annotation. */
static const char *socket_annotation(const struct config *c) {
        return render_version_has(c, TMPL_INSTANCE_CONFIG) ? NULL : c->cri_socket;
}

static void print_marks(const struct config *c, const struct kube_node_marks *m) {
        printf("[mark-control-plane] would have marked Node %s:", c->node_name);
        for (const char *const *label = m->labels; *label; label++)
                printf(" %s=", *label);
        for (size_t i = 0; i < m->taints->n; i++)
                printf(" %s:%s", m->taints->items[i].key, m->taints->items[i].effect);
        if (m->cri_socket)
                printf(" " KUBE_NODE_SOCKET "=%s", m->cri_socket);
        putchar('\n');
}

static int put_marks(struct phase_ctx *ctx, const char *phase, struct kube *k,
                     const struct kube_node_marks *marks, struct error *e) {
        const struct config *c = ctx->config;
        unsigned wait_ms = c->timeouts.api_call_us ? c->timeouts.api_call_us / 1000 : NODE_WAIT_MS;
        enum kube_outcome outcome;
        char object[300];
        int r = kube_node_mark(k, c->node_name, marks, wait_ms, &outcome, e);

        if (r < 0)
                return r;
        snprintf(object, sizeof object, "Node %s", c->node_name);
        phase_kube_report(ctx, phase, outcome, object);
        return 0;
}

int phase_mark_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e) {
        /* kubeadm and other tools expect an API server on every node that has the control-plane label. */
        const char *const labels[] = { ctx->config->witness ? CONFIG_WITNESS_ROLE
                                                            : "node-role.kubernetes.io/control-plane",
                                       "node.kubernetes.io/exclude-from-external-load-balancers", NULL };
        const struct kube_node_marks marks = {
                .labels = labels,
                .taints = config_taints(ctx->config, false),
                .cri_socket = socket_annotation(ctx->config),
        };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        (void)sub;
        if (phase_kube_absent(ctx))
                return 0;
        if ((r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        if (phase_is_dry(ctx)) {
                print_marks(ctx->config, &marks);
                return 0;
        }
        return put_marks(ctx, "mark-control-plane", k, &marks, e);
}

int phase_mark_worker(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        const struct kube_node_marks marks = { .cri_socket = socket_annotation(ctx->config) };

        if (!marks.cri_socket)
                return 0;
        return put_marks(ctx, "mark-node", k, &marks, e);
}

/* ---- bootstrap-token ---- */

static int read_ca(const struct phase_ctx *ctx, char **ret, struct error *e) {
        char path[PATH_MAX];
        int r = root_path_below(path, ctx->root, ctx->config->cert_dir, "ca.crt");

        if (r == 0)
                r = file_read(path, CA_MAX, ret, NULL);
        if (r == -ENOENT && ctx->config->dry_run) { /* a real run would have created it */
                if (!(*ret = strdup("(CA certificate)")))
                        return no_memory("cluster-info", e);
                return 0;
        }
        if (r < 0) {
                error_set(e, EXIT_FAILED, "failed to read: %s", strerror(-r));
                if (e)
                        snprintf(e->file, sizeof e->file, "%s", path);
        }
        return r;
}

static int cluster_info(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        CLEANUP(freep) char *ca = NULL, *base64 = NULL, *text = NULL, *server = NULL;
        const struct config *c = ctx->config;
        char authority[CONFIG_HOST_PORT_SIZE];
        size_t size;
        int r;

        if ((r = read_ca(ctx, &ca, e)) < 0)
                return r;
        if (!(base64 = pki_base64_encode(ca)) ||
            asprintf(&server, "https://%s", config_host_port(c->endpoint_host, c->endpoint_port, authority)) <
                    0)
                return no_memory("cluster-info", e);
        const struct tmpl_pair inner[] = { { "ca_base64", base64 }, { "server", server }, { 0 } };

        if ((r = render_objects("cluster-info-kubeconfig", inner, &text, &size, e)) < 0)
                return r;
        const struct tmpl_pair pairs[] = { { "kubeconfig", text }, { 0 } };

        return phase_kube_apply(ctx, "bootstrap-token", k, "cluster-info", pairs, e);
}

/* Returns 0 for a token that never expires. */
static int64_t expiry_of(const struct bootstrap_token *t) {
        if (t->expires || !t->ttl_s)
                return t->expires;
        return (int64_t)time(NULL) + t->ttl_s;
}

static int put_token(struct phase_ctx *ctx, struct kube *k, const struct bootstrap_token *t,
                     struct error *e) {
        const struct kube_token token = {
                .token = t->token,
                .description = t->description,
                .expires_s = expiry_of(t),
                .usages = &t->usages,
                .groups = &t->groups,
        };
        CLEANUP(secret_freep) char *text = NULL;
        enum kube_outcome outcome;
        struct kube_text shown = { .name = "bootstrap-token" };
        char object[64];
        int r;

        if (!k) {
                r = kube_token_render(&token, &text, &shown.size, e);
                shown.text = text;
                if (r < 0)
                        return r;
                return phase_kube_put(ctx, "bootstrap-token", k, &shown, e);
        }
        if ((r = kube_bootstrap_token_put(k, &token, &outcome, e)) < 0)
                return r;
        snprintf(object, sizeof object, "Secret kube-system/bootstrap-token-%.6s", t->token);
        phase_kube_report(ctx, "bootstrap-token", outcome, object);
        return 0;
}

/* kubeadm creates and prints a bootstrap token on every init. triarch nodes join with enrollment tokens,
 * so Kubernetes bootstrap tokens are created only if the configuration lists them, or by `kubeadm token
 * create`. This avoids leaving an unused secret in the cluster. */
int phase_bootstrap_token(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct bootstrap_tokens *tokens = &ctx->config->bootstrap_tokens;
        int r;

        (void)sub;
        if (phase_kube_absent(ctx))
                return 0;
        if ((r = phase_kube_open(ctx, &k, e)) < 0 ||
            (r = phase_kube_apply(ctx, "bootstrap-token", k, "bootstrap-rbac", NULL, e)) < 0 ||
            (r = phase_kube_apply(ctx, "bootstrap-token", k, "kubelet-access", NULL, e)) < 0 ||
            (r = cluster_info(ctx, k, e)) < 0)
                return r;
        for (size_t i = 0; i < tokens->n; i++) {
                if (!tokens->items[i].token)
                        continue;
                if ((r = put_token(ctx, k, &tokens->items[i], e)) < 0)
                        return r;
        }
        return 0;
}
