/* Preflight checks that the installed kubelet is compatible with the cluster and with this machine. */
#include "agent/base/common/program.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/software.h"
#include "agent/setup/preflight/again.h"
#include "agent/setup/preflight/checks.h"
#include "templates/manifest.h"
#include "templates/releases.h"
#include "templates/versions.h"
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

enum {
        VERSION_TIMEOUT_MS = 20000, /* generous, because a busy machine may be slow to start it */
        OLDER = 3,                  /* minor versions that a kubelet may lag behind the API servers */
};

bool preflight_kubelet_minor(const char *output, unsigned *ret_minor) {
        unsigned patch;

        return sscanf(output, " Kubernetes v1.%4u.%4u", ret_minor, &patch) == 2;
}

const char *preflight_kubelet_skew(unsigned kubelet, const char *kubernetes) {
        unsigned minor = tmpl_version_minor(kubernetes);

        if (minor && kubelet > minor)
                return "is newer than the control plane";
        if (kubelet + OLDER < minor)
                return "is more than three minor versions older than the control plane";
        return NULL;
}

/* Runs `kubelet --version` from PATH, as kubeadm does. On failure, returns false and leaves the output or
 * the error in the buffer. */
static bool query_version(char output[256], unsigned *ret_minor) {
        static const char *const argv[] = { "kubelet", "--version", NULL };
        int r = program_output(argv, VERSION_TIMEOUT_MS, output, 256);

        output[strcspn(output, "\n")] = '\0';
        if (r == 0 && preflight_kubelet_minor(output, ret_minor))
                return true;
        if (r < 0)
                snprintf(output, 256, "%s", strerror(-r));
        return false;
}

const char *preflight_kubelet_fallback(char out[TMPL_VERSION_SIZE]) {
        char output[256];
        unsigned minor;

        if (!query_version(output, &minor) || !preflight_kubelet_skew(minor, TMPL_DEFAULT_VERSION))
                return NULL;
        /* The default registry has no images with the suffix of a vendor's kubelet. */
        return tmpl_version_find(tmpl_version_upstream(strchr(output, 'v'), out)) ? out : NULL;
}

void preflight_kubelet_print_fallback(const struct config *c) {
        if (c->version_from_kubelet)
                fprintf(stderr,
                        "triarch: using Kubernetes %s, the version of the installed kubelet, which is not "
                        "compatible with "
                        "the default " TMPL_DEFAULT_VERSION
                        ". Use --kubernetes-version to choose another version\n",
                        c->kubernetes_version);
}

/* If the version is unknown, the skew cannot be checked, which is reported as a warning. */
/* Reads the version from the file, because a tree's kubelet may be for another architecture. */
static bool read_version(const char *root, char out[TMPL_VERSION_SIZE], unsigned *ret_minor) {
        char path[PATH_MAX], target[PATH_MAX];

        if (!software_find(root, "kubelet", path) || root_resolve(root, path, target) < 0 ||
            root_path(path, root, target) < 0 || !claims_program_version(path, out))
                return false;
        *ret_minor = tmpl_version_minor(out);
        return true;
}

void preflight_kubelet_version(struct preflight *p, const struct preflight_check *c) {
        const char *kubernetes = p->ctx->config->kubernetes_version, *root = p->ctx->root, *why;
        char output[256];
        unsigned minor = 0;

        if (p->ctx->gets & PHASE_GETS_KUBELET ||
            (is_offline_root(root) && !read_version(root, output, &minor)))
                return;
        if (!is_offline_root(root) && !query_version(output, &minor))
                preflight_add(p, PREFLIGHT_WARNING, c->name,
                              "failed to get the version from `kubelet --version`: %s", output);
        else if ((why = preflight_kubelet_skew(minor, kubernetes)))
                preflight_add(p, is_offline_root(root) ? PREFLIGHT_WARNING : c->level, c->name,
                              "the installed kubelet (%s) %s (%s). Install kubelet %s", output, why,
                              kubernetes, kubernetes);
}

static bool needs_cgroup_v2(unsigned minor) {
        char version[32];

        snprintf(version, sizeof version, "v1.%u.0", minor);
        return tmpl_version_has(version, NULL, 0, TMPL_CGROUP_V2);
}

bool preflight_takes_cgroup_v1(const char *kubelet_config) {
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        struct tmpl_error unused;
        const struct ynode *fail;

        if (!kubelet_config || tmpl_doc_parse(kubelet_config, strlen(kubelet_config), "", &tree, &unused) < 0)
                return false;
        fail = ynode_get(tree, "failCgroupV1");
        return fail && fail->kind == YNODE_SCALAR && !strcmp(fail->value, "false");
}

void preflight_cgroups(struct preflight *p, const struct preflight_check *c) {
        enum preflight_level level = PREFLIGHT_WARNING;
        struct statfs fs;
        char output[256];
        unsigned minor = tmpl_version_minor(p->ctx->config->kubernetes_version);

        if (statfs("/sys/fs/cgroup", &fs) < 0 || fs.f_type == CGROUP2_SUPER_MAGIC)
                return;
        if ((p->ctx->gets & PHASE_GETS_KUBELET || query_version(output, &minor)) && needs_cgroup_v2(minor) &&
            !preflight_takes_cgroup_v1(p->ctx->config->kubelet_config_text))
                level = c->level;
        preflight_add(p, level, c->name,
                      "this machine uses cgroup v1, on which kubelet 1.35 and later does not start. Boot "
                      "with systemd.unified_cgroup_hierarchy=1, or provide a KubeletConfiguration with "
                      "failCgroupV1: false");
}

/* Returns 0 if the version is unknown. */
static unsigned installed_minor(void) {
        static struct stat known;
        static unsigned minor;
        char path[PATH_MAX], output[256];
        struct stat st;

        if (!software_find_in("", getenv("PATH"), "kubelet", path) || stat(path, &st) < 0)
                return 0;
        if (st.st_ino == known.st_ino && st.st_ctime == known.st_ctime && st.st_size == known.st_size)
                return minor;
        known = st;
        if (!query_version(output, &minor))
                minor = 0;
        return minor;
}

void preflight_kubelet_again(const struct phase_ctx *ctx, struct node_findings *out) {
        const char *kubernetes = ctx->config->kubernetes_version, *why;
        const unsigned minor = is_offline_root(ctx->root) ? 0 : installed_minor();

        if (minor && (why = preflight_kubelet_skew(minor, kubernetes)))
                node_findings_add(out,
                                  "the installed kubelet (1.%u) %s (%s), and may fail at its next start. "
                                  "Install kubelet %s, unless you are upgrading the cluster",
                                  minor, why, kubernetes, kubernetes);
}

static bool lacks_controller(const char *root, const char *name) {
        static const char unified[] = "/sys/fs/cgroup/cgroup.controllers";
        char expression[64];

        if (root_has(root, unified)) {
                snprintf(expression, sizeof expression, "(^| )%s( |$)", name);
                return !root_grep(root, unified, expression);
        }
        snprintf(expression, sizeof expression, "^%s\t.*\t0$", name);
        return root_grep(root, "/proc/cgroups", expression) > 0;
}

/* A kubelet in a container can be configured to run without them. */
static bool uses_qos_cgroups(const struct phase_ctx *ctx) {
        char value[8];

        if (host_kubelet_value(ctx->config, "cgroupsPerQOS", value, sizeof value) && !strcmp(value, "false"))
                return false;
        return !root_grep_files(ctx->root, "/etc/{default,sysconfig}/kubelet", "--cgroups-per-qos=false",
                                NULL);
}

void preflight_cgroup_controllers(struct preflight *p, const struct preflight_check *c) {
        static const char *const needed[] = { "cpu", "memory", "pids" }; /* pods run without cpuset */

        if (!uses_qos_cgroups(p->ctx))
                return;
        for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
                if (lacks_controller(p->ctx->root, needed[i]))
                        preflight_add(p, c->level, c->name,
                                      "the cgroup controller %s is not enabled, so the kubelet cannot start "
                                      "pods. Remove "
                                      "cgroup_disable=%s from the kernel's command line, and reboot. On "
                                      "Raspberry Pi OS, add "
                                      "cgroup_enable=%s to /boot/firmware/cmdline.txt",
                                      needed[i], needed[i], needed[i]);
}
