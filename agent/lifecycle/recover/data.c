/* Replacement of etcd's data. Both the new data and the renamed old data stay inside the data directory,
 * because it is often a mount point. */
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/repair/rules.h"
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define FRESH "member.recovered"

enum { RAISE = 1000000000, RAISE_PER_S = 10000, MAX_AGE_S = 20 * 365 * 86400, WAL_MAX = 1 << 16 };

/* ---- space ---- */

enum { MIB = 1 << 20, ELEMENT_BYTES = 16, LOG_BYTES = 128 * MIB /* two preallocated WAL files */ };

/* A fifth is for the unused ends of pages. */
static int add_size(void *userdata, const struct database_key *key) {
        *(uint64_t *)userdata += (ELEMENT_BYTES + key->revision.size + key->record.size) * 6 / 5;
        return 0;
}

struct space {
        dev_t device;
        uint64_t free;
};

/* A bare machine lacks the directory, so its nearest parent counts. */
static int space_at(const char *dir, struct space *ret, struct error *e) {
        char path[PATH_MAX], *slash;
        struct statvfs fs;
        struct stat st;

        snprintf(path, sizeof path, "%s", dir);
        while (access(path, F_OK) < 0 && (slash = strrchr(path, '/')) && strcmp(path, "/") != 0)
                slash[slash == path] = '\0';
        if (stat(path, &st) < 0 || statvfs(path, &fs) < 0)
                return error_errno(e, -errno, dir, "failed to read the free space");
        *ret = (struct space){ st.st_dev, (uint64_t)fs.f_bavail * fs.f_frsize };
        return 0;
}

static int refuse_space(const char *dir, uint64_t free, uint64_t needed, struct error *e) {
        return error_set(e, EXIT_PREFLIGHT,
                         "%s has %" PRIu64 " MiB of free space, but the recovered etcd needs %" PRIu64
                         " MiB there, or it would soon reject writes. Free some space, for example by moving "
                         "the directories member.before-* of earlier recoveries to another disk",
                         dir, free / MIB, (needed + MIB - 1) / MIB);
}

/* Returns the space that a file on that device gives back when it is deleted. */
static uint64_t size_on(const struct stat *st, dev_t device) {
        return st->st_dev == device ? (uint64_t)st->st_blocks * 512 : 0;
}

int recover_data_check_space(const struct recover *x, struct error *e) {
        uint64_t database = 0, spare = REPAIR_SPARE_BYTES;
        struct space data = { 0 }, log = { 0 };
        char path[PATH_MAX];
        struct stat st;
        int r;

        if ((r = database_each(&x->source->db, add_size, &database)) < 0)
                return source_read_failed(x->source, r, e);
        if ((r = space_at(x->data_dir, &data, e)) < 0)
                return r;
        if (*x->wal_dir && (r = space_at(x->wal_dir, &log, e)) < 0)
                return r;
        if (*x->wal_dir && log.device != data.device) {
                if (log.free < LOG_BYTES)
                        return refuse_space(x->wal_dir, log.free, LOG_BYTES, e);
                spare -= LOG_BYTES;
        }
        if (root_path_below(path, "", x->data_dir, FRESH "/snap/db") == 0 && stat(path, &st) == 0)
                data.free += size_on(&st, data.device);
        /* The scratch file is deleted before etcd starts. */
        const uint64_t scratch = fstat(x->source->fd, &st) == 0 ? size_on(&st, data.device) : 0;
        const uint64_t needed = database + (spare > scratch ? spare - scratch : 0);

        return data.free < needed ? refuse_space(x->data_dir, data.free + scratch, needed + scratch, e) : 0;
}

/* ---- the new data ---- */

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

uint64_t recover_data_planned_for(const struct recover_journal *j) {
        if (j->own_revision > 0)
                return (uint64_t)j->own_revision;
        return j->revision > RAISE ? (uint64_t)j->revision - RAISE : 0;
}

bool recover_data_is_swapped(const struct recover *x) {
        return !root_has_below("", x->data_dir, FRESH);
}

void recover_data_discard(const struct recover *x) {
        char dir[PATH_MAX];

        if (root_path_below(dir, "", x->data_dir, FRESH) == 0)
                member_dir_remove(dir);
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
        x->journal.own_revision = (int64_t)x->own_revision;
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
