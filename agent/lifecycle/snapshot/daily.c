#include "agent/lifecycle/snapshot/daily.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/state_file.h"
#include "agent/base/util/text.h"
#include "agent/failover/health/identity.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/lifecycle/snapshot/space.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/hidden_manifest.h"
#include "templates/render.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { PREFIX = 280 };
enum {
        ETCD_WAL_BYTES = 128 << 20, /* etcd preallocates its log in files of 64 MB */
        FILES_BYTES = 64 << 20,     /* a generous estimate of a snapshot's other files */
};

/* Returns the reason why this machine takes no daily snapshot, or NULL if it takes one. */
static const char *skip_reason(const char *root, const struct config *c) {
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
static int open_dir(const char *dir, struct error *e) {
        int fd, r = file_mkdir_p(dir, 0700);

        if (r < 0)
                return error_errno(e, r, dir, "failed to create the directory");
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
                return fd;
        r = -errno;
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

/* One run of a series. */
struct run {
        const char *root;
        const struct config *config;
        snapshot_warn_fn warn;
        struct snapshot_store own, copies;
        uint64_t size; /* of the snapshot; 0: not measured */
        struct snapshot_day *day;
        struct snapshot_outcome outcome;
};

static void ignore_warning(const char *path, const char *text) {
        (void)path;
        (void)text;
}

/* Takes a snapshot without storing it. It is often a tenth of the database's size, so an estimate would
 * refuse one that fits, or delete old ones for nothing. */
static int measure_snapshot(struct run *x, struct error *e) {
        const struct snapshot_job job = {
                x->root, x->config, { .path = "-", .ret_size = &x->size }, ignore_warning
        };
        const int r = snapshot_save(&job, &x->day->verdict, e);

        x->size += x->size / 50; /* the data changes meanwhile */
        return r;
}

/* Deletes old snapshots, except during a CORRUPT alarm: a week of corrupt snapshots must not replace the
 * last good one. */
static int prune(const struct snapshot_store *s, const struct snapshot_day *day, const char *saved,
                 struct error *e) {
        if (day->verdict.corrupt_alarm)
                return 0;
        return snapshot_store_prune(s, s->kept, strrchr(saved, '/') + 1, e);
}

/* Shortens the series on a crowded disk, down to a hundredth of the file system. */
static void keep_fewer(struct snapshot_store *s, const struct local_disk *disk) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct error unused;
        int64_t room;

        if (snapshot_out_room(s->dir, disk->limits.comfortable, &room) == 0 &&
            snapshot_store_list(s, &l, &unused) == 0)
                s->kept = MIN(s->kept, snapshot_list_affordable(&l, -room, disk->size / 100));
}

static int save(struct run *x, struct error *e) {
        struct snapshot_store *s = &x->own;
        char path[PATH_MAX];
        struct snapshot_job job = { x->root, x->config, { .path = path }, x->warn };
        struct local_disk disk;
        int r = snapshot_store_name(s, time(NULL), path);

        if (r < 0)
                return error_errno(e, r, s->dir, "failed to take a snapshot");
        snapshot_store_sweep(s);
        if ((r = measure_disk(x->root, x->config, s->dir, &disk, e)) < 0)
                return r;
        job.to.reserve = s->reserve = disk.limits.reserve;
        if (disk.available < s->reserve + disk.database + FILES_BYTES) {
                if ((r = measure_snapshot(x, e)) < 0 || (r = snapshot_store_make_room(s, x->size, e)) < 0)
                        return r;
        }
        if ((r = snapshot_save(&job, &x->day->verdict, e)) < 0)
                return r;
        snprintf(x->day->file, sizeof x->day->file, "%s", path);
        keep_fewer(s, &disk);
        return prune(s, x->day, path, e);
}

/* ---- the encrypted copy ---- */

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
static int check_share(struct run *x, char ret_mount[PATH_MAX], struct error *e) {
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

/* Writes the encrypted copy: from the local file, or directly from etcd if there is none. */
static int copy(struct run *x, struct error *e) {
        const struct snapshot_store *s = &x->copies;
        char path[PATH_MAX], mount[PATH_MAX] = "";
        uint8_t key[PKI_X25519_SIZE];
        struct snapshot_job job = { x->root, x->config, { .path = path, .seal_to = key }, x->warn };
        struct snapshot_day *day = x->day;
        struct stat st;
        const bool has_file = stat(day->file, &st) == 0;
        int r;

        if (pki_seal_key_parse(x->config->snapshot_seal_to, true, key) < 0)
                return error_set(e, EXIT_INPUT, "snapshotCopies.sealTo is not a valid public key");
        if ((r = check_share(x, mount, e)) < 0)
                return r;
        if ((r = snapshot_store_name(s, has_file ? day->verdict.about.time_s : time(NULL), path)) < 0)
                return error_errno(e, r, s->dir, "failed to copy the snapshot");
        snapshot_store_sweep(s);
        if ((r = snapshot_store_make_room(s, has_file ? (uint64_t)st.st_size : x->size, e)) < 0)
                return r;
        job.to.reserve = s->reserve;
        if (has_file)
                r = copy_bytes(day->file, &job.to, e);
        else
                r = snapshot_save(&job, &day->verdict, e);
        if (r < 0)
                return r;
        snprintf(day->copy, sizeof day->copy, "%s", path);
        memcpy(x->outcome.mount, mount, sizeof mount);
        return prune(s, day, path, e);
}

/* ---- a series ---- */

static void note_error(char out[SNAPSHOT_OUTCOME_TEXT], bool failed, const struct error *e) {
        snprintf(out, SNAPSHOT_OUTCOME_TEXT, "%.*s", SNAPSHOT_OUTCOME_TEXT - 1, failed ? e->message : "");
        clean_blank(out);
}

/* Records the start too, because a share can hang until systemd kills this process. */
static int copy_and_record(struct run *x, struct error *e) {
        int r;

        if (!x->outcome.copying_s)
                x->outcome.copying_s = time(NULL);
        snapshot_outcome_store(x->root, &x->outcome);
        r = copy(x, e);
        x->outcome.copying_s = 0;
        note_error(x->outcome.copy_error, !*x->day->copy, e);
        return r;
}

static int save_and_copy(struct run *x, struct error *e) {
        CLEANUP(closep) int lock = open_dir(x->own.dir, e);
        int r = lock < 0 ? lock : save(x, e);
        const bool disk_failed = r == -ENOSPC || r == -EDQUOT || r == -EROFS;
        struct error second = { 0 };

        if (!*x->day->file && !disk_failed)
                return r;
        snapshot_outcome_load(x->root, x->config->snapshot_copies, &x->outcome);
        note_error(x->outcome.disk_error, !*x->day->file, e);
        if (x->config->snapshot_copies) {
                if (r == 0)
                        r = copy_and_record(x, e);
                else if (copy_and_record(x, &second) < 0)
                        x->warn(x->copies.dir, second.message);
        }
        snapshot_outcome_store(x->root, &x->outcome);
        return r;
}

/* Formats the prefix of the file names, e.g. "host1-7f3a90c2". */
static int make_prefix(const char *root, const struct config *c, char out[PREFIX], struct error *e) {
        char id[PKI_CLUSTER_ID_SIZE];
        int r = cluster_id_of(root, c, id, e);

        if (r < 0)
                return r;
        snprintf(out, PREFIX, "%.253s-%.8s", c->node_name, id);
        return 0;
}

/* A week of snapshots of an empty cluster would replace all those that can restore the real one. */
static int check_identity(const char *root, struct error *e) {
        struct identity id;

        if (!identity_read(root, &id) || !identity_is_fault(id.state))
                return 0;
        return error_set(e, EXIT_FAILED,
                         "no snapshot of this master's etcd was taken: %s. See `triarch status`", id.reason);
}

/* Adds a snapshot to the series whose prefix ends with `suffix`. */
static int add_to_series(const char *root, const struct config *c, const char *suffix, size_t kept,
                         snapshot_warn_fn warn, struct snapshot_day *ret, const char **ret_why,
                         struct error *e) {
        char dir[PATH_MAX], copies[PATH_MAX], prefix[PREFIX];
        struct run x = { .root = root,
                         .config = c,
                         .warn = warn,
                         .own = { .dir = dir, .prefix = prefix, .kept = kept },
                         .copies = { .dir = copies, .prefix = prefix, .sealed = true, .kept = kept },
                         .day = ret };
        int r;

        *ret = (struct snapshot_day){ 0 };
        if ((*ret_why = skip_reason(root, c)))
                return 0;
        if (root_path(dir, root, TRIARCH_SNAPSHOT_DIR) < 0 ||
            root_path(copies, root, c->snapshot_copies ? c->snapshot_copies : "") < 0)
                return error_set(e, EXIT_INPUT, "the path of the snapshot directory is too long");
        if ((r = check_identity(root, e)) < 0 || (r = make_prefix(root, c, prefix, e)) < 0)
                return r;
        text_append(prefix, sizeof prefix, "%s", suffix);
        if ((r = save_and_copy(&x, e)) < 0)
                return r;
        return 1;
}

int snapshot_daily(const char *root, const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                   const char **ret_why, struct error *e) {
        return add_to_series(root, c, "", SNAPSHOT_KEPT, warn, ret, ret_why, e);
}

int snapshot_for_shutdown(const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                          const char **ret_why, struct error *e) {
        return add_to_series("", c, "-shutdown", SNAPSHOT_KEPT_SHUTDOWN, warn, ret, ret_why, e);
}

int snapshot_daily_extra(const char *root, const struct config *c, snapshot_warn_fn warn,
                         struct snapshot_day *ret, struct error *e) {
        char dir[PATH_MAX], prefix[PREFIX];
        const struct snapshot_store own = { .dir = dir, .prefix = prefix };
        struct snapshot_job job = { root, c, { .path = ret->file }, warn };
        struct local_disk disk;
        CLEANUP(closep) int lock = -1;
        int r = make_prefix(root, c, prefix, e);

        if (r < 0)
                return r;
        if ((r = root_path(dir, root, TRIARCH_SNAPSHOT_DIR)) < 0 ||
            (r = snapshot_store_name(&own, time(NULL), ret->file)) < 0)
                return error_errno(e, r, TRIARCH_SNAPSHOT_DIR, "failed to take a snapshot");
        if ((lock = open_dir(dir, e)) < 0)
                return lock;
        if ((r = measure_disk(root, c, dir, &disk, e)) < 0)
                return r;
        job.to.reserve = disk.limits.reserve;
        return snapshot_save(&job, &ret->verdict, e);
}
