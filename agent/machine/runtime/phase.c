#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/read_only.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/cri.h"
#include "agent/machine/runtime/files.h"
#include "agent/state/render/addon.h"
#include "pki/text.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <time.h>

enum { PASSWORD_MAX = 4096, ANSWER_S = 30 };

bool runtime_is_containerd(const struct config *c) {
        const char *slash = c->cri_socket ? strrchr(c->cri_socket, '/') : NULL;

        return slash && !strcmp(slash, "/containerd.sock");
}

static bool is_skipped(const struct config *c) {
        return str_list_has(&c->skip_phases, "runtime");
}

static bool unit_exists(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char state[32];

        return unit_bus_open(&b, e) == 0 && unit_state(b, RUNTIME_UNIT, state, e) == 0 &&
               strcmp(state, "not-found") != 0;
}

bool runtime_systemd_cgroup(const struct config *c) {
        char driver[32];

        return !host_kubelet_value(c, "cgroupDriver", driver, sizeof driver) || !strcmp(driver, "systemd");
}

bool runtime_will_do(const struct phase_ctx *ctx) {
        return !is_offline_root(ctx->root) && runtime_is_containerd(ctx->config) &&
               !is_skipped(ctx->config) && (ctx->gets & PHASE_GETS_RUNTIME || unit_exists(NULL));
}

/* --- desired settings --------------------------------------------------------------------------- */

int runtime_sandbox(const struct phase_ctx *ctx, char *out, size_t size, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        int r = render_values_new(ctx, &v, e);

        if (r < 0)
                return r;
        for (size_t i = 0; (r = tmpl_image(render_values_get(v), i, out, size)) == 0; i++) {
                const char *name = strrchr(out, '/');

                if (name && !strncmp(name, "/pause:", 7))
                        return 0;
        }
        return error_set(e, EXIT_FAILED, "the sandbox image for Kubernetes %s is unknown",
                         ctx->config->kubernetes_version);
}

/* Validates the CA file early. An unusable CA would make every pull fail later, with an error that is hard
 * to trace back. */
static int check_ca(const struct phase_ctx *ctx, const struct registry *r, struct error *e) {
        char real[PATH_MAX];
        CLEANUP(fclosep) FILE *f = phase_path(ctx, r->ca_file, real) ? fopen(real, "re") : NULL;
        X509 *crt = NULL;

        if (!f)
                return error_at(e, r->ca_file, 0, 0, "failed to read the CA of registry %s: %s", r->host,
                                strerror(errno));
        crt = PEM_read_X509(f, NULL, NULL, NULL);
        ERR_clear_error();
        if (!crt)
                return error_at(e, r->ca_file, 0, 0, "the CA of registry %s is not a valid PEM certificate",
                                r->host);
        X509_free(crt);
        return 0;
}

static int read_login(const struct phase_ctx *ctx, const struct registry *r, struct runtime_wants *w,
                      struct error *e) {
        struct runtime_login *l = &w->logins[w->n_logins];
        char real[PATH_MAX];
        size_t size;
        int k;

        if (w->n_logins == RUNTIME_MAX_LOGINS)
                return error_set(e, EXIT_INPUT, "registries: at most %d registries can have credentials",
                                 RUNTIME_MAX_LOGINS);
        if (!phase_path(ctx, r->password_file, real))
                return error_set(e, EXIT_INPUT, "registries: the path %s is too long", r->password_file);
        if ((k = pki_text_read(real, PASSWORD_MAX, &l->password, &size)) < 0)
                return error_at(e, r->password_file, 0, 0, "failed to read the password for registry %s: %s",
                                r->host, pki_text_strerror(k));
        l->password[strcspn(l->password, "\r\n")] = '\0';
        l->host = r->host;
        l->username = r->username;
        w->n_logins++;
        return *l->password ? 0
                            : error_at(e, r->password_file, 0, 0, "the password for registry %s is empty",
                                       r->host);
}

static int find_wants(const struct phase_ctx *ctx, char *sandbox, size_t size, struct runtime_wants *w,
                      struct error *e) {
        const struct config *c = ctx->config;
        int r = runtime_sandbox(ctx, sandbox, size, e);

        w->sandbox_image = sandbox;
        w->systemd_cgroup = runtime_systemd_cgroup(c);
        w->docker_certs = root_has(ctx->root, RUNTIME_DOCKER_CERTS);
        w->registries = c->registry_mirrors.n > 0 || c->registries.n > 0;
        for (size_t i = 0; i < c->registries.n && r == 0; i++) {
                const struct registry *one = &c->registries.items[i];

                if (one->ca_file)
                        r = check_ca(ctx, one, e);
                if (r == 0 && one->username && one->password_file)
                        r = read_login(ctx, one, w, e);
        }
        return r;
}

/* --- applying the settings ---------------------------------------------------------------------- */

static int put_hosts(struct phase_ctx *ctx, const char *certs, struct error *e) {
        char dir[300], path[PATH_MAX];
        int r = 0;

        for (size_t i = 0; r >= 0; i++) {
                CLEANUP(freep) char *text = NULL;

                if ((r = runtime_hosts(ctx->config, i, dir, &text)) == -ENOENT)
                        return 0;
                if (r < 0)
                        return r;
                if (snprintf(path, sizeof path, "%s/%s/hosts.toml", certs, dir) >= (int)sizeof path)
                        return error_set(e, EXIT_FAILED, "the path %s is too long", certs);
                r = managed_own(ctx, "runtime", path, text, e);
        }
        return r;
}

static bool needs_write(const struct runtime_files *f, size_t i) {
        return i == 0 || f->v[i].changed || f->v[i].secret;
}

/* Checks all files in advance. managed_put() rejects symbolic links and other special files, but by then
 * an earlier file would already have been changed. */
static int check_writable(const struct phase_ctx *ctx, const struct runtime_files *f, struct error *e) {
        int r = 0;

        for (size_t i = 1; i < f->n && r == 0; i++) {
                CLEANUP(freep) char *text = NULL;
                size_t size;
                bool there;

                if (needs_write(f, i))
                        r = managed_read(ctx, f->v[i].path, &text, &size, &there, e);
        }
        return r;
}

static void warn_overridden(const struct runtime_files *f, const struct runtime_file *counts) {
        if (counts != f->v && counts->changed)
                host_warn("%s overrides all Kubernetes settings in " RUNTIME_CONFIG
                          " (containerd 1.x does not merge them), so triarch puts its settings in both "
                          "files. If another program rewrites the overriding file, run `triarch init phase "
                          "runtime` again",
                          counts->path);
}

/* Writes containerd's configuration. Settings that triarch made earlier and that are no longer configured
 * are restored. All edits are computed before the first file is changed. */
static int put_config(struct phase_ctx *ctx, const struct runtime_wants *w, unsigned major,
                      struct runtime_files *f, char certs[PATH_MAX], struct error *e) {
        int r;

        if ((r = runtime_files_load(ctx, f, e)) < 0 || (r = runtime_edit(f, major, w, certs, e)) < 0 ||
            (r = runtime_cni_dir_restore(ctx->root, f, major, e)) < 0)
                return r;
        if (*certs) {
                if ((r = put_hosts(ctx, certs, e)) < 0)
                        return r;
        }
        if ((r = check_writable(ctx, f, e)) < 0)
                return r;
        warn_overridden(f, runtime_effective(f, major).v);
        for (size_t i = 0; i < f->n; i++) {
                struct runtime_file *x = &f->v[i];
                const struct managed_file file = {
                        .path = x->path, .mode = x->secret ? 0600 : 0644, .text = x->text, .size = x->size
                };

                if (!needs_write(f, i))
                        continue;
                if ((r = managed_put(ctx, "runtime", &file, e)) < 0)
                        return r;
                x->changed = r > 0;
        }
        return 0;
}

#define OTHER_FILE ". Check whether containerd reads a different file (`systemctl cat containerd`)"

/* Compares containerd's effective settings with the desired ones. They can differ if containerd reads
 * another file or interprets the files differently. A different sandbox image is only a warning, because
 * any image that can be pulled works. */
static int compare(const struct cri_status *have, const struct runtime_wants *w, const char *certs,
                   struct error *e) {
        const char *driver = w->systemd_cgroup ? "systemd" : "cgroupfs";
        size_t n = strcspn(have->registry_dirs, ":");

        if (*have->sandbox_image && strcmp(have->sandbox_image, w->sandbox_image) != 0)
                host_warn("containerd's sandbox image is %s, not %s as set in " RUNTIME_CONFIG OTHER_FILE,
                          have->sandbox_image, w->sandbox_image);
        if (*have->cgroup_driver && strcmp(have->cgroup_driver, driver) != 0)
                return error_set(e, EXIT_FAILED,
                                 "containerd is running, but its default runtime %s uses the cgroup driver "
                                 "%s, not %s as set in " RUNTIME_CONFIG OTHER_FILE,
                                 have->default_runtime, have->cgroup_driver, driver);
        if (*have->sandbox_image && w->registries &&
            (n != strlen(certs) || memcmp(have->registry_dirs, certs, n) != 0))
                return error_set(e, EXIT_FAILED,
                                 "containerd is running, but reads registry settings from \"%s\", not from "
                                 "%s as set in " RUNTIME_CONFIG OTHER_FILE,
                                 have->registry_dirs, certs);
        return 0;
}

/* Waits until containerd responds, then checks its effective settings. */
static int check_running_config(const struct phase_ctx *ctx, const struct runtime_wants *w, const char *certs,
                                struct error *e) {
        struct waiting wait = wait_begin(ANSWER_S * UINT64_C(1000000), 200);
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_status status = { 0 };
        int r;

        if ((r = cri_new(ctx->config->cri_socket, &cri, e)) < 0)
                return r;
        while ((r = cri_status(cri, &status, e)) < 0)
                if (!wait_more(&wait))
                        return r;
        return compare(&status, w, certs, e);
}

/* Rolls back a configuration with which containerd does not start or work correctly: restores the host's
 * previous files and restarts containerd. With `all`, it also rolls back what an earlier run wrote,
 * because that run may have been killed before it could restart containerd. */
static void revert(struct phase_ctx *ctx, const struct runtime_files *f, bool all, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct error why = { 0 };
        size_t n = 0;
        bool runs;

        for (size_t i = f->n; i-- > 0;)
                if ((all || f->v[i].changed) && managed_revert(ctx, "runtime", f->v[i].path, &why) == 1)
                        n++;
        if (!n)
                return;
        runs = unit_bus_open(&b, &why) == 0 && unit_restart(b, RUNTIME_UNIT, ANSWER_S, &why) == 0;
        text_append(e->message, sizeof e->message, ". " RUNTIME_CONFIG " was rolled back, %s",
                    runs ? "and containerd is running with the previous configuration"
                         : "but containerd does not start with the previous configuration either. See "
                           "`journalctl -u containerd`");
}

static int restart(struct phase_ctx *ctx, const struct runtime_wants *w, const struct runtime_files *f,
                   const char *certs, struct error *e) {
        const char *paths[RUNTIME_MAX_FILES + 1] = { 0 };
        bool changed = false;
        int r;

        for (size_t i = 0; i < f->n; i++) {
                paths[i] = f->v[i].path;
                changed |= f->v[i].changed;
        }
        if ((r = host_converge_unit(ctx, "runtime", RUNTIME_UNIT, paths, changed, e)) < 0) {
                revert(ctx, f, true, e);
                return r;
        }
        r = check_running_config(ctx, w, certs, e);
        if (r == 0 || phase_ignored(ctx->config, "CRI"))
                return 0;
        revert(ctx, f, false, e);
        return r;
}

static int apply(struct phase_ctx *ctx, const struct runtime_wants *w, struct error *e) {
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        char certs[PATH_MAX] = "";
        int r = put_config(ctx, w, runtime_major(ctx), &f, certs, e);

        return r < 0 || is_offline_root(ctx->root) || ctx->config->dry_run ? r
                                                                           : restart(ctx, w, &f, certs, e);
}

static bool has_hosts(const struct config *c, const char *dir) {
        for (size_t i = 0;; i++) {
                CLEANUP(freep) char *text = NULL;
                char other[300];

                if (runtime_hosts(c, i, other, &text) < 0)
                        return false;
                if (!strcmp(dir, other))
                        return true;
        }
}

int runtime_forget_hosts(struct phase_ctx *ctx, const struct config *before, struct error *e) {
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        char certs[PATH_MAX] = "", dir[300], path[PATH_MAX + 320], sandbox[512];
        const struct runtime_wants w = { .sandbox_image = sandbox, .registries = true };
        int r;

        if (!runtime_is_containerd(before) || (!before->registry_mirrors.n && !before->registries.n))
                return 0;
        /* The edit stays in memory. It is only needed to find the directory of the registry files. */
        if ((r = runtime_sandbox(ctx, sandbox, sizeof sandbox, e)) < 0 ||
            (r = runtime_files_load(ctx, &f, e)) < 0 ||
            (r = runtime_edit(&f, runtime_major(ctx), &w, certs, e)) < 0)
                return r;
        for (size_t i = 0; r >= 0; i++) {
                CLEANUP(freep) char *text = NULL;

                if (runtime_hosts(before, i, dir, &text) < 0)
                        return 0;
                snprintf(path, sizeof path, "%s/%s/hosts.toml", certs, dir);
                r = has_hosts(ctx->config, dir) ? 0 : managed_drop(ctx, "runtime", path, e);
        }
        return r;
}

/* Warns about missing CNI plugins during a join. On the first master, preflight has already reported them. */
static void warn_missing_cni(const struct phase_ctx *ctx) {
        char text[RUNTIME_MISSING_SIZE];

        if (ctx->join && !is_offline_root(ctx->root) && runtime_cni_missing(ctx, text))
                host_warn("%s", text);
}

/* Warns if flannel cannot install its plugin. It installs into the two usual directories on every node,
 * and also into the first master's directory. */
static void check_cni_dir(const struct phase_ctx *ctx) {
        char dir[PATH_MAX];

        if (addon_unwanted(ctx->config, "flannel"))
                return;
        runtime_cni_bin_dir(ctx, dir);
        if (path_is_read_only(ctx->root, dir))
                host_warn("flannel cannot install its CNI plugin: %s is read-only. Set bin_dir "
                          "in " RUNTIME_CONFIG " to a writable directory",
                          dir);
        else if (ctx->join && path_is_read_only(ctx->root, CNI_BIN_DIR_DEBIAN))
                host_warn(CNI_BIN_DIR_DEBIAN
                          " is read-only here. Unless it was also read-only on the first master, flannel's "
                          "pod will "
                          "not start on this node: remove the init container install-cni-plugin-other and "
                          "its volume from the DaemonSet kube-flannel-ds");
        if (strcmp(dir, CNI_BIN_DIR) != 0 && strcmp(dir, CNI_BIN_DIR_DEBIAN) != 0)
                host_warn("containerd looks for CNI plugins in %s. flannel installs its plugin there only if "
                          "containerd on the first master uses the same directory. Otherwise, set bin_dir to "
                          "/opt/cni/bin or /usr/lib/cni in " RUNTIME_CONFIG,
                          dir);
}

int phase_runtime_check(const struct phase_ctx *ctx, struct error *e) {
        CLEANUP(runtime_wants_done) struct runtime_wants w = { 0 };
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        char sandbox[512], certs[PATH_MAX];
        int r = find_wants(ctx, sandbox, sizeof sandbox, &w, e);

        if (r < 0)
                return r;
        if (!runtime_is_containerd(ctx->config) || phase_ignored(ctx->config, "CRI"))
                return 0;
        if ((r = runtime_files_load(ctx, &f, e)) < 0)
                return r;
        return runtime_edit(&f, runtime_major(ctx), &w, certs, e);
}

int phase_runtime(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(runtime_wants_done) struct runtime_wants w = { 0 };
        char sandbox[512];
        int r = find_wants(ctx, sandbox, sizeof sandbox, &w, e);

        (void)sub;
        if (r < 0)
                return r;
        warn_missing_cni(ctx);
        if (!runtime_is_containerd(ctx->config)) {
                printf("[runtime] %s is not a containerd socket, so the runtime is left unchanged. It should "
                       "use the sandbox image %s and the cgroup driver %s\n",
                       ctx->config->cri_socket, sandbox, w.systemd_cgroup ? "systemd" : "cgroupfs");
                return 0;
        }
        check_cni_dir(ctx);
        if (is_offline_root(ctx->root) || ctx->config->dry_run || unit_exists(e))
                return apply(ctx, &w, e);
        if (phase_ignored(ctx->config, "CRI")) {
                printf("[runtime] " RUNTIME_UNIT " not found: nothing to configure\n");
                return 0;
        }
        return error_set(e, EXIT_FAILED,
                         "systemd unit " RUNTIME_UNIT
                         " not found. Install containerd, or specify another runtime with --cri-socket"),
               -ENOENT;
}
