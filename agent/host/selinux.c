#include "agent/base/paths.h"
#include "agent/host/managed.h"
#include "agent/host/parts.h"
#include "agent/util/file.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

/* SELinux labels, set through the kernel interface and visible with ls -Z. No policy is loaded or
 * compiled. Only policy rules survive a relabeling, so the commands that add them are printed for the
 * operator. */
#define LABEL_ATTR "security.selinux"
#define LABEL      "system_u:object_r:container_file_t:s0"

/* Host directories that the static pods read or write. */
static const struct {
        const char *path;
        mode_t mode; /* the mode that later phases would use */
} dirs[] = { { KUBE_DIR, 0755 }, { KUBE_ETCD_DIR, 0700 } };

static bool enforcing(void) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        return file_read("/sys/fs/selinux/enforce", 16, &text, &size) == 0 && *text == '1';
}

/* Returns true if the loaded policy defines the type. The kernel rejects the write if it does not. */
static bool policy_knows(const char *label) {
        CLEANUP(closep) int fd = open("/sys/fs/selinux/context", O_RDWR | O_CLOEXEC);

        return fd >= 0 && write(fd, label, strlen(label) + 1) > 0;
}

static const char *etcd_or(const struct config *c, const char *dir) {
        return !strcmp(dir, KUBE_ETCD_DIR) && c->etcd_data_dir ? c->etcd_data_dir : dir;
}

static int label_dir(struct phase_ctx *ctx, const char *dir, mode_t mode, struct error *e) {
        char before[256] = "";
        ssize_t n;
        int r;

        if ((r = file_mkdir_p(dir, mode)) < 0 ||
            (n = getxattr(dir, LABEL_ATTR, before, sizeof before - 1)) < 0) {
                host_warn("failed to read the SELinux label of %s: %s", dir, strerror(r < 0 ? -r : errno));
                return 0;
        }
        before[n] = '\0';
        if (!strcmp(before, LABEL))
                return 0;
        if ((r = managed_note(ctx, "selinux", dir, before, e)) < 0)
                return r;
        if (setxattr(dir, LABEL_ATTR, LABEL, sizeof LABEL, 0) < 0) {
                host_warn("failed to set the SELinux container label on %s: %s", dir, strerror(errno));
                return 0;
        }
        printf("[host] labeled %s as " LABEL " (was %s)\n", dir, before);
        ctx->made++;
        return 0;
}

int host_selinux(struct phase_ctx *ctx, struct error *e) {
        int r = 0;

        if (*ctx->root || ctx->config->dry_run || access("/sys/fs/selinux/enforce", F_OK) < 0)
                return 0;
        if (!enforcing()) {
                printf("[host] SELinux is permissive, so no labels are needed\n");
                return 0;
        }
        if (!policy_knows(LABEL)) {
                host_warn(
                        "SELinux is enforcing, but its policy has no container types. Install "
                        "container-selinux, or the static pods will not be able to read their certificates");
                return 0;
        }
        for (size_t i = 0; i < ARRAY_SIZE(dirs) && r == 0; i++)
                r = label_dir(ctx, etcd_or(ctx->config, dirs[i].path), dirs[i].mode, e);
        for (size_t i = 0; i < ARRAY_SIZE(dirs) && r == 0; i++)
                printf("[host] SELinux is enforcing. To keep the label after a relabeling, run: semanage "
                       "fcontext -a -t container_file_t '%s(/.*)?'\n",
                       etcd_or(ctx->config, dirs[i].path));
        return r;
}

int host_selinux_undo(void *userdata, const char *key, const char *before, struct error *why) {
        (void)userdata;
        if (setxattr(key, LABEL_ATTR, before, strlen(before) + 1, 0) == 0 || errno == ENOENT)
                return 0;
        error_set(why, EXIT_FAILED, "failed to restore the SELinux label of %s to %s: %s", key, before,
                  strerror(errno));
        return -EIO;
}
