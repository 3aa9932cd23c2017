/* The check that the directory of `snapshotCopies` exists on a master that has made no copy yet. A network
 * share can hang, so the check follows the path only while it stays on local file systems. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include <errno.h>
#include <mntent.h>
#include <sys/stat.h>

static bool is_local_type(const char *type) {
        static const char *const types[] = {
                "btrfs", "ext2", "ext3", "ext4", "overlay", "tmpfs", "xfs", "zfs"
        };

        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (!strcmp(type, types[i]))
                        return true;
        return false;
}

/* Tells whether the path is the mount point of a file system that may hang. */
static bool may_hang(const char *path) {
        FILE *table = setmntent("/proc/self/mounts", "re");
        char line[2 * PATH_MAX];
        bool found = false;
        struct mntent m;

        if (!table)
                return true;
        while (getmntent_r(table, &m, line, sizeof line))
                if (!strcmp(m.mnt_dir, path))
                        found = !is_local_type(m.mnt_type);
        endmntent(table);
        return found;
}

static bool is_surely_missing(const char *dir) {
        char path[PATH_MAX];
        struct stat st;

        for (size_t n = 0; dir[n];) {
                n += 1 + strcspn(dir + n + 1, "/");
                snprintf(path, sizeof path, "%.*s", (int)n, dir);
                if (may_hang(path))
                        return false;
                if (lstat(path, &st) < 0)
                        return errno == ENOENT;
                if (S_ISLNK(st.st_mode))
                        return false;
        }
        return false;
}

void recheck_share(const struct phase_ctx *ctx, struct node_findings *out) {
        const char *copies = ctx->config->snapshot_copies;
        struct snapshot_outcome last;
        char dir[PATH_MAX];

        if (!copies || ctx->config->etcd_external.endpoints.n || root_path(dir, ctx->root, copies) < 0)
                return;
        snapshot_outcome_load(ctx->root, copies, &last);
        if (*last.copy_error || last.copying_s || last.mount_is_listed) /* see recheck_snapshot_copy() */
                return;
        if (is_surely_missing(dir))
                node_findings_add(
                        out,
                        "the share with %.300s is missing, so no snapshot is copied off this master. "
                        "Mount it, and run `triarch snapshot save --daily`. If you no longer need "
                        "copies, remove snapshotCopies with `triarch config apply`",
                        copies);
}
