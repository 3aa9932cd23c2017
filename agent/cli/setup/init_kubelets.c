#include "agent/cli/setup/init_kubelets.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/profile.h"
#include "agent/machine/host/kubelet_settings.h"
#include "agent/setup/init/phase.h"
#include "agent/state/render/static_pod.h"
#include "agent/state/render/values.h"
#include "templates/command.h"
#include "templates/render.h"

#define KUBELET_CA_FLAG "kubelet-certificate-authority"
#define ROTATION_GATE   "RotateKubeletServerCertificate"

/* The files that the operator's settings and patches give without the default. */
struct rendered {
        struct static_pod api_server, controller_manager;
        char *kubelet;
};

static void rendered_done(struct rendered *x) {
        static_pod_done(&x->api_server);
        static_pod_done(&x->controller_manager);
        free(x->kubelet);
}

static int render_pod(const struct render_values *v, const char *name, struct static_pod *ret) {
        CLEANUP(freep) char *text = NULL;
        struct error unused;
        size_t size;
        const int r = render_template(v, name, &text, &size, &unused);

        return r < 0 ? r : static_pod_parse(text, size, name, ret, NULL);
}

static int render(const struct phase_ctx *ctx, struct rendered *ret) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct error unused;
        size_t size;
        int r;

        if ((r = render_values_new(ctx, &v, &unused)) < 0 ||
            (r = render_pod(v, "kube-apiserver", &ret->api_server)) < 0 ||
            (r = render_pod(v, "kube-controller-manager", &ret->controller_manager)) < 0)
                return r;
        return render_template(v, "kubelet-config", &ret->kubelet, &size, &unused);
}

static bool is_cluster_ca(const struct config *c, const char *file) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s/ca.crt", c->cert_dir);
        return file && !strcmp(file, path);
}

/* ---- what contradicts the default ---- */

static bool signs_with_cluster_ca(const struct config *c, const struct static_pod *manager) {
        const char *controllers = static_pod_flag(manager, "controllers") ?: "*";

        if (strstr(controllers, "-csrsigning") || strstr(controllers, "-certificatesigningrequest-signing"))
                return false;
        if (!strchr(controllers, '*') && !strstr(controllers, "signing"))
                return false;
        return is_cluster_ca(c, static_pod_flag(manager, "cluster-signing-kubelet-serving-cert-file")
                                        ?: static_pod_flag(manager, "cluster-signing-cert-file"));
}

/* A flag in /etc/default/kubelet or in a drop-in follows those of the configuration. */
static const char *kubelet_flag(const struct phase_ctx *ctx, const char *name, char out[PATH_MAX]) {
        return host_kubelet_setting(ctx->root, name, NULL, out)
                       ?: config_argument(&ctx->config->kubelet_extra_args, name);
}

static bool kubelet_can_request(const struct phase_ctx *ctx, const char *text) {
        CLEANUP(ydocs_done) struct ydocs docs = {};
        char value[PATH_MAX];
        const char *flag;

        if (profile_kubelet_opts_out(text) || kubelet_flag(ctx, "tls-cert-file", value))
                return false;
        if ((flag = kubelet_flag(ctx, "rotate-server-certificates", value)) && tmpl_flag_is_false(flag))
                return false;
        if ((flag = kubelet_flag(ctx, "feature-gates", value)) && strstr(flag, ROTATION_GATE "=false"))
                return false;
        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0 || docs.n == 0)
                return false;
        return strcmp(ynode_text(ynode_get(docs.items[0], "featureGates"), ROTATION_GATE), "false") != 0;
}

/* Init keeps the file that a single phase or kubeadm has written. */
static bool has_older_kubelet_file(const char *root) {
        CLEANUP(freep) char *text = root_read(root, tmpl_path("kubelet-config", NULL));

        return text && *text && !strstr(text, "\nserverTLSBootstrap: true\n");
}

/* Returns the reason, which completes "because ...", or NULL. */
static const char *find_obstacle(const struct phase_ctx *ctx, const struct rendered *x) {
        char value[PATH_MAX];

        if (render_external_ca(ctx, "ca"))
                return "the cluster's CA is external";
        if (!signs_with_cluster_ca(ctx->config, &x->controller_manager))
                return "your settings keep kube-controller-manager from signing them with the cluster's CA";
        if (!kubelet_can_request(ctx, x->kubelet))
                return "the kubelet's settings give it a certificate file, or keep it from requesting one";
        if (!strcmp(kubelet_flag(ctx, "cloud-provider", value) ?: "", "external"))
                return "a cloud provider adds node addresses that you would have to approve";
        if (has_older_kubelet_file(ctx->root))
                return "the kubelet's config.yaml exists already, without serverTLSBootstrap";
        if (!phase_will_run(ctx->config, "kubelet-start") || !phase_will_run(ctx->config, "agent"))
                return "the phase kubelet-start or agent is skipped";
        return NULL;
}

/* ---- the decision ---- */

/* Tells whether an interrupted init has applied the default, unless the flag is the operator's own. */
static bool manifest_verifies(const struct phase_ctx *ctx) {
        CLEANUP(static_pod_done) struct static_pod pod = {};

        return static_pod_load(ctx->root, "kube-apiserver", &pod, NULL) == 0 &&
               is_cluster_ca(ctx->config, static_pod_flag(&pod, KUBELET_CA_FLAG));
}

void init_default_kubelets(struct init_input *in) {
        CLEANUP(rendered_done) struct rendered x = {};
        struct config *c = in->config;
        const bool resumes = in->target == INIT_EXISTING_MANIFEST && manifest_verifies(&in->ctx);

        if (c->kubelet_certs != KUBELET_CERTS_UNSET || c->profile == PROFILE_HARDENED || c->witness)
                return;
        if (in->target != INIT_NEW_CLUSTER && !resumes)
                return;
        if (render(&in->ctx, &x) < 0)
                return; /* init_input_check() reports it */
        if (static_pod_flag(&x.api_server, KUBELET_CA_FLAG))
                in->unmanaged_kubelets = "you have set --" KUBELET_CA_FLAG;
        else if (!resumes)
                in->unmanaged_kubelets = find_obstacle(&in->ctx, &x);
        if (!in->unmanaged_kubelets)
                c->kubelet_certs = KUBELET_CERTS_VERIFIED;
}
