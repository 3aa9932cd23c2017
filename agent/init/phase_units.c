#include "agent/base/paths.h"
#include "agent/base/ports.h"
#include "agent/base/yaml.h"
#include "agent/clients/unit.h"
#include "agent/host/parts.h"
#include "agent/init/phase.h"
#include "agent/util/file.h"
#include <errno.h>

enum { MAX_KUBELET_FILES = 8, MAX_UNITS = 3, START_S = 90 };

struct wanted {
        const char *unit;
        const char *const *files; /* that it reads; NULL-ended */
};

static int enable(struct phase_ctx *ctx, const char *phase, struct unit_bus *b, const char *unit,
                  struct error *e) {
        bool changed, enabled;
        char state[32];
        int r;

        if ((r = unit_enabled(b, unit, &enabled, e)) < 0 || enabled)
                return r;
        if ((r = unit_link(b, unit, &changed, e)) < 0) {
                (void)host_unit_state(b, unit, state, e); /* has better words for one that is not installed */
                return r;
        }
        printf("[%s] enabled %s\n", phase, unit);
        ctx->unit_changes++;
        return 0;
}

/* 1 and *ret: it does not run, or with older files. */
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

/* Enabled, and running with their files. A reload takes a second while pods start: one serves all links and
 * drop-ins. */
static int converge(struct phase_ctx *ctx, const char *phase, const struct wanted *v, size_t n,
                    struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct unit_order orders[MAX_UNITS];
        unsigned due = 0;
        int r = unit_bus_open(&b, e);

        for (size_t i = 0; i < n && r >= 0; i++)
                r = enable(ctx, phase, b, v[i].unit, e);
        if (r < 0 || (r = unit_daemon_reload(b, e)) < 0)
                return r;
        for (size_t i = 0; i < n; i++) {
                if ((r = needs_start(b, &v[i], &orders[due], e)) < 0)
                        return r;
                if (r > 0)
                        printf("[%s] %s %s\n", phase, orders[due++].restart ? "restarting" : "starting",
                               v[i].unit);
        }
        fflush(stdout);
        ctx->unit_changes += due;
        return unit_start_all(b, orders, due, START_S, e);
}

struct reporter {
        struct phase_ctx *ctx;
        const char *phase;
};

/* Under a root nothing is started anyway. */
static bool only_said(const struct phase_ctx *ctx, const char *phase, const struct wanted *units, size_t n) {
        for (size_t i = 0; i < n && phase_is_dry(ctx) && !*ctx->root; i++)
                phase_would(ctx, phase, "enabled %s, and started it, or restarted it for new files",
                            units[i].unit);
        return phase_is_dry(ctx) || *ctx->root;
}

static void on_finalize(void *userdata, enum pki_action action, const char *file) {
        const struct reporter *r = userdata;

        if (action != PKI_TEXT)
                phase_report(r->ctx, r->phase, action == PKI_MADE, file);
}

/* The kubelet's client certificate where it renews it itself, and kubelet.conf naming it there. */
static int finalize(struct phase_ctx *ctx, const char *phase, struct error *e) {
        struct reporter reporter = { ctx, phase };
        struct pki_error pe = { 0 };
        struct pki_params p;
        int r;

        if (phase_dry_kubelet(ctx, phase))
                return 0;
        if ((r = phase_pki_params(ctx, &p, e)) < 0)
                return r;
        r = pki_kubelet_finalize(&p, on_finalize, &reporter, &pe);
        return r < 0 ? error_from_pki(e, EXIT_FAILED, &pe) : 0;
}

static int kubelet_files(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(phase_values_freep) struct phase_values *v = NULL;
        const char *name;
        int r;

        if ((r = phase_values_new(ctx, &v, e)) < 0)
                return r;
        for (size_t i = 0; (name = tmpl_kubelet_file(i)); i++)
                if (phase_wanted(v, name) && (r = phase_put_template(ctx, "kubelet-start", v, name, e)) < 0)
                        return r;
        if (ctx->worker) /* its credentials came with its enrolment */
                return 0;
        return finalize(ctx, "kubelet-start", e);
}

/* The client certificate is none of the files that a restart is for: the kubelet itself renews it. */
int phase_kubelet_start(struct phase_ctx *ctx, const char *sub, struct error *e) {
        const char *files[MAX_KUBELET_FILES + 1] = { 0 }, *name;
        const struct wanted units[] = { { UNIT_KUBELET, files } };
        int r;

        (void)sub;
        if ((r = kubelet_files(ctx, e)) < 0 || only_said(ctx, "kubelet-start", units, 1))
                return r;
        for (size_t i = 0; i < MAX_KUBELET_FILES && (name = tmpl_kubelet_file(i)); i++)
                files[i] = tmpl_path(name, NULL);
        return converge(ctx, "kubelet-start", units, 1, e);
}

/* kubelet-start has done it before the kubelet's first start; where kubelet.conf was made anew since then,
 * the kubelet is told. */
int phase_kubelet_finalize(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        unsigned made = ctx->made;
        char conf[PATH_MAX];
        int r;

        (void)sub;
        if (phase_path(ctx, KUBE_KUBELET_CONF, conf) && access(conf, F_OK) < 0)
                return 0; /* the phase that makes it was left out */
        if ((r = finalize(ctx, "kubelet-finalize", e)) < 0 || *ctx->root || ctx->made == made ||
            phase_is_dry(ctx))
                return r;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        return host_unit_start(ctx, "kubelet-finalize", b, UNIT_KUBELET, true, e);
}

/* The unit listens on the default port; another one is a drop-in, as an administrator would write it. */
static int enroll_port_file(struct phase_ctx *ctx, struct error *e) {
        char text[128];
        struct phase_file f = { .path = TRIARCH_ENROLL_DROPIN, .mode = 0644, .text = text };

        if (ctx->config->enroll_port == PORT_ENROLL)
                return 0;
        f.size = (size_t)snprintf(
                text, sizeof text,
                "# Written by triarch from enrollPort.\n[Socket]\nListenStream=\nListenStream=%u\n",
                ctx->config->enroll_port);
        return phase_put_file(ctx, "agent", &f, e);
}

/* What an earlier version wrote may say the same in other words: then it stays. */
static void keep_words(const struct phase_ctx *ctx, char **text, size_t *size) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *old = NULL;
        CLEANUP(freep) char *again = NULL;
        size_t n_old, n_again;
        struct error unused;
        char path[PATH_MAX];

        if (!phase_path(ctx, TRIARCH_CONFIG_FILE, path) || file_read(path, YAML_MAX_SIZE, &old, &n_old) < 0 ||
            config_parse(old, n_old, path, NULL, &c, &unused) < 0 ||
            config_render(c, false, &again, &n_again) < 0 || n_again != *size ||
            memcmp(again, *text, *size) != 0)
                return;
        free(*text);
        *text = TAKE_PTR(old);
        *size = n_old;
}

static int agent_files(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct phase_file f = { .path = TRIARCH_CONFIG_FILE };
        int r;

        if ((r = phase_agent_gid(ctx, &f.gid, e)) < 0)
                return r;
        if ((r = config_render(ctx->config, false, &text, &f.size)) < 0)
                return error_errno(e, r, NULL, "the agent's configuration cannot be written");
        keep_words(ctx, &text, &f.size);
        f.text = text;
        /* Arguments and environment of the control plane are in it, and the agent reads it. A tree without
         * the agent's group gets that later, with the package, which then gives the file to it. */
        f.mode = f.gid == (gid_t)-1 ? 0600 : 0640;
        if ((r = phase_put_file(ctx, "agent", &f, e)) < 0)
                return r;
        return enroll_port_file(ctx, e);
}

int phase_agent(struct phase_ctx *ctx, const char *sub, struct error *e) {
        static const char *const agent[] = { TRIARCH_CONFIG_FILE, NULL };
        static const char *const enroll[] = { TRIARCH_ENROLL_DROPIN, NULL };
        static const struct wanted units[MAX_UNITS] = {
                { UNIT_AGENT, agent },
                { UNIT_ENROLL_SOCKET, enroll },
                { UNIT_RECONCILE, agent },
        };
        size_t n = config_by_majority(ctx->config) ? 3 : 2;
        int r;

        (void)sub;
        if ((r = agent_files(ctx, e)) < 0 || only_said(ctx, "agent", units, n) ||
            (r = phase_vip_fetch(ctx, e)) < 0)
                return r;
        return converge(ctx, "agent", units, n, e);
}
