#include "agent/setup/init/phase.h"
#include "agent/base/common/disk_sync.h"
#include "agent/machine/bundle/source.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/preflight/checks.h"
#include <fcntl.h>
#include <strings.h>
#include <sys/file.h>

/* Each phase depends only on earlier phases, so running all of them again completes a run that was
 * interrupted at any point. The agent starts before wait-control-plane, because the VIP must be up for
 * clients that wait for it. */
static const struct phase phases[] = {
        { "preflight", NULL, NULL, "run preflight checks", phase_preflight },
        { "install", NULL, NULL, "install the missing programs from --bundle or --download", phase_install },
        { "host", NULL, "all modules sysctls swap names dns firewall selinux time",
          "prepare this machine: modules, sysctls, swap, names, firewall, time", phase_host },
        { "runtime", NULL, NULL, "configure containerd: sandbox image, cgroups, registries", phase_runtime },
        { "images", NULL, NULL, "pull the control plane images that are missing",
          phase_images }, /* after the runtime is configured */
        { "certs", NULL, "all triarch vip-key", "generate certificates and keys", phase_certs },
        { "kubeconfig", NULL, "all", "generate the kubeconfig files", phase_kubeconfig },
        { "etcd", NULL, "local", "generate the static pod manifest for etcd", phase_etcd },
        { "control-plane", NULL, "all apiserver controller-manager scheduler",
          "generate the static pod manifests for the control plane", phase_control_plane },
        { "kubelet-start", "kubelet", NULL, "write the kubelet's settings and start the kubelet",
          phase_kubelet_start },
        { "agent", NULL, NULL, "write the agent's configuration, start the agent and the enrollment service",
          phase_agent },
        { "wait-control-plane", NULL, NULL, "wait for the API server on this machine to become healthy",
          phase_wait },
        { "upload-config", NULL, "all kubeadm kubelet",
          "upload the cluster and kubelet configurations to ConfigMaps", phase_upload_config },
        { "mark-control-plane", NULL, NULL, "label and taint this node", phase_mark_control_plane },
        { "bootstrap-token", NULL, NULL, "create cluster-info and the RBAC rules for bootstrap tokens",
          phase_bootstrap_token },
        { "kubelet-finalize", NULL, "all enable-client-cert-rotation",
          "enable rotation of the kubelet's client certificate", phase_kubelet_finalize },
        { "addon", NULL, "all coredns kube-proxy flannel", "install CoreDNS, kube-proxy and flannel",
          phase_addon },
        { "wait-addons", NULL, NULL, "wait up to 20 s for the add-ons, and name those that do not work",
          phase_wait_addons },
        { "content", NULL, NULL, "apply the manifests, and list the bundle's own images for all nodes",
          phase_content },
        { "show-join-command", "token", NULL, "create a token and print the join command", phase_show_join },
};

const struct phase *phase_at(size_t i) {
        return i < ARRAY_SIZE(phases) ? &phases[i] : NULL;
}

const struct phase *phase_find(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(phases); i++)
                if (!strcmp(phases[i].name, name) || (phases[i].alias && !strcmp(phases[i].alias, name)))
                        return &phases[i];
        return NULL;
}

static bool nth_word(const char *s, size_t i, char out[64]) {
        for (s = s ? s : ""; *s; s += strspn(s, " ")) {
                size_t n = strcspn(s, " ");

                if (i-- == 0) {
                        snprintf(out, 64, "%.*s", (int)n, s);
                        return true;
                }
                s += n;
        }
        return false;
}

/* Returns the i-th sub-phase that the certificate table defines. These are listed right after "all". */
static const char *pki_sub(const struct phase *p, size_t i) {
        return p->run == phase_certs        ? pki_certs_name(i)
               : p->run == phase_kubeconfig ? pki_kubeconfig_name(i)
                                            : NULL;
}

bool phase_sub(const struct phase *p, size_t i, char out[64]) {
        size_t named = 0;

        for (const char *name; i > 0 && (name = pki_sub(p, named)); named++)
                if (named + 1 == i) {
                        snprintf(out, 64, "%s", name);
                        return true;
                }
        return nth_word(p->sub, i - named, out);
}

bool phase_has_sub(const struct phase *p, const char *sub) {
        char word[64];

        for (size_t i = 0; phase_sub(p, i, word); i++)
                if (!strcmp(word, sub))
                        return true;
        return false;
}

bool phase_needs_no_address(const struct phase *p, const char *sub) {
        return sub && p->run == phase_certs && pki_certs_needs_no_address(sub);
}

/* Splits "certs" or "certs/apiserver" into phase and sub-phase. The sub-phase is "" if there is none. */
static const struct phase *parse_skip(const char *entry, const char **ret_sub) {
        const char *slash = strchr(entry, '/');
        char name[64];

        if (snprintf(name, sizeof name, "%.*s", slash ? (int)(slash - entry) : (int)strlen(entry), entry) >=
            (int)sizeof name)
                return NULL;
        *ret_sub = slash ? slash + 1 : "";
        return phase_find(name);
}

int phase_check_skips(const struct config *c, struct error *e) {
        for (size_t i = 0; i < c->skip_phases.n; i++) {
                const char *sub, *entry = c->skip_phases.items[i];
                const struct phase *p = parse_skip(entry, &sub);

                if (!p || (*sub && !phase_has_sub(p, sub)))
                        return error_set(e, EXIT_INPUT,
                                         "skipPhases (--skip-phases): unknown phase \"%s\". Run `triarch "
                                         "init phase` to list the phases",
                                         entry);
        }
        return 0;
}

static bool skipped(const struct config *c, const struct phase *p, const char *sub) {
        for (size_t i = 0; i < c->skip_phases.n; i++) {
                const char *want_sub;

                if (parse_skip(c->skip_phases.items[i], &want_sub) == p &&
                    (!*want_sub || !strcmp(want_sub, "all") || !strcmp(want_sub, sub)))
                        return true;
        }
        return false;
}

bool phase_will_run(const struct config *c, const char *name) {
        const struct phase *p = phase_find(name);
        char sub[64];

        for (size_t i = 0; phase_sub(p, i, sub); i++)
                if (strcmp(sub, "all") != 0 && !skipped(c, p, sub))
                        return true;
        return !p->sub && !skipped(c, p, "");
}

/* Runs the sub-phases one by one, so that each can be skipped. */
static int run_subs(struct phase_ctx *ctx, const struct phase *p, struct error *e) {
        char sub[64];
        int r;

        for (size_t i = 0; phase_sub(p, i, sub); i++)
                if (strcmp(sub, "all") != 0 && !skipped(ctx->config, p, sub) && (r = p->run(ctx, sub, e)) < 0)
                        return r;
        return 0;
}

int phase_run(struct phase_ctx *ctx, const char *name, struct error *e) {
        const struct phase *p = phase_find(name);

        if (skipped(ctx->config, p, ""))
                return 0;
        return p->sub ? run_subs(ctx, p, e) : p->run(ctx, NULL, e);
}

static int run_wait(const struct phase_ctx *ctx, uint32_t wait_us, struct error *e) {
        struct config config = *ctx->config; /* a shallow copy */
        struct phase_ctx own = *ctx;

        config.timeouts.control_plane_us = wait_us;
        own.config = &config;
        return phase_run(&own, "wait-control-plane", e);
}

/* Finds the files that later phases would refuse. Unlike a preflight error, such a refusal cannot be ignored.
 */
static int check_existing_files(const struct phase_ctx *ctx, struct error *e) {
        int r;

        if ((phase_will_run(ctx->config, "runtime") && (r = phase_runtime_check(ctx, e)) < 0) ||
            (r = phase_certs_check(ctx, e)) < 0)
                return r;
        return phase_will_run(ctx->config, "agent") ? phase_agent_check(ctx, e) : 0;
}

int phase_run_all(struct phase_ctx *ctx, uint32_t wait_us, struct error *e) {
        int r;

        if (!phase_is_dry(ctx) && (r = disk_sync_node(ctx->root, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(phases); i++) {
                if (phases[i].run == phase_install && !phase_is_dry(ctx) &&
                    (r = check_existing_files(ctx, e)) < 0)
                        return r;
                if ((r = phases[i].run == phase_wait ? run_wait(ctx, wait_us, e)
                                                     : phase_run(ctx, phases[i].name, e)) < 0)
                        return r;
        }
        return phase_is_dry(ctx) ? 0 : disk_sync_node(ctx->root, e);
}
