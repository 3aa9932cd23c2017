#include "agent/base/common/paths.h"
#include "agent/base/common/program.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/xattr.h>

/* SELinux labels for the static pods' directories. Every confined container may use a file with this label,
 * so it is set only if the static pods are confined themselves. No policy is loaded or compiled. Only policy
 * rules survive a relabeling, so the commands that add them are printed for the operator. */
#define LABEL_ATTR "security.selinux"
#define LABEL      "system_u:object_r:container_file_t:s0"
#define SELINUX_FS "/sys/fs/selinux"

enum { LABEL_SIZE = 256, CONFIG_MAX = 1 << 18, DUMP_TIMEOUT_MS = 30000 };

DEFINE_CLEANUP(FTS *, fts_close)

/* Tests whether a line of a TOML text begins with the assignment, which is given without blanks. */
static bool has_setting(const char *text, const char *assignment) {
        for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
                const char *s = line, *want = assignment;

                while (*want && *(s += strspn(s, " \t")) == *want)
                        s++, want++;
                if (!*want)
                        return true;
        }
        return false;
}

/* Looks for a setting in the effective configuration that a runtime prints, which includes its drop-ins. */
static bool dump_has(const char *program, const char *verb, const char *assignment) {
        CLEANUP(secret_freep) char *text = calloc(1, CONFIG_MAX);
        const char *const argv[] = { program, "config", verb, NULL };

        return text && program_output(argv, DUMP_TIMEOUT_MS, text, CONFIG_MAX) == 0 &&
               has_setting(text, assignment);
}

static bool containerd_confines(const char *root) {
        static const char setting[] = "enable_selinux=true";
        CLEANUP(secret_freep) char *text = NULL;

        if (root_load(root, "/etc/containerd/config.toml", CONFIG_MAX, &text, NULL) < 0)
                return false;
        /* sudo's PATH may lack /usr/local/bin. */
        return has_setting(text, setting) ||
               (!is_offline_root(root) && (dump_has("containerd", "dump", setting) ||
                                           dump_has("/usr/local/bin/containerd", "dump", setting)));
}

/* CRI-O exempts pods on the host's network by default. An unknown runtime is assumed to confine them. */
static bool static_pods_are_confined(const struct phase_ctx *ctx) {
        const char *name = ctx->config->cri_socket ? strrchr(ctx->config->cri_socket, '/') : NULL;

        if (!name || !strcmp(name, "/containerd.sock"))
                return containerd_confines(ctx->root);
        return strcmp(name, "/crio.sock") != 0 ||
               (!is_offline_root(ctx->root) && dump_has("crio", NULL, "hostnetwork_disable_selinux=false"));
}

/* Returns true if the loaded policy defines the type. The kernel rejects the write if it does not. */
static bool policy_knows(const char *root, const char *label) {
        char path[PATH_MAX];
        CLEANUP(closep)
        int fd = root_path(path, root, SELINUX_FS "/context") < 0 ? -1 : open(path, O_RDWR | O_CLOEXEC);

        return fd >= 0 && write(fd, label, strlen(label) + 1) > 0;
}

static int read_label(const char *path, char ret[LABEL_SIZE]) {
        memset(ret, 0, LABEL_SIZE);
        return getxattr(path, LABEL_ATTR, ret, LABEL_SIZE - 1) < 0 ? -errno : 0;
}

/* Compares two labels without their SELinux user, which a new file takes from its creator. */
static bool same_type(const char *a, const char *b) {
        return !strcmp(strchrnul(a, ':'), strchrnul(b, ':'));
}

/* Replaces one label with another in a tree. The top is last, so that an interrupted run is repeated. */
static int relabel(const char *dir, const char *from, const char *to) {
        char *const roots[] = { (char *)dir, NULL };
        CLEANUP(fts_closep) FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
        char label[LABEL_SIZE];

        if (!tree)
                return -errno;
        for (const FTSENT *x; (x = fts_read(tree));)
                if ((x->fts_info == FTS_F || x->fts_info == FTS_DP) && read_label(x->fts_path, label) == 0 &&
                    same_type(label, from) && setxattr(x->fts_path, LABEL_ATTR, to, strlen(to) + 1, 0) < 0)
                        return -errno;
        return 0;
}

static int label_dir(struct phase_ctx *ctx, const char *dir, mode_t mode, struct error *e) {
        char real[PATH_MAX], before[LABEL_SIZE] = "";
        int r;

        if ((r = root_path(real, ctx->root, dir)) < 0 || (r = file_mkdir_p(real, mode)) < 0 ||
            (r = read_label(real, before)) < 0) {
                host_warn("failed to read the SELinux label of %s: %s", dir, strerror(-r));
                return 0;
        }
        if (same_type(before, LABEL))
                return 0;
        if ((r = managed_note(ctx, "selinux", dir, before, e)) < 0)
                return r;
        if ((r = relabel(real, before, LABEL)) < 0) {
                host_warn("failed to set the SELinux container label on %s: %s", dir, strerror(-r));
                return 0;
        }
        printf("[host] labeled %s as " LABEL " (was %s). To keep the label after a relabeling, run: semanage "
               "fcontext -a -t container_file_t '%s(/.*)?'\n",
               dir, before, dir);
        ctx->made++;
        return 0;
}

/* Earlier releases set the label with every runtime, and the operator may have added the policy rule. */
static void warn_needless_label(const char *root, const char *dir) {
        char real[PATH_MAX], label[LABEL_SIZE];

        if (root_path(real, root, dir) == 0 && read_label(real, label) == 0 && same_type(label, LABEL))
                host_warn("%s has the SELinux type container_file_t, which the static pods do not need. To "
                          "remove "
                          "it, run: semanage fcontext -d '%s(/.*)?'; restorecon -RF %s",
                          dir, dir, dir);
}

/* Until a policy is loaded, every process has the context "kernel", and SELinux does nothing. */
static bool has_policy(const char *root) {
        return root_has(root, SELINUX_FS "/enforce") &&
               !root_grep(root, "/proc/self/attr/current", "^kernel$");
}

/* Permissive mode gets the labels too, because the operator can switch to enforcing at any time. */
int host_selinux(struct phase_ctx *ctx, struct error *e) {
        const struct config *c = ctx->config;
        const struct {
                const char *path;
                mode_t mode; /* the mode that later phases would use */
        } dirs[] = {
                { KUBE_DIR, 0755 },
                { c->cert_dir ? c->cert_dir : KUBE_PKI_DIR, 0755 },
                { c->etcd_data_dir ? c->etcd_data_dir : KUBE_ETCD_DIR, 0700 },
        };
        int r = 0;

        if (c->dry_run || !has_policy(ctx->root))
                return 0;
        if (ctx->worker || !static_pods_are_confined(ctx)) {
                if (!ctx->worker)
                        printf("[host] the container runtime does not confine the static pods with SELinux, "
                               "so no labels are changed\n");
                for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                        if (managed_noted(ctx->root, "selinux", dirs[i].path))
                                warn_needless_label(ctx->root, dirs[i].path);
                return 0;
        }
        if (!policy_knows(ctx->root, LABEL)) {
                host_warn("the SELinux policy has no container types. Install container-selinux, or the "
                          "static pods will not start");
                return 0;
        }
        for (size_t i = 0; i < ARRAY_SIZE(dirs) && r == 0; i++)
                r = label_dir(ctx, dirs[i].path, dirs[i].mode, e);
        return r;
}

int host_selinux_undo(void *userdata, const char *key, const char *before, struct error *why) {
        int r = relabel(key, LABEL, before);

        (void)userdata;
        if (r == 0 || r == -ENOENT)
                return 0;
        error_set(why, EXIT_FAILED, "failed to restore the SELinux label of %s to %s: %s", key, before,
                  strerror(-r));
        return -EIO;
}
