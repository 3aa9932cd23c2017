/* The check that the directory of `snapshotCopies` is there, before the next copy fails. A network share can
 * hang, so the check follows the path only while it stays on local file systems. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include <errno.h>
#include <mntent.h>
#include <sys/stat.h>

enum mount_kind { MOUNT_NONE, MOUNT_LOCAL, MOUNT_MAY_HANG };

static bool is_local_type(const char *type) {
        static const char *const types[] = {
                "btrfs", "ext2", "ext3", "ext4", "overlay", "tmpfs", "xfs", "zfs"
        };

        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (!strcmp(type, types[i]))
                        return true;
        return false;
}

static enum mount_kind mount_at(const char *path) {
        FILE *table = setmntent("/proc/self/mounts", "re");
        enum mount_kind kind = MOUNT_NONE;
        char line[2 * PATH_MAX];
        struct mntent m;

        if (!table)
                return MOUNT_MAY_HANG;
        while (getmntent_r(table, &m, line, sizeof line))
                if (!strcmp(m.mnt_dir, path))
                        kind = is_local_type(m.mnt_type) ? MOUNT_LOCAL : MOUNT_MAY_HANG;
        endmntent(table);
        return kind;
}

enum place { PLACE_MISSING, PLACE_LOCAL, PLACE_UNKNOWN };

static enum place find_place(const char *dir) {
        char path[PATH_MAX];
        struct stat st;

        for (size_t n = 0; dir[n];) {
                n += 1 + strcspn(dir + n + 1, "/");
                snprintf(path, sizeof path, "%.*s", (int)n, dir);
                if (mount_at(path) == MOUNT_MAY_HANG)
                        return PLACE_UNKNOWN;
                if (lstat(path, &st) < 0)
                        return errno == ENOENT ? PLACE_MISSING : PLACE_UNKNOWN;
                if (S_ISLNK(st.st_mode))
                        return PLACE_UNKNOWN;
        }
        return PLACE_LOCAL;
}

void recheck_share(const struct phase_ctx *ctx, struct node_findings *out) {
        const char *copies = ctx->config->snapshot_copies;
        struct snapshot_outcome last;
        char dir[PATH_MAX];
        enum place place;

        if (!copies || ctx->config->etcd_external.endpoints.n || root_path(dir, ctx->root, copies) < 0)
                return;
        snapshot_outcome_load(ctx->root, copies, &last);
        if (*last.copy_error || last.copying_s) /* recheck_snapshot_copy() reports these */
                return;
        place = find_place(dir);
        if (place == PLACE_LOCAL && *last.mount && mount_at(last.mount) == MOUNT_NONE)
                place = PLACE_MISSING;
        if (place == PLACE_MISSING)
                node_findings_add(
                        out,
                        "the share with %.300s is missing, so no snapshot is copied off this master. "
                        "Mount it, and run `triarch snapshot save --daily`. If you no longer need "
                        "copies, remove snapshotCopies with `triarch config apply`",
                        copies);
}
