#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/snapshot/store.h"
#include <ftw.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

/* nftw() passes no user data to its callback. */
static _Thread_local uint64_t bytes;

static int add_size(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)path;
        (void)type;
        (void)at;
        bytes += (uint64_t)st->st_blocks * 512;
        return 0;
}

static void describe(const char *root, const char *real, struct snapshot_orphan *ret) {
        struct stat st;

        snprintf(ret->path, sizeof ret->path, "%s", real + strlen(root));
        ret->time_s = stat(real, &st) == 0 ? st.st_mtime : 0;
        bytes = 0;
        nftw(real, add_size, 16, FTW_PHYS);
        ret->size = bytes;
}

size_t snapshot_orphan(const char *root, struct snapshot_orphan *ret, size_t room) {
        char pattern[PATH_MAX];
        glob_t g = { 0 };
        size_t n = 0;

        if (root_path(pattern, root, KUBE_DIR "/tmp/kubeadm-backup-etcd-*") == 0 &&
            glob(pattern, 0, NULL, &g) == 0)
                n = g.gl_pathc;
        for (size_t i = 0; i < n && i < room; i++)
                describe(root, g.gl_pathv[i], &ret[i]);
        globfree(&g);
        return n;
}
