#include "agent/lifecycle/snapshot/daily.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/failover/health/identity.h"
#include "agent/lifecycle/snapshot/run.h"
#include "agent/lifecycle/snapshot/space.h"
#include "agent/lifecycle/snapshot/verdicts.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/hidden_manifest.h"
#include "templates/render.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { UPGRADE_COPY_US = 120000000 }; /* the next daily run has more time */
enum { HUNG_COPY_US = 10000000, EXTRA_WAIT_US = 60000000 };
enum {
        ETCD_WAL_BYTES = 128 << 20, /* etcd preallocates its log in files of 64 MB */
        FILES_BYTES = 64 << 20,     /* a generous estimate of a snapshot's other files */
};

const char *snapshot_skip_reason(const char *root, const struct config *c) {
        char hidden[PATH_MAX];

        if (!c->cluster)
                return "this machine runs only the agent";
        if (c->etcd_external.endpoints.n)
                return "etcd is external, so it must be backed up with its own tools";
        if (c->witness)
                return "this machine is a witness, and only masters take daily snapshots";
        return root_has(root, KUBE_ETCD_MANIFEST) || hidden_manifest_find(root, "etcd", hidden)
                       ? NULL
                       : "etcd does not run on this machine";
}

/* Creates and locks the directory. Only one snapshot is written at a time, because a second one would use
 * the space that was freed for the first. */
static int open_dir(const char *dir, uint64_t wait_us, struct error *e) {
        const struct waiting w = wait_begin(wait_us, 200);
        int fd, r = file_mkdir_p(dir, 0700);

        if (r < 0)
                return error_errno(e, r, dir, "failed to create the directory");
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        do {
                if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
                        return fd;
                r = -errno;
        } while (r == -EWOULDBLOCK && wait_more(&w));
        if (fd >= 0)
                close(fd);
        return r == -EWOULDBLOCK ? error_file(e, r, dir, "another snapshot is in progress")
                                 : error_errno(e, r, dir, "failed to open the directory");
}

struct local_disk {
        uint64_t size, available, database; /* bytes */
        struct snapshot_limits limits;
};

static int measure_disk(const char *root, const struct config *c, const char *dir, struct local_disk *ret,
                        struct error *e) {
        CLEANUP(freep) char *kubelet = root_read(root, tmpl_path("kubelet-config", NULL));
        struct stat own, database;
        uint64_t etcd_needs = 0;
        char path[PATH_MAX];
        struct statvfs fs;

        *ret = (struct local_disk){ 0 };
        if (statvfs(dir, &fs) < 0 || stat(dir, &own) < 0)
                return error_errno(e, -errno, dir, "failed to determine the free space for a snapshot");
        ret->size = (uint64_t)fs.f_blocks * fs.f_frsize;
        ret->available = (uint64_t)fs.f_bavail * fs.f_frsize;
        if (root_path_below(path, root, c->etcd_data_dir, "member/snap/db") == 0 &&
            stat(path, &database) == 0) {
                ret->database = (uint64_t)database.st_size;
                if (database.st_dev == own.st_dev) /* a defragmentation writes a second database */
                        etcd_needs = ret->database + ETCD_WAL_BYTES;
        }
        ret->limits =
                snapshot_limits(&(struct snapshot_disk){ ret->size, ret->available, etcd_needs }, kubelet);
        return 0;
}

static void ignore_warning(const char *path, const char *text) {
        (void)path;
        (void)text;
}

/* Takes a snapshot without storing it. It is often a tenth of the database's size, so an estimate would
 * refuse one that fits, or delete old ones for nothing. */
static int measure_snapshot(struct snapshot_run *x, struct error *e) {
        const struct snapshot_job job = {
                x->root, x->config, { .path = "-", .ret_size = &x->size }, ignore_warning
        };
        const int r = snapshot_save(&job, &x->day->verdict, e);

        x->size += x->size / 50; /* the data changes meanwhile */
        x->own.grade = x->copies.grade = x->day->verdict.grade;
        return r;
}

static int prune(const struct snapshot_run *x, const struct snapshot_store *s, int64_t excess,
                 uint64_t allowance, struct error *e) {
        if (x->date_in_doubt && s->grade == SNAPSHOT_GOOD)
                return 0;
        return snapshot_store_prune(s, x->time_s, excess, allowance, e);
}

/* On a crowded disk, the snapshots shrink to a hundredth of the file system. */
static int prune_own(const struct snapshot_run *x, const struct local_disk *disk, struct error *e) {
        uint64_t allowance = disk->size / 100;
        struct stat saved;
        int64_t room = 0;

        if (stat(x->day->file, &saved) == 0)
                allowance -= MIN(allowance, (uint64_t)saved.st_size);
        (void)snapshot_out_room(x->own.dir, disk->limits.comfortable, &room);
        return prune(x, &x->own, -room, allowance, e);
}

/* Writes the local file, and records its verdict. The caller holds the directory's lock. */
static int save_file(struct snapshot_run *x, struct error *e) {
        char path[PATH_MAX];
        const struct snapshot_job job = {
                x->root, x->config, { .path = path, .reserve = x->own.reserve }, x->warn
        };
        int r = snapshot_store_name(&x->own, x->time_s, path);

        if (r < 0)
                return error_errno(e, r, x->own.dir, "failed to take a snapshot");
        if ((r = snapshot_save_marked(&job, &x->day->verdict, e)) < 0)
                return r;
        x->own.grade = x->copies.grade = x->day->verdict.grade;
        snapshot_store_mark(path, x->own.grade);
        snprintf(x->day->file, sizeof x->day->file, "%s", path);
        snapshot_verdicts_add(x->root, path, &x->day->verdict);
        return 0;
}

/* Returns without the directory's lock, because the copy that follows may hang. */
static int save(struct snapshot_run *x, struct error *e) {
        struct snapshot_store *s = &x->own;
        CLEANUP(closep) int lock = open_dir(s->dir, 0, e);
        struct local_disk disk;
        int r;

        if (lock < 0)
                return lock;
        snapshot_store_sweep(s);
        if ((r = measure_disk(x->root, x->config, s->dir, &disk, e)) < 0)
                return r;
        s->reserve = disk.limits.reserve;
        if (disk.available < s->reserve + disk.database + FILES_BYTES) {
                if ((r = measure_snapshot(x, e)) < 0 ||
                    (r = snapshot_store_make_room(s, x->time_s, x->size, e)) < 0)
                        return r;
        }
        if ((r = save_file(x, e)) < 0)
                return r;
        return prune_own(x, &disk, e);
}

static int copy_and_prune(struct snapshot_run *x, struct error *e) {
        const int r = snapshot_copy(x, e);
        int pruned = 0;

        if (*x->day->copy)
                pruned = prune(x, &x->copies, 0, 0, e);
        return pruned < 0 ? pruned : r;
}

static int save_and_copy(struct snapshot_run *x, struct error *e) {
        int r = save(x, e);
        const bool disk_failed = r == -ENOSPC || r == -EDQUOT || r == -EROFS;
        struct error second = { 0 };

        if (!*x->day->file && !disk_failed)
                return r;
        snapshot_outcome_load(x->root, x->config->snapshot_copies, &x->outcome);
        snapshot_outcome_note(x->outcome.disk_error, *x->day->file ? NULL : e);
        snapshot_outcome_store(x->root, &x->outcome);
        if (!x->config->snapshot_copies)
                return r;
        if (x->own.series == SNAPSHOT_SHUTDOWN && x->outcome.copying_s) /* the power may not last */
                snapshot_copy_within(x, HUNG_COPY_US);
        else if (r == 0)
                r = copy_and_prune(x, e);
        else if (copy_and_prune(x, &second) < 0)
                x->warn(x->copies.dir, second.message);
        return r;
}

/* Fills in the stores and the time. The prefix of the file names is, for example, "host1-7f3a90c2". */
static int begin_run(struct snapshot_run *x, enum snapshot_series series, const char *version,
                     struct error *e) {
        const struct config *c = x->config;
        char id[PKI_CLUSTER_ID_SIZE];
        const int r = cluster_id_of(x->root, c, id, e);

        if (r < 0)
                return r;
        if (root_path(x->own_dir, x->root, TRIARCH_SNAPSHOT_DIR) < 0 ||
            root_path(x->copies_dir, x->root, c->snapshot_copies ? c->snapshot_copies : "") < 0)
                return error_set(e, EXIT_INPUT, "the path of the snapshot directory is too long");
        snprintf(x->prefix, sizeof x->prefix, "%.253s-%.8s", c->node_name, id);
        x->own = (struct snapshot_store){
                .dir = x->own_dir, .prefix = x->prefix, .series = series, .version = version
        };
        x->copies = x->own;
        x->copies.dir = x->copies_dir;
        x->copies.sealed = true;
        x->time_s = time(NULL);
        return 0;
}

bool snapshot_exists(const char *root, const struct config *c) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct snapshot_run x = { .root = root, .config = c };
        struct error unused;

        return begin_run(&x, SNAPSHOT_DAILY, NULL, &unused) == 0 &&
               snapshot_store_list(&x.own, &l, &unused) == 0 && snapshot_list_newest(&l, SNAPSHOT_GOOD);
}

/* A week of snapshots of an empty cluster would replace all those that can restore the real one. */
static int check_identity(const char *root, struct error *e) {
        struct identity id;

        if (!identity_read(root, &id) || !identity_is_fault(id.state))
                return 0;
        return error_set(e, EXIT_FAILED,
                         "no snapshot of this master's etcd was taken: %s. See `triarch status`", id.reason);
}

static void check_date(struct snapshot_run *x) {
        char text[sizeof(struct clock_text) + 64];
        struct clock_check clock;

        clock_check_master(x->root, x->config, &clock);
        x->date_in_doubt = clock_doubts_date(&clock);
        if (!x->date_in_doubt)
                return;
        snprintf(text, sizeof text, "old snapshots are kept, because %s",
                 clock_finding_text(&clock.finding).v);
        x->warn(TRIARCH_SNAPSHOT_DIR, text);
}

static int fail_verdict(const struct snapshot_day *day, struct error *e) {
        return error_file(e, -ENODATA, day->file, "the snapshot is %s: %s. No good snapshot was deleted",
                          snapshot_grade_name(day->verdict.grade), snapshot_verdict_reason(&day->verdict));
}

static int add_to_series(struct snapshot_run *x, enum snapshot_series series, const char **ret_why,
                         struct error *e) {
        int r;

        *x->day = (struct snapshot_day){ 0 };
        if ((*ret_why = snapshot_skip_reason(x->root, x->config)))
                return 0;
        check_date(x);
        if ((r = check_identity(x->root, e)) < 0 || (r = begin_run(x, series, NULL, e)) < 0 ||
            (r = save_and_copy(x, e)) < 0)
                return r;
        return x->day->verdict.grade == SNAPSHOT_GOOD ? 1 : fail_verdict(x->day, e);
}

int snapshot_daily(const char *root, const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                   const char **ret_why, struct error *e) {
        struct snapshot_run x = { .root = root, .config = c, .warn = warn, .day = ret };

        return add_to_series(&x, SNAPSHOT_DAILY, ret_why, e);
}

int snapshot_for_shutdown(const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                          const char **ret_why, struct error *e) {
        struct snapshot_run x = { .root = "", .config = c, .warn = warn, .day = ret };

        return add_to_series(&x, SNAPSHOT_SHUTDOWN, ret_why, e);
}

/* ---- the snapshots of other operations ---- */

/* Deletes only failed snapshots, of which an operation that retries would save ever more. */
static int save_extra(struct snapshot_run *x, struct error *e) {
        CLEANUP(closep) int lock = open_dir(x->own.dir, EXTRA_WAIT_US, e);
        struct local_disk disk;
        int r;

        if (lock < 0)
                return lock;
        if ((r = measure_disk(x->root, x->config, x->own.dir, &disk, e)) < 0)
                return r;
        x->own.reserve = disk.limits.reserve;
        x->time_s = time(NULL);
        if ((r = save_file(x, e)) < 0)
                return r;
        return x->own.grade == SNAPSHOT_GOOD ? 0 : prune(x, &x->own, 0, 0, e);
}

static int add_extra(struct snapshot_run *x, enum snapshot_series series, const char *version,
                     struct error *e) {
        const struct snapshot_verdict *v = &x->day->verdict;
        char text[sizeof v->missing.v[0] + 32];
        int r;

        if ((r = begin_run(x, series, version, e)) < 0 || (r = save_extra(x, e)) < 0)
                return r;
        if (v->grade == SNAPSHOT_GOOD)
                return 0;
        snprintf(text, sizeof text, "is %s: %s", snapshot_grade_name(v->grade), snapshot_verdict_reason(v));
        x->warn(x->day->file, text);
        return 0;
}

/* A rollback has this master's files, so it needs only current data that the keys decrypt. */
static int add_for_rollback(struct snapshot_run *x, enum snapshot_series series, const char *version,
                            struct error *e) {
        const struct snapshot_verdict *v = &x->day->verdict;
        const int r = add_extra(x, series, version, e);

        if (r < 0)
                return r;
        if (v->doubts.n || !v->database_complete || decrypt_report_failure(&v->keys))
                return fail_verdict(x->day, e);
        if (series == SNAPSHOT_UPGRADE && x->config->snapshot_copies)
                snapshot_copy_within(x, UPGRADE_COPY_US);
        return 0;
}

int snapshot_daily_extra(const char *root, const struct config *c, snapshot_warn_fn warn,
                         struct snapshot_day *ret, struct error *e) {
        struct snapshot_run x = { .root = root, .config = c, .warn = warn, .day = ret };

        return add_extra(&x, SNAPSHOT_EXTRA, NULL, e);
}

int snapshot_for_rollout(const char *root, const struct config *c, const struct record *rec,
                         snapshot_warn_fn warn, struct snapshot_day *ret, struct error *e) {
        struct snapshot_run x = { .root = root, .config = c, .warn = warn, .day = ret };
        const json_t *target = json_array_get(rec->route, json_array_size(rec->route) - 1);
        CLEANUP(config_freep) struct config *from = NULL;
        CLEANUP(config_freep) struct config *to = NULL;
        int r;

        if (rec->kind != RECORD_UPGRADE || rec->stage != RECORD_SNAPSHOT)
                return add_for_rollback(&x, SNAPSHOT_EXTRA, NULL, e);
        if ((r = generation_config(rec->current_gen, c, &from, e)) < 0 ||
            (r = generation_config(target, c, &to, e)) < 0)
                return r;
        /* For example, a bundle with another runc. It must not displace the snapshot of the old version. */
        if (!strcmp(from->kubernetes_version, to->kubernetes_version))
                return add_for_rollback(&x, SNAPSHOT_EXTRA, NULL, e);
        return add_for_rollback(&x, SNAPSHOT_UPGRADE, from->kubernetes_version, e);
}
