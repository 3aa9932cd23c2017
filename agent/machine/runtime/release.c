/* The release of containerd on this node, and the configuration format that belongs to it. */
#include "agent/base/common/program.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/software.h"
#include "agent/machine/runtime/containerd.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/cri.h"
#include "agent/machine/runtime/files.h"

enum { VERSION_TIMEOUT_MS = 30000, DEFAULTS_MAX = 1 << 16 };
#define RELEASE(major, minor, patch) (((major) * 1000 + (minor)) * 1000 + (patch))

/* Parses "1.6.20~ds1" or "v2.1.4". Returns 0 for anything else. */
static unsigned parse(const char *version) {
        char *end;
        const unsigned long major = strtoul(version + (*version == 'v'), &end, 10);
        unsigned long minor;

        if (*end != '.')
                return 0;
        minor = strtoul(end + 1, &end, 10);
        return (unsigned)RELEASE(major, minor, *end == '.' ? strtoul(end + 1, NULL, 10) : 0);
}

/* Under --root, the running containerd belongs to another tree. */
static unsigned running_release(const struct phase_ctx *ctx) {
        CLEANUP(containerd_freep) struct containerd *c = NULL;
        struct error ignored;

        if (is_offline_root(ctx->root) ||
            containerd_open(cri_socket_path(ctx->config->cri_socket), &c, &ignored) < 0)
                return 0;
        return parse(containerd_version(c));
}

/* Asks the containerd in `dir` for its release. Returns 0 if that fails. */
static unsigned release_in(const char *root, const char *dir) {
        char path[PATH_MAX], output[256], version[64];
        const char *const argv[] = { path, "--version", NULL };

        if (root_path_below(path, root, dir, "containerd") < 0 || access(path, X_OK) < 0)
                return 0;
        if (program_output(argv, VERSION_TIMEOUT_MS, output, sizeof output) != 0)
                return 0;
        if (sscanf(output, "containerd %*s %63s", version) != 1)
                return 0;
        return parse(version);
}

/* Of several programs the oldest counts, because all of them read its format. */
static unsigned installed_release(const char *root) {
        static const char *const dirs[] = { "/usr/local/bin", "/usr/local/sbin", "/usr/bin", "/usr/sbin",
                                            "/opt/bin" };
        unsigned oldest = 0;

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                const unsigned release = release_in(root, dirs[i]);

                if (release && (!oldest || release < oldest))
                        oldest = release;
        }
        return oldest;
}

unsigned runtime_major(const struct phase_ctx *ctx) {
        return running_release(ctx) / RELEASE(1, 0, 0);
}

/* The installed program comes first, because it reads the files at the next start. */
bool runtime_has_default_imports(const struct phase_ctx *ctx) {
        const unsigned release = installed_release(ctx->root) ?: running_release(ctx);

        return release >= RELEASE(2, 4, 4) || (release >= RELEASE(2, 3, 9) && release < RELEASE(2, 4, 0));
}

#define HEADER  "# Written by triarch.\n"
#define IMPORTS "imports = [\"" RUNTIME_DROP_INS "\"]\n"

/* Source: ConfigVersion and platformAgnosticDefaultConfig() in each release. */
const char *runtime_new_config(const struct phase_ctx *ctx) {
        unsigned release = running_release(ctx);

        if (!release)
                release = installed_release(ctx->root);
        if (release >= RELEASE(2, 3, 0))
                return HEADER "version = 4\n" IMPORTS;
        if (release >= RELEASE(2, 2, 0))
                return HEADER "version = 3\n" IMPORTS;
        return release >= RELEASE(2, 0, 0) ? HEADER "version = 3\n" : HEADER "version = 2\n";
}

char *runtime_default_config(const char *root) {
        CLEANUP(freep) char *text = malloc(DEFAULTS_MAX);
        char path[PATH_MAX], real[PATH_MAX];
        const char *const argv[] = { real, "config", "default", NULL };

        if (!text || !software_find(root, "containerd", path) || root_path(real, root, path) < 0 ||
            program_output(argv, VERSION_TIMEOUT_MS, text, DEFAULTS_MAX) < 0)
                return NULL;
        return TAKE_PTR(text);
}
