#include "agent/setup/init/phase.h"
#include "agent/base/common/disk_sync.h"
#include "agent/machine/bundle/source.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/preflight/checks.h"
#include <assert.h>
#include <fcntl.h>
#include <strings.h>
#include <sys/file.h>

/* Each phase depends only on earlier phases, so running all of them again completes a run that was
 * interrupted at any point. The agent starts before wait-control-plane, because the VIP must be up for
 * clients that wait for it. */
static const struct phase phases[] = {
        { "preflight", NULL, NULL, "run preflight checks", .run = phase_preflight },
        { "install", NULL, NULL, "install the missing programs from --bundle or --download",
          .run = phase_install, .first_change = true, .installs = true },
        { "host", NULL, "all modules sysctls swap names dns firewall selinux time",
          "prepare this machine: modules, sysctls, swap, names, firewall, time", .run = phase_host },
        { "runtime", NULL, NULL, "configure containerd: sandbox image, cgroups, registries",
          .run = phase_runtime },
        { "images", NULL, NULL, "pull the control plane images that are missing",
          .run = phase_images }, /* after the runtime is configured */
        { "certs", NULL, "all triarch vip-key", "generate certificates and keys", .run = phase_certs,
          .pki_sub = pki_certs_name, .needs_no_address = pki_certs_needs_no_address },
        { "kubeconfig", NULL, "all", "generate the kubeconfig files", .run = phase_kubeconfig,
          .pki_sub = pki_kubeconfig_name },
        { "etcd", NULL, "local", "generate the static pod manifest for etcd", .run = phase_etcd },
        { "control-plane", NULL, "all apiserver controller-manager scheduler",
          "generate the static pod manifests for the control plane", .run = phase_control_plane },
        { "kubelet-start", "kubelet", NULL, "write the kubelet's settings and start the kubelet",
          .run = phase_kubelet_start },
        { "agent", NULL, NULL, "write the agent's configuration, start the agent and the enrollment service",
          .run = phase_agent },
        { "wait-control-plane", NULL, NULL, "wait for the API server on this machine to become healthy",
          .run = phase_wait, .waits = true },
        { "upload-config", NULL, "all kubeadm kubelet",
          "upload the cluster and kubelet configurations to ConfigMaps", .run = phase_upload_config },
        { "mark-control-plane", NULL, NULL, "label and taint this node", .run = phase_mark_control_plane },
        { "bootstrap-token", NULL, NULL, "create cluster-info and the RBAC rules for bootstrap tokens",
          .run = phase_bootstrap_token },
        { "kubelet-finalize", NULL, "all enable-client-cert-rotation",
          "enable rotation of the kubelet's client certificate", .run = phase_kubelet_finalize },
        { "addon", NULL, "all coredns kube-proxy flannel network-policies",
          "install CoreDNS, kube-proxy, flannel and its policy controller", .run = phase_addon },
        { "wait-addons", NULL, NULL, "wait up to 20 s for the add-ons (90 s with flannel), and name failures",
          .run = phase_wait_addons },
        { "content", NULL, NULL, "apply the manifests, and list the bundle's own images for all nodes",
          .run = phase_content },
        { "show-join-command", "token", NULL, "create a token and print the join command",
          .run = phase_show_join },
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

bool phase_sub(const struct phase *p, size_t i, char out[64]) {
        size_t n_pki = 0;

        if (i == 0 || !p->pki_sub)
                return nth_word(p->sub, i, out);
        while (p->pki_sub(n_pki))
                n_pki++;
        if (i > n_pki)
                return nth_word(p->sub, i - n_pki, out);
        snprintf(out, 64, "%s", p->pki_sub(i - 1));
        return true;
}

bool phase_has_sub(const struct phase *p, const char *sub) {
        char word[64];

        for (size_t i = 0; phase_sub(p, i, word); i++)
                if (!strcmp(word, sub))
                        return true;
        return false;
}

bool phase_needs_no_address(const struct phase *p, const char *sub) {
        return sub && p->needs_no_address && p->needs_no_address(sub);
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

bool phase_will_run_sub(const struct config *c, const char *name, const char *sub) {
        return !skipped(c, phase_find(name), sub);
}

/* Runs the sub-phases one by one, so that each can be skipped. */
static int run_subs(struct phase_ctx *ctx, const struct phase *p, struct error *e) {
        char sub[64];
        int r;

        for (size_t i = 0; phase_sub(p, i, sub); i++) {
                if (phase_selects_all(sub) || skipped(ctx->config, p, sub))
                        continue;
                if ((r = p->run(ctx, sub, e)) < 0)
                        return r;
        }
        return 0;
}

int phase_run(struct phase_ctx *ctx, const char *name, struct error *e) {
        const struct phase *p = phase_find(name);

        assert(p);
        if (skipped(ctx->config, p, ""))
                return 0;
        if (p->sub)
                return run_subs(ctx, p, e);
        return p->run(ctx, NULL, e);
}

static int run_with_timeout(const struct phase_ctx *ctx, const struct phase *p, uint32_t wait_us,
                            struct error *e) {
        struct config config = *ctx->config; /* a shallow copy */
        struct phase_ctx own = *ctx;

        config.timeouts.control_plane_us = wait_us;
        own.config = &config;
        return phase_run(&own, p->name, e);
}

/* Finds the files that later phases would refuse. Unlike a preflight error, such a refusal cannot be ignored.
 */
static int check_existing_files(const struct phase_ctx *ctx, struct error *e) {
        int r;

        if (phase_will_run(ctx->config, "runtime")) {
                if ((r = phase_runtime_check(ctx, e)) < 0)
                        return r;
        }
        if ((r = phase_certs_check(ctx, e)) < 0)
                return r;
        if (!phase_will_run(ctx->config, "agent"))
                return 0;
        return phase_agent_check(ctx, e);
}

static int run_in_sequence(struct phase_ctx *ctx, const struct phase *p, uint32_t wait_us, struct error *e) {
        int r;

        /* A dry run reports each such file in its own phase. */
        if (p->first_change && !phase_is_dry(ctx)) {
                if ((r = check_existing_files(ctx, e)) < 0)
                        return r;
        }
        if (p->waits)
                return run_with_timeout(ctx, p, wait_us, e);
        return phase_run(ctx, p->name, e);
}

static int sync_disks(const struct phase_ctx *ctx, struct error *e) {
        if (phase_is_dry(ctx))
                return 0;
        return disk_sync_node(ctx->root, e);
}

int phase_run_all(struct phase_ctx *ctx, uint32_t wait_us, struct error *e) {
        int r;

        /* The phases keep the files that they find, so those must survive a power loss too. */
        if ((r = sync_disks(ctx, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(phases); i++)
                if ((r = run_in_sequence(ctx, &phases[i], wait_us, e)) < 0)
                        return r;
        return sync_disks(ctx, e);
}
