/* The encrypted copies in the directory of `snapshotCopies`. */
#include "agent/base/common/child.h"
#include "agent/base/common/state_file.h"
#include "agent/lifecycle/snapshot/run.h"
#include "agent/lifecycle/snapshot/space.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/select.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

static int copy_bytes(const char *from, const struct snapshot_to *to, struct error *e) {
        CLEANUP(snapshot_out_done) struct snapshot_out out = { 0 };
        CLEANUP(closep) int fd = open(from, O_RDONLY | O_CLOEXEC);
        char block[1 << 16];
        ssize_t n;
        int r;

        if (fd < 0)
                return error_errno(e, -errno, from, "failed to read");
        if ((r = snapshot_out_open(&out, to, e)) < 0)
                return r;
        while ((n = read(fd, block, sizeof block)) > 0)
                if (snapshot_out_write(&out, block, (size_t)n) < 0)
                        return snapshot_out_error(&out, e);
        if (n < 0)
                return error_errno(e, -errno, from, "failed to read");
        return snapshot_out_end(&out, e);
}

/* Writes the mount point of an existing directory, or "" for the root. */
static void find_mount(const char *dir, char ret[PATH_MAX]) {
        struct stat own, above;
        char *slash;

        if (!realpath(dir, ret) || stat(ret, &own) < 0) {
                *ret = '\0';
                return;
        }
        while ((slash = strrchr(ret, '/'))) {
                *slash = '\0';
                if (stat(*ret ? ret : "/", &above) < 0 || above.st_dev != own.st_dev) {
                        *slash = '/';
                        return;
                }
        }
}

/* A network share that is not mounted leaves no directory, or one on the local disk. */
static int check_share(struct snapshot_run *x, char ret_mount[PATH_MAX], struct error *e) {
        const char *dir = x->copies.dir, *before = x->outcome.mount;
        struct statvfs fs;

        if (statvfs(dir, &fs) < 0)
                return error_file(e, -ENOENT, dir,
                                  "failed to copy the snapshot: %s. Check that the network share is mounted",
                                  errno == ENOENT ? "the directory does not exist" : strerror(errno));
        x->copies.reserve = (uint64_t)fs.f_blocks / 100 * SNAPSHOT_FREE_PERCENT * fs.f_frsize;
        find_mount(dir, ret_mount);
        if (strlen(ret_mount) < strlen(before) && !strncmp(ret_mount, before, strlen(ret_mount)))
                return error_file(e, -ENOENT, dir,
                                  "failed to copy the snapshot: %s is no longer mounted. Mount it, or "
                                  "delete " UPKEEP_DIR "/" SNAPSHOT_OUTCOME_FILE " to use the local disk",
                                  before);
        return 0;
}

/* Other users may fill the share, so the operator must learn that the history shrinks. */
static int make_room(struct snapshot_run *x, uint64_t size, struct error *e) {
        const int r = snapshot_store_make_room(&x->copies, x->time_s, size, e);

        if (r <= 0)
                return r;
        if (x->outcome.displaced == 0)
                x->warn(x->copies.dir, SNAPSHOT_SHARE_FULL);
        x->outcome.displaced += r;
        return 0;
}

static int copy_if_missing(struct snapshot_run *x, const struct snapshot_entry *one, const uint8_t *key,
                           struct error *e) {
        char from[PATH_MAX], path[PATH_MAX];
        const struct snapshot_to to = { .path = path, .seal_to = key, .reserve = x->copies.reserve };
        int r;

        /* The copy keeps the name, which an older release may have chosen. */
        if (snprintf(from, sizeof from, "%s/%s", x->own.dir, one->name) >= PATH_MAX ||
            snprintf(path, sizeof path, "%s/%s" SNAPSHOT_SEALED_SUFFIX, x->copies.dir, one->name) >= PATH_MAX)
                return error_errno(e, -ENAMETOOLONG, x->copies.dir, "failed to copy the snapshot");
        if (access(path, F_OK) == 0)
                return 0;
        if ((r = make_room(x, one->size, e)) < 0)
                return r;
        return copy_bytes(from, &to, e);
}

/* The share may have been down, or not yet configured, during the upgrade. */
static int copy_upgrade_snapshots(struct snapshot_run *x, const uint8_t *key, struct error *e) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct snapshot_store own = x->own;
        int r;

        own.grade = SNAPSHOT_GOOD; /* a failed snapshot pins all others */
        r = snapshot_store_rank(&own, x->time_s, &l, e);
        for (size_t i = 0; i < l.n && r >= 0; i++)
                if (l.v[i].series == SNAPSHOT_UPGRADE && l.v[i].worth == SNAPSHOT_PINNED)
                        r = copy_if_missing(x, &l.v[i], key, e);
        return r;
}

static int copy_new_snapshot(struct snapshot_run *x, const uint8_t *key, struct error *e) {
        const struct snapshot_store *s = &x->copies;
        char path[PATH_MAX];
        const struct snapshot_job job = {
                x->root, x->config, { .path = path, .seal_to = key, .reserve = s->reserve }, x->warn
        };
        struct snapshot_day *day = x->day;
        struct stat st;
        const bool has_file = stat(day->file, &st) == 0;
        int r;

        if ((r = snapshot_store_name(s, x->time_s, path)) < 0)
                return error_errno(e, r, s->dir, "failed to copy the snapshot");
        snapshot_store_sweep(s);
        if ((r = make_room(x, has_file ? (uint64_t)st.st_size : x->size, e)) < 0)
                return r;
        if (!has_file && (r = snapshot_save_marked(&job, &day->verdict, e)) < 0)
                return r;
        x->copies.grade = day->verdict.grade;
        snapshot_store_mark(path, day->verdict.grade);
        if (has_file && (r = copy_bytes(day->file, &job.to, e)) < 0)
                return r;
        snprintf(day->copy, sizeof day->copy, "%s", path);
        return 0;
}

static int copy(struct snapshot_run *x, struct error *e) {
        uint8_t key[PKI_X25519_SIZE];
        char mount[PATH_MAX] = "";
        int r;

        if (pki_seal_key_parse(x->config->snapshot_seal_to, true, key) < 0)
                return error_set(e, EXIT_INPUT, "snapshotCopies.sealTo is not a valid public key");
        if ((r = check_share(x, mount, e)) < 0 || (r = copy_new_snapshot(x, key, e)) < 0)
                return r;
        memcpy(x->outcome.mount, mount, sizeof mount);
        x->outcome.mount_is_listed = *mount && snapshot_outcome_is_mounted(mount);
        if (x->own.series != SNAPSHOT_DAILY)
                return 0;
        return copy_upgrade_snapshots(x, key, e);
}

/* Records the start too, because a share can hang until systemd kills this process. */
int snapshot_copy(struct snapshot_run *x, struct error *e) {
        struct snapshot_outcome now;
        int r;

        x->outcome.displaced = 0;
        if (!x->outcome.copying_s)
                x->outcome.copying_s = time(NULL);
        snapshot_outcome_store(x->root, &x->outcome);
        r = copy(x, e);
        snapshot_outcome_load(x->root, NULL, &now); /* another snapshot may have been saved meanwhile */
        memcpy(x->outcome.disk_error, now.disk_error, sizeof now.disk_error);
        x->outcome.copying_s = 0;
        snapshot_outcome_note(x->outcome.copy_error, r < 0 ? e : NULL);
        snapshot_outcome_store(x->root, &x->outcome);
        return r;
}

static bool copy_in_child(const void *userdata) {
        struct snapshot_run x = *(const struct snapshot_run *)userdata;
        struct error e = { 0 };

        /* A child that cannot be killed must not hold its parent's locks. */
        for (int fd = STDERR_FILENO + 1; fd < FD_SETSIZE; fd++)
                close(fd);
        return snapshot_copy(&x, &e) >= 0;
}

void snapshot_copy_within(struct snapshot_run *x, uint64_t limit_us) {
        struct snapshot_outcome *o = &x->outcome;

        snapshot_outcome_load(x->root, x->config->snapshot_copies, o);
        *o->copy_error = '\0';
        if (child_run(copy_in_child, x, limit_us) == CHILD_SUCCEEDED) {
                (void)snapshot_store_name(&x->copies, x->time_s, x->day->copy);
                snapshot_store_mark(x->day->copy, x->copies.grade);
                return;
        }
        snapshot_outcome_load(x->root, x->config->snapshot_copies, o);
        if (!*o->copy_error) {
                snprintf(o->copy_error, sizeof o->copy_error, SNAPSHOT_COPY_UNFINISHED);
                snapshot_outcome_store(x->root, o);
        }
        x->warn(x->copies.dir, o->copy_error);
}
