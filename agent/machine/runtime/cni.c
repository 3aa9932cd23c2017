#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/software.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/cri.h"
#include "agent/machine/runtime/files.h"
#include "agent/state/render/addon.h"

/* The CNI plugins that pods need. flannel's plugin calls bridge and host-local, its plugin list names
 * portmap, and containerd sets up each pod's lo interface with loopback. */
static const char *const programs[] = { "loopback", "bridge", "host-local", "portmap" };
/* The directories into which flannel's plugin is installed on every node. */
static const char *const usual[] = { CNI_BIN_DIR, CNI_BIN_DIR_DEBIAN };

const char *runtime_cni_plugin(size_t i) {
        return i < ARRAY_SIZE(programs) ? programs[i] : NULL;
}

enum { MAX_DIRS = 8 };
static const struct runtime_setting one = { false, { "cni", "bin_dir" }, { 0 } };

/* Reads the CNI directories from one file: a list since containerd 2.1, and a single directory before
 * that. */
static void dirs_of_file(const struct runtime_file *f, char out[PATH_MAX]) {
        static const struct runtime_setting many = { false, { "cni", "bin_dirs" }, { 0 } };
        const char *path[TOML_MAX_DEPTH + 1];
        char *dirs[MAX_DIRS] = { 0 };
        struct toml_error why;
        size_t at = 0;
        int n;

        runtime_path(f->version, &many, path);
        n = toml_strings(f->text, f->size, path, dirs, MAX_DIRS, &why);
        runtime_path(f->version, &one, path);
        if (n <= 0)
                n = toml_get_string(f->text, f->size, path, &dirs[0], &why);
        for (int i = 0; i < n; i++) {
                if (*dirs[i] == '/' && at < PATH_MAX)
                        at += (size_t)snprintf(out + at, PATH_MAX - at, "%s%s", at ? ":" : "", dirs[i]);
                free(dirs[i]);
        }
}

static void dirs_of_program(const char *root, char out[PATH_MAX]) {
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        char *text = runtime_default_config(root);
        struct error ignored;

        if (text && runtime_files_add(&f, RUNTIME_CONFIG, text, strlen(text), &ignored) == 0 &&
            runtime_format(&f, &ignored) == 0)
                dirs_of_file(f.v, out);
}

/* If no file sets a directory, containerd is queried, because each distribution has its own default. */
static void find_dirs(const struct phase_ctx *ctx, char out[PATH_MAX]) {
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_status status = { 0 };
        struct error ignored;

        *out = '\0';
        if (runtime_files_load(ctx, &f, &ignored) == 0 && runtime_format(&f, &ignored) == 0) {
                struct runtime_group g = runtime_effective(&f, f.n > 1 ? runtime_major(ctx) : 0);

                for (size_t i = 0; i < g.n; i++)
                        dirs_of_file(&g.v[i], out);
        }
        if (!*out && !is_offline_root(ctx->root) && cri_new(ctx->config->cri_socket, &cri, &ignored) == 0 &&
            cri_status(cri, &status, &ignored) == 0)
                snprintf(out, PATH_MAX, "%s", status.cni_bin_dirs);
        if (!*out && runtime_is_containerd(ctx->config))
                dirs_of_program(ctx->root, out);
        if (!*out)
                snprintf(out, PATH_MAX, "%s", usual[0]);
}

/* Extracts directory number i from the list. */
static bool dir_at(const char *dirs, size_t i, char out[PATH_MAX]) {
        for (; i > 0 && *dirs; i--) {
                dirs += strcspn(dirs, ":");
                dirs += *dirs == ':';
        }
        snprintf(out, PATH_MAX, "%.*s", (int)strcspn(dirs, ":"), dirs);
        return *out;
}

void runtime_cni_bin_dir(const struct phase_ctx *ctx, char out[PATH_MAX]) {
        char dirs[PATH_MAX];

        find_dirs(ctx, dirs);
        for (size_t i = 0; dir_at(dirs, i, out); i++)
                if (!strcmp(out, usual[0]) || !strcmp(out, usual[1]))
                        return;
        dir_at(dirs, 0, out);
}

void runtime_cni_dirs(const struct phase_ctx *ctx, char out[PATH_MAX]) {
        if (runtime_is_containerd(ctx->config))
                find_dirs(ctx, out);
        else
                snprintf(out, PATH_MAX, CNI_BIN_DIR ":" CNI_BIN_DIR_DEBIAN ":/usr/libexec/cni");
}

void runtime_cni_install_dir(const char *dirs, char out[PATH_MAX]) {
        for (size_t k = 0; k < ARRAY_SIZE(usual); k++)
                for (size_t i = 0; dir_at(dirs, i, out); i++)
                        if (!strcmp(out, usual[k]))
                                return;
        dir_at(dirs, 0, out);
}

bool runtime_cni_missing(const struct phase_ctx *ctx, char out[RUNTIME_MISSING_SIZE]) {
        char dirs[PATH_MAX], path[PATH_MAX];
        size_t n = 0;

        if (addon_unwanted(ctx->config, "flannel"))
                return false;
        runtime_cni_dirs(ctx, dirs);
        *out = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(programs); i++)
                if (!software_find_in(ctx->root, dirs, programs[i], path))
                        n += (size_t)snprintf(out + n, RUNTIME_MISSING_SIZE - n, "%s%s", n ? ", " : "",
                                              programs[i]);
        if (!n)
                return false;
        snprintf(out + n, RUNTIME_MISSING_SIZE - n,
                 ": not found in %.200s. flannel needs these CNI plugins. Install them (Debian: "
                 "containernetworking-plugins, in /usr/lib/cni; Kubernetes packages: kubernetes-cni, in "
                 "/opt/cni/bin)",
                 dirs);
        return true;
}

int runtime_cni_dir_restore(const char *root, struct runtime_files *f, unsigned major, struct error *e) {
        struct runtime_file *home = runtime_effective(f, major).v;
        const char *path[TOML_MAX_DEPTH + 1];
        struct toml_error why = { 0 };
        char dirs[PATH_MAX] = "";
        int r;

        for (size_t i = 0; i < f->n; i++)
                dirs_of_file(&f->v[i], dirs);
        if (*dirs || root_has(root, CNI_BIN_DIR "/loopback") ||
            !root_has(root, CNI_BIN_DIR_DEBIAN "/loopback") ||
            !root_grep_files(root, MANAGED_DIR "/*.before", "^bin_dirs? *=.*" CNI_BIN_DIR_DEBIAN, NULL))
                return 0;
        runtime_path(home->version, &one, path);
        r = toml_set(&home->text, &home->size, path, "\"" CNI_BIN_DIR_DEBIAN "\"", &why);
        r = runtime_outcome(home, r, &why, "bin_dir", e);
        return r < 0 ? r : 1;
}
