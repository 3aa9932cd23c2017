#include "agent/setup/init/phase_units.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/yaml.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/init/run_options.h"
#include "agent/state/render/profile.h"
#include "pki/kubelet_pair.h"
#include <assert.h>

enum { MAX_KUBELET_FILES = 8, MAX_UNITS = 3, START_S = 90 };

struct wanted {
        const char *unit;
        const char *const *files; /* files the unit reads; NULL-terminated */
};

static int enable(struct phase_ctx *ctx, const char *phase, struct unit_bus *b, const char *unit,
                  struct error *e) {
        bool changed, enabled;
        char state[32];
        int r;

        if ((r = unit_enabled(b, unit, &enabled, e)) < 0)
                return r;
        if (enabled)
                return 0;
        if ((r = unit_link(b, unit, &changed, e)) < 0) {
                (void)host_unit_state(b, unit, state, e); /* clearer error if it is not installed */
                return r;
        }
        if (ctx->verbose)
                printf("[%s] enabled %s\n", phase, unit);
        ctx->unit_changes++;
        return 0;
}

/* Returns 1 and fills *ret if the unit is not running, or was started before its files last changed. */
static int needs_start(struct unit_bus *b, const struct wanted *w, struct unit_order *ret, struct error *e) {
        uint64_t since_us = 0;
        char state[32];
        int r;

        if ((r = host_unit_state(b, w->unit, state, e)) < 0 ||
            (r = unit_active_since(b, w->unit, &since_us, e)) < 0)
                return r;
        *ret = (struct unit_order){ w->unit, !strcmp(state, "active") };
        return !ret->restart || host_files_newer(w->files, since_us);
}

/* Names the first unit, which is the phase's main one, or all units in verbose mode. */
static void report_starts(const struct phase_ctx *ctx, const char *phase, const struct unit_order *v,
                          size_t n) {
        for (size_t i = 0; i < n && (i == 0 || ctx->verbose); i++)
                printf("[%s] %s %s\n", phase, v[i].restart ? "restarting" : "starting", v[i].unit);
        fflush(stdout);
}

/* Ensures that the units are enabled and running with their current files. A daemon-reload takes a second
 * while pods are starting, so a single reload covers all links and drop-ins. */
static int converge(struct phase_ctx *ctx, const char *phase, const struct wanted *v, size_t n,
                    struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct unit_order orders[MAX_UNITS];
        unsigned due = 0;
        int r;

        assert(n <= MAX_UNITS && !phase_is_dry(ctx) && !is_offline_root(ctx->root));
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        for (size_t i = 0; i < n; i++)
                if ((r = enable(ctx, phase, b, v[i].unit, e)) < 0)
                        return r;
        if ((r = unit_daemon_reload(b, e)) < 0)
                return r;
        for (size_t i = 0; i < n; i++) {
                if ((r = needs_start(b, &v[i], &orders[due], e)) < 0)
                        return r;
                due += r > 0;
        }
        report_starts(ctx, phase, orders, due);
        ctx->unit_changes += due;
        return unit_start_all(b, orders, due, START_S, e);
}

struct reporter {
        struct phase_ctx *ctx;
        const char *phase;
};

/* Returns true if no unit is to be started: in a dry run, which prints the actions instead, or with
 * --root. */
static bool skip_start(const struct phase_ctx *ctx, const char *phase, const struct wanted *units, size_t n) {
        if (is_offline_root(ctx->root))
                return true;
        if (!phase_is_dry(ctx))
                return false;
        for (size_t i = 0; i < n; i++)
                phase_would(ctx, phase, "enabled and started %s, or restarted it if its files changed",
                            units[i].unit);
        return true;
}

static void on_finalize(void *userdata, enum pki_action action, const char *file) {
        const struct reporter *r = userdata;

        if (action != PKI_TEXT)
                phase_report(r->ctx, r->phase, action == PKI_MADE, file);
}

/* Stores the kubelet's client certificate where the kubelet rotates it, and points kubelet.conf at it. */
static int finalize(struct phase_ctx *ctx, const char *phase, struct error *e) {
        struct reporter reporter = { ctx, phase };
        struct pki_error pe = { 0 };
        struct pki_params p;
        int r;

        if (phase_dry_kubelet(ctx, phase))
                return 0;
        if ((r = render_pki_params(ctx, &p, e)) < 0)
                return r;
        r = pki_kubelet_finalize(&p, on_finalize, &reporter, &pe);
        return r < 0 ? error_from_pki(e, EXIT_FAILED, &pe) : 0;
}

static int restart_kubelet(struct phase_ctx *ctx, const char *phase, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r = unit_bus_open(&b, e);

        return r < 0 ? r : host_unit_start(ctx, phase, b, UNIT_KUBELET, true, e);
}

static int remove_partial_pair(struct phase_ctx *ctx, struct error *e) {
        static const char action[] = "removed the incomplete " PKI_KUBELET_CRT
                                     " and its key, so that the kubelet creates them again. A complete key "
                                     "is kept as kubelet.key.saved-N";
        struct pki_error pe = { 0 };

        if (!pki_kubelet_pair_is_partial(ctx->root))
                return 0;
        if (ctx->config && phase_is_dry(ctx)) {
                phase_would(ctx, "kubelet-start", "%s", action);
                return 0;
        }
        if (pki_kubelet_pair_remove(ctx->root, &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        printf("[kubelet-start] %s\n", action);
        ctx->made++;
        return 0;
}

int phase_kubelet_repair(struct phase_ctx *ctx, struct error *e) {
        const unsigned made = ctx->made;
        int r = remove_partial_pair(ctx, e);

        if (r < 0 || ctx->made == made || is_offline_root(ctx->root))
                return r;
        return restart_kubelet(ctx, "kubelet-start", e);
}

static int kubelet_files(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        const char *name;
        int r;

        if ((r = render_values_new(ctx, &v, e)) < 0)
                return r;
        for (size_t i = 0; (name = tmpl_kubelet_file(i)); i++) {
                if (!render_wanted(v, name))
                        continue;
                if ((r = output_put_template(ctx, "kubelet-start", v, name, e)) < 0)
                        return r;
        }
        if (ctx->config->profile == PROFILE_HARDENED && !phase_is_dry(ctx)) {
                if ((r = profile_restrict_kubelet(ctx->root, e)) < 0)
                        return r;
        }
        if (ctx->worker) /* its credentials came from enrollment */
                return 0;
        return finalize(ctx, "kubelet-start", e);
}

/* A change of the client certificate does not trigger a restart, because the kubelet renews it itself. */
int phase_kubelet_start(struct phase_ctx *ctx, const char *sub, struct error *e) {
        const char *files[MAX_KUBELET_FILES + 1] = { 0 }, *name;
        const struct wanted units[] = { { UNIT_KUBELET, files } };
        int r;

        (void)sub;
        if ((r = kubelet_files(ctx, e)) < 0 || (r = remove_partial_pair(ctx, e)) < 0)
                return r;
        if (skip_start(ctx, "kubelet-start", units, 1))
                return 0;
        for (size_t i = 0; i < MAX_KUBELET_FILES && (name = tmpl_kubelet_file(i)); i++)
                files[i] = tmpl_path(name, NULL);
        return converge(ctx, "kubelet-start", units, 1, e);
}

/* kubelet-start already did this before the kubelet first started. If kubelet.conf has been regenerated
 * since then, the kubelet is restarted. */
int phase_kubelet_finalize(struct phase_ctx *ctx, const char *sub, struct error *e) {
        unsigned made = ctx->made;
        char conf[PATH_MAX];
        int r;

        (void)sub;
        if (phase_path(ctx, KUBE_KUBELET_CONF, conf) && access(conf, F_OK) < 0)
                return 0; /* the phase that creates it was skipped */
        if ((r = finalize(ctx, "kubelet-finalize", e)) < 0)
                return r;
        if (is_offline_root(ctx->root) || ctx->made == made || phase_is_dry(ctx))
                return 0;
        return restart_kubelet(ctx, "kubelet-finalize", e);
}

/* Writes a systemd drop-in for a non-default enrollment port. The socket unit itself has the default port. */
static int enroll_port_file(struct phase_ctx *ctx, struct error *e) {
        char text[128];
        struct output_file f = { .path = TRIARCH_ENROLL_DROPIN, .mode = 0644, .text = text };

        if (ctx->config->enroll_port == PORT_ENROLL)
                return 0;
        f.size = (size_t)snprintf(
                text, sizeof text,
                "# Written by triarch from enrollPort.\n[Socket]\nListenStream=\nListenStream=%u\n",
                ctx->config->enroll_port);
        return output_put_file(ctx, "agent", &f, e);
}

static void warn_unstored_skips(const struct config *c, const struct config *stored) {
        for (size_t i = 0; i < c->skip_phases.n; i++)
                if (run_options_skip_lasts(c->skip_phases.items[i]) &&
                    !run_options_skips(stored, c->skip_phases.items[i]))
                        clean_line(stderr,
                                   "triarch: warning: the phase %s is skipped only in this run. To make "
                                   "rollouts skip it too, "
                                   "add it to skipPhases in " TRIARCH_CONFIG_FILE,
                                   c->skip_phases.items[i]);
}

/* Keeps the existing file's text if it describes the same cluster. It may have other run options, or an older
 * release may have formatted it differently. */
static void keep_equivalent_text(const struct phase_ctx *ctx, char **text, size_t *size) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *old = NULL;
        struct error unused;
        char path[PATH_MAX];
        size_t n_old;

        if (!phase_path(ctx, TRIARCH_CONFIG_FILE, path) || file_read(path, YAML_MAX_SIZE, &old, &n_old) < 0 ||
            config_parse(old, n_old, path, NULL, &c, &unused) < 0 ||
            !run_options_same_cluster(c, ctx->config))
                return;
        warn_unstored_skips(ctx->config, c);
        free(*text);
        *text = TAKE_PTR(old);
        *size = n_old;
}

static int agent_files(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct output_file f = { .path = TRIARCH_CONFIG_FILE };
        int r;

        if ((r = phase_agent_gid(ctx, &f.gid, e)) < 0)
                return r;
        if ((r = config_render(ctx->config, false, &text, &f.size)) < 0)
                return error_errno(e, r, NULL, "failed to render the agent's configuration");
        keep_equivalent_text(ctx, &text, &f.size);
        f.text = text;
        /* The file contains the control plane's arguments and environment, and the agent must read it. If
         * a tree does not have the agent's group yet, installing the package creates the group and assigns
         * the file to it. */
        f.mode = f.gid == (gid_t)-1 ? 0600 : 0640;
        if ((r = output_put_file(ctx, "agent", &f, e)) < 0)
                return r;
        return enroll_port_file(ctx, e);
}

int phase_agent_check(const struct phase_ctx *ctx, struct error *e) {
        CLEANUP(config_freep) struct config *stored = NULL;
        CLEANUP(freep) char *text = NULL;
        struct output_file f = { .path = TRIARCH_CONFIG_FILE };
        struct error unused;
        char path[PATH_MAX];

        if (phase_path(ctx, f.path, path) && config_load(path, NULL, &stored, &unused) == 0 &&
            run_options_same_cluster(stored, ctx->config))
                return 0;
        if (config_render(ctx->config, false, &text, &f.size) < 0)
                return error_memory(e);
        f.text = text;
        return output_compare_file(ctx, &f, e);
}

int phase_agent(struct phase_ctx *ctx, const char *sub, struct error *e) {
        static const char *const agent[] = { TRIARCH_CONFIG_FILE, NULL };
        static const char *const enroll[] = { TRIARCH_ENROLL_DROPIN, NULL };
        static const struct wanted units[MAX_UNITS] = {
                { UNIT_AGENT, agent },
                { UNIT_ENROLL_SOCKET, enroll },
                { UNIT_RECONCILE, agent },
        };
        size_t n = config_by_majority(ctx->config) ? MAX_UNITS
                                                   : MAX_UNITS - 1; /* the last one keeps the member list */
        int r;

        (void)sub;
        if ((r = agent_files(ctx, e)) < 0)
                return r;
        if (skip_start(ctx, "agent", units, n))
                return 0;
        if ((r = phase_vip_fetch(ctx, e)) < 0)
                return r;
        return converge(ctx, "agent", units, n, e);
}
