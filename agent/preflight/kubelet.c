/* Whether the kubelet that is installed can be a node of this cluster, on this machine. */
#include "agent/base/program.h"
#include "agent/preflight/checks.h"
#include "templates/manifest.h"
#include "templates/versions.h"
#include <errno.h>
#include <linux/magic.h>
#include <sys/vfs.h>

enum {
        SAYS_MS = 20000, /* it answers at once, but a busy machine may take its time to start it */
        OLDER = 3,       /* minor versions that a kubelet may be behind the API servers */
};

bool preflight_kubelet_minor(const char *said, unsigned *ret_minor) {
        unsigned patch;

        return sscanf(said, " Kubernetes v1.%4u.%4u", ret_minor, &patch) == 2;
}

const char *preflight_kubelet_skew(unsigned kubelet, const char *kubernetes) {
        unsigned minor = tmpl_version_minor(kubernetes);

        if (minor && kubelet > minor)
                return "is newer than the control plane";
        if (kubelet + OLDER < minor)
                return "is more than three minor versions older than the control plane";
        return NULL;
}

/* As kubeadm asks it: the one in PATH. False with what there is instead of a version in `said`. */
static bool ask_version(char said[256], unsigned *ret_minor) {
        static const char *const argv[] = { "kubelet", "--version", NULL };
        int r = program_output(argv, SAYS_MS, said, 256);

        said[strcspn(said, "\n")] = '\0';
        if (r == 0 && preflight_kubelet_minor(said, ret_minor))
                return true;
        if (r < 0)
                snprintf(said, 256, "%s", strerror(-r));
        return false;
}

const char *preflight_kubelet_fallback(char out[TMPL_VERSION_SIZE]) {
        char said[256];
        unsigned minor;

        if (!ask_version(said, &minor) || !preflight_kubelet_skew(minor, CONFIG_DEFAULT_VERSION))
                return NULL;
        /* The default registry has no images with the suffix of a vendor's kubelet. */
        return tmpl_version_find(tmpl_version_upstream(strchr(said, 'v'), out)) ? out : NULL;
}

void preflight_kubelet_tell_fallback(const struct config *c) {
        if (c->version_from_kubelet)
                fprintf(stderr,
                        "triarch: using Kubernetes %s, the version of the installed kubelet, which is not "
                        "compatible with "
                        "the default " CONFIG_DEFAULT_VERSION
                        ". Use --kubernetes-version to choose another version\n",
                        c->kubernetes_version);
}

/* Without an answer nothing can be judged, which is worth a word. */
void preflight_kubelet_version(struct preflight *p, const struct preflight_check *c) {
        const char *kubernetes = p->ctx->config->kubernetes_version, *why;
        char said[256];
        unsigned minor;

        if (!ask_version(said, &minor))
                preflight_add(p, PREFLIGHT_WARNING, c->name, "`kubelet --version` tells no version: %s",
                              said);
        else if ((why = preflight_kubelet_skew(minor, kubernetes)))
                preflight_add(p, c->level, c->name,
                              "the kubelet here (%s) %s (%s); install the kubelet of %s", said, why,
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
        char said[256];
        unsigned minor;

        if (statfs("/sys/fs/cgroup", &fs) < 0 || fs.f_type == CGROUP2_SUPER_MAGIC)
                return;
        if (ask_version(said, &minor) && needs_cgroup_v2(minor) &&
            !preflight_takes_cgroup_v1(p->ctx->config->kubelet_config_text))
                level = c->level;
        preflight_add(
                p, level, c->name,
                "this machine has cgroup v1, with which kubelets from 1.35 on do not start: boot it with "
                "systemd.unified_cgroup_hierarchy=1, or give a KubeletConfiguration with failCgroupV1: "
                "false");
}
