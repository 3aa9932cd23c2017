/* The kubelet, the container runtime and the bundle of a bare machine. No snapshot contains them. */
#include "agent/lifecycle/recheck/recovery.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/bundle/units.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/init/run_options.h"
#include "agent/setup/preflight/checks.h"

enum { ADVICE_SIZE = 320 };

/* Also asks systemd, because a generated unit is in none of the usual directories. */
static bool has_unit(const char *root, const char *unit) {
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        struct error unused;
        char state[32];

        if (units_exist(root, unit))
                return true;
        if (is_offline_root(root) || unit_bus_open(&bus, &unused) < 0)
                return false;
        return unit_state(bus, unit, state, &unused) == 0 && strcmp(state, "not-found") != 0;
}

/* Returns a unit without which recover_machine_set_up() would fail, or NULL. */
static const char *find_missing_unit(const struct recover *x) {
        const struct config *c = x->config;

        if (!has_unit(x->root, UNIT_KUBELET))
                return UNIT_KUBELET;
        if (!runtime_is_containerd(c) || phase_ignored(c, "CRI") || run_options_skips(c, "runtime"))
                return NULL;
        return has_unit(x->root, RUNTIME_UNIT) ? NULL : RUNTIME_UNIT;
}

/* Formats the command that installs a version. bundleKeys forbids a download. */
static const char *install_advice(const struct recover *x, const char *version, char out[ADVICE_SIZE]) {
        const bool downloads = x->config->bundle_keys.n == 0;

        snprintf(out, ADVICE_SIZE, "`triarch init phase install %s --kubernetes-version %.64s`%s%s",
                 downloads ? "--download" : "--bundle FILE", version,
                 is_offline_root(x->root) ? " with the same --root" : "",
                 downloads ? " (offline, replace --download with --bundle FILE)" : "");
        return out;
}

/* Even another patch release matters, because joining nodes ask for the bundle of the cluster's version. */
static void check_bundled_kubelet(struct recover *x, const char *version) {
        char path[PATH_MAX], installed[TMPL_VERSION_SIZE], advice[ADVICE_SIZE];
        const char *why = NULL;

        if (root_path(path, x->root, INSTALLED_BIN_DIR "/kubelet") == 0 &&
            claims_program_version(path, installed))
                why = preflight_kubelet_skew(tmpl_version_minor(installed), version);
        install_advice(x, version, advice);
        if (why)
                recover_warn(x, "the installed kubelet (%s) %s (%s). Run %s, then restart the kubelet",
                             installed, why, version, advice);
        else if (!store_machine_has(x->root, version))
                recover_warn(x,
                             "this machine has no bundle for Kubernetes %s, so joining nodes cannot get "
                             "their programs from it. Run %s, then restart the kubelet",
                             version, advice);
}

static void check_packaged_kubelet(struct recover *x, char *version) {
        struct config c = *x->config;
        const struct phase_ctx ctx = { .config = &c, .root = x->root };
        struct preflight p = { .ctx = &ctx };

        c.kubernetes_version = version;
        preflight_kubelet_version(&p, &(struct preflight_check){ .name = "KubeletVersion" });
        for (size_t i = 0; i < p.n; i++)
                recover_warn(x, "%s", p.v[i].text);
}

static int report_missing(struct recover *x, const char *unit, const char *version, struct error *e) {
        char advice[ADVICE_SIZE];
        char text[ADVICE_SIZE + 192];

        snprintf(text, sizeof text,
                 "%.32s does not exist, and a snapshot contains no programs. Run %s, or install the packages "
                 "that the cluster used",
                 unit, install_advice(x, version, advice));
        if (!is_offline_root(x->root))
                return error_set(e, EXIT_PREFLIGHT, "%s", text);
        recover_warn(x, "%s", text); /* a tree may get its programs later */
        return 0;
}

int recover_programs_check(struct recover *x, struct error *e) {
        /* The API server's tag comes first, because `kubeadm upgrade` does not update the configuration. */
        struct source *snapshot = x->donor ?: x->source;
        char *tag = x->render || !snapshot ? x->render_version : snapshot->verdict.about.kubernetes;
        char *version = tmpl_version_find(tag) ? tag : x->config->kubernetes_version;
        const char *unit = find_missing_unit(x);

        if (unit)
                return report_missing(x, unit, version, e);
        if (bundle_owns(x->root, BUNDLE_KUBELET))
                check_bundled_kubelet(x, version);
        else
                check_packaged_kubelet(x, version);
        return 0;
}

static int clear_bundle(struct config *c, const void *userdata) {
        (void)userdata;
        free(TAKE_PTR(c->bundle.id));
        free(TAKE_PTR(c->bundle.previous));
        return 0;
}

int recover_forget_lost_bundle(struct recover *x, struct error *e) {
        const char *id = x->config->bundle.id;
        const int r = recovery_list_bundle(x->root, x->config, e);

        if (r < 0 || !id || store_machine_has(x->root, id))
                return r;
        recover_log("removing bundle.id from the configuration, because this machine lacks the bundle %s. "
                    "Existing workers keep their container runtime",
                    id);
        return recover_config_edit(x, clear_bundle, NULL, e);
}
