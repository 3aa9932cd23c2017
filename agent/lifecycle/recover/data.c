/* Replacement of etcd's data. Both the new data and the renamed old data stay inside the data directory,
 * because it is often a mount point. */
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/recover/priv.h"
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/random.h>
#include <sys/stat.h>

#define FRESH "member.recovered"

enum { RAISE = 1000000000, RAISE_PER_S = 10000, MAX_AGE_S = 20 * 365 * 86400, WAL_MAX = 1 << 16 };

/* Returns a revision higher than any that a client can have seen, however old the data is. It is also
 * higher than the revisions of an earlier recovery from the same snapshot on a machine that has since been
 * lost too. */
static uint64_t raised_revision(const struct recover *x) {
        uint64_t known = x->source->db.revision > x->own_revision ? x->source->db.revision : x->own_revision;
        int64_t age_s = time(NULL) - x->source->time_s;

        return known + RAISE +
               RAISE_PER_S * (uint64_t)(age_s < 0           ? 0
                                        : age_s > MAX_AGE_S ? MAX_AGE_S
                                                            : age_s);
}

static int write_fresh(struct recover *x, const char *dir) {
        CLEANUP(freep) char *paused = facts_paused_text(x->config);
        struct database_fresh f = { .name = x->self.name,
                                    .peer_url = x->self.peer_url,
                                    .revision = raised_revision(x),
                                    .key = FACTS_PAUSED_KEY,
                                    .value = paused };
        uint64_t ids[2];
        int r = paused ? file_mkdir_p(x->data_dir, 0700) : -ENOMEM;

        if (r < 0)
                return r;
        if (getrandom(ids, sizeof ids, 0) != sizeof ids)
                return -EIO;
        f.cluster = ids[0] >> 2 | UINT64_C(1) << 62;
        f.member = ids[1] >> 2 | UINT64_C(1) << 62;
        x->journal.cluster = (int64_t)f.cluster;
        x->journal.revision = (int64_t)f.revision;
        return member_dir_write(dir, &x->source->db, &f);
}

int recover_data_make(struct recover *x, struct error *e) {
        char dir[PATH_MAX];
        int r = root_path_below(dir, "", x->data_dir, FRESH);

        assert(x->source);
        if (r == 0) {
                member_dir_remove(dir);
                if ((r = write_fresh(x, dir)) < 0)
                        member_dir_remove(dir);
        }
        if (r < 0)
                return error_errno(e, r, x->data_dir, "failed to write the recovered etcd data");
        recover_log("wrote the recovered etcd data: %zu keys, revision raised to %" PRId64
                    ", earlier revisions compacted",
                    x->source->db.n_keys, x->journal.revision);
        return 0;
}

/* Renames every file that etcd would read in a separate --wal-dir. */
static int keep_old_log(const char *wal_dir) {
        CLEANUP(closedirp) DIR *dir = opendir(wal_dir);
        int r;

        if (!dir)
                return -errno;
        for (const struct dirent *d; (d = readdir(dir));) {
                if (strcmp(strchrnul(d->d_name, '.'), ".wal") != 0)
                        continue;
                if ((r = data_dir_keep("recover", wal_dir, d->d_name)) < 0)
                        return r;
        }
        return 0;
}

/* Replaces the WAL in a separate --wal-dir. */
static int swap_log(const struct recover *x) {
        CLEANUP(freep) char *log = NULL;
        char path[PATH_MAX];
        struct stat owner;
        size_t size;
        int r;

        if ((r = root_path(path, x->data_dir, "/" FRESH "/wal/" MEMBER_DIR_WAL)) < 0 ||
            (r = file_read_stat(path, WAL_MAX, &log, &size, &owner)) < 0 ||
            (r = file_mkdir_p(x->wal_dir, 0700)) < 0)
                return r;
        if ((r = keep_old_log(x->wal_dir)) < 0)
                return r;
        if ((r = root_path(path, x->wal_dir, "/" MEMBER_DIR_WAL)) < 0)
                return r;
        if ((r = file_write(path, 0600, (gid_t)-1, log, size, FILE_EXCL)) < 0)
                return r;
        return lchown(path, owner.st_uid, owner.st_gid) < 0 ? -errno : 0;
}

static int swap(const struct recover *x, int dir) {
        bool separate_wal =
                *x->wal_dir &&
                !span_begins(span_of(x->wal_dir + strnlen(x->wal_dir, strlen(x->data_dir))), "/member/wal");
        int r;

        if (faccessat(dir, FRESH, F_OK, 0) < 0)
                return errno == ENOENT ? 0 : -errno; /* an earlier run has swapped the data */
        if (data_dir_in_use(x->data_dir))
                return -EBUSY;
        if (separate_wal) {
                if ((r = swap_log(x)) < 0)
                        return r;
        }
        if ((r = data_dir_keep("recover", x->data_dir, "member")) < 0)
                return r;
        /* After all other changes, because a repeated run takes the absence of FRESH as their completion. */
        if (renameat(dir, FRESH, dir, "member") < 0)
                return -errno;
        if (separate_wal)
                (void)unlinkat(dir, "member/wal/" MEMBER_DIR_WAL, 0);
        return 0;
}

int recover_data_swap(struct recover *x, struct error *e) {
        CLEANUP(closep) int dir = open(x->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        int r = dir < 0 ? -errno : swap(x, dir);

        if (r == 0 && fsync(dir) < 0)
                r = -errno;
        return r < 0 ? error_errno(e, r, x->data_dir,
                                   "failed to replace the old etcd data with the recovered data")
                     : 0;
}
