/* The pods' volumes during reset. The kubelet leaves them mounted when it stops. */
#include "agent/base/common/rootpath.h"
#include "agent/setup/reset/steps.h"
#include <glob.h>
#include <mntent.h>
#include <sys/mount.h>

static const char *const secret_kinds[] = { "kubernetes.io~secret", "kubernetes.io~projected", NULL };

/* A file system in memory also covers the subPath mounts of a Secret, and the CSI drivers for secrets. */
static bool may_hold_secret(const struct mntent *m, const char *pods) {
        const size_t n = strlen(pods);

        if (strncmp(m->mnt_dir, pods, n) != 0 || m->mnt_dir[n] != '/')
                return false;
        for (const char *const *kind = secret_kinds; *kind; kind++)
                if (strstr(m->mnt_dir + n, *kind))
                        return true;
        return !strcmp(m->mnt_type, "tmpfs") || !strcmp(m->mnt_type, "ramfs");
}

DEFINE_CLEANUP(FILE *, endmntent)

/* Returns whether it has unmounted anything. The table may skip entries while it changes. */
static bool unmount_some(const char *pods) {
        CLEANUP(endmntentp) FILE *table = setmntent("/proc/self/mounts", "re");
        char line[4 * PATH_MAX];
        bool any = false;
        struct mntent m;

        while (table && getmntent_r(table, &m, line, sizeof line))
                if (may_hold_secret(&m, pods) && umount2(m.mnt_dir, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
                        any = true;
        return any;
}

int reset_secret_volumes(struct reset *r, struct error *e) {
        enum { MAX_PASSES = 100 };
        char pods[PATH_MAX], real[PATH_MAX];
        glob_t g = { 0 };
        int k;

        if ((k = root_path(pods, reset_kubelet_dir(r->config), "/pods")) < 0)
                return error_errno(e, k, reset_kubelet_dir(r->config), "failed to remove");
        if (reset_keeps(r, pods))
                return 0;
        if (!is_offline_root(r->root) && realpath(pods, real))
                for (unsigned pass = 0; pass < MAX_PASSES && unmount_some(real); pass++)
                        ;
        /* This also warns of a volume that is still mounted. */
        if (root_path_below(real, r->root, pods, "*/volumes") == 0 && glob(real, GLOB_NOSORT, NULL, &g) == 0)
                for (size_t i = 0; i < g.gl_pathc && k == 0; i++)
                        k = reset_dir_clear(r, g.gl_pathv[i] + strlen(r->root), secret_kinds, NULL, e);
        globfree(&g);
        return k;
}
