#include "agent/lifecycle/snapshot/daily.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/failover/health/identity.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/hidden_manifest.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

enum { PREFIX = 280 };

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

/* Returns the size of etcd's database file, which is an upper estimate of the compressed snapshot's size. */
static uint64_t size_of_database(const char *root, const struct config *c) {
        char path[PATH_MAX];
        struct stat st;

        return root_path_below(path, root, c->etcd_data_dir, "member/snap/db") == 0 && stat(path, &st) == 0
                       ? (uint64_t)st.st_size
                       : 0;
}

/* Deletes old snapshots, except during a CORRUPT alarm: a week of corrupt snapshots must not replace the
 * last good one. */
static int prune(const struct snapshot_store *s, const struct snapshot_day *day, const char *saved,
                 struct error *e) {
        if (day->verdict.corrupt_alarm)
                return 0;
        return snapshot_store_prune(s, s->kept, strrchr(saved, '/') + 1, e);
}

static int save(const char *root, const struct config *c, const struct snapshot_store *s,
                snapshot_warn_fn warn, struct snapshot_day *ret, struct error *e) {
        char path[PATH_MAX];
        const struct snapshot_job job = { .root = root,
                                          .config = c,
                                          .to = { .path = path, .free_percent = s->free_percent },
                                          .warn = warn };
        int r = snapshot_store_name(s, time(NULL), path);

        if (r < 0)
                return error_errno(e, r, s->dir, "failed to take a snapshot");
        snapshot_store_sweep(s);
        if ((r = snapshot_store_make_room(s, size_of_database(root, c), e)) < 0 ||
            (r = snapshot_save(&job, &ret->verdict, e)) < 0)
                return r;
        snprintf(ret->file, sizeof ret->file, "%s", path);
        return prune(s, ret, path, e);
}

/* ---- the encrypted copy ---- */

static int copy_bytes(const char *from, struct snapshot_out *out, struct error *e) {
        CLEANUP(closep) int fd = open(from, O_RDONLY | O_CLOEXEC);
        char block[1 << 16];
        ssize_t n;

        if (fd < 0)
                return error_errno(e, -errno, from, "failed to read");
        while ((n = read(fd, block, sizeof block)) > 0)
                if (snapshot_out_write(out, block, (size_t)n) < 0)
                        return snapshot_out_error(out, e);
        if (n < 0)
                return error_errno(e, -errno, from, "failed to read");
        return snapshot_out_end(out, e);
}

/* Writes the encrypted copy. Does not create a missing directory, because it probably is a network share
 * that is not mounted. */
static int copy(const struct config *c, const struct snapshot_store *s, struct snapshot_day *ret,
                struct error *e) {
        CLEANUP(snapshot_out_done) struct snapshot_out out = { 0 };
        uint8_t key[PKI_X25519_SIZE];
        struct snapshot_to to = { .seal_to = key, .free_percent = s->free_percent };
        char path[PATH_MAX];
        struct stat st;
        int r = 0;

        if (pki_seal_key_parse(c->snapshot_seal_to, true, key) < 0)
                return error_set(e, EXIT_INPUT, "snapshotCopies.sealTo is not a valid public key");
        if (stat(s->dir, &st) < 0 || !S_ISDIR(st.st_mode))
                return error_file(e, -ENOENT, s->dir,
                                  "failed to copy the snapshot: the directory does not exist. Check that the "
                                  "network share is mounted");
        if (stat(ret->file, &st) < 0 || (r = snapshot_store_name(s, ret->verdict.about.time_s, path)) < 0)
                return error_errno(e, r < 0 ? r : -errno, ret->file, "failed to copy the snapshot");
        snapshot_store_sweep(s);
        to.path = path;
        if ((r = snapshot_store_make_room(s, (uint64_t)st.st_size, e)) < 0 ||
            (r = snapshot_out_open(&out, &to, e)) < 0 || (r = copy_bytes(ret->file, &out, e)) < 0)
                return r;
        snprintf(ret->copy, sizeof ret->copy, "%s", path);
        return prune(s, ret, path, e);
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
        const struct snapshot_store own = { dir, prefix, false, SNAPSHOT_FREE, kept };
        const struct snapshot_store other = { copies, prefix, true, SNAPSHOT_FREE_COPY, kept };
        CLEANUP(closep) int lock = -1;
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
        if ((lock = open_dir(dir, e)) < 0)
                return lock;
        if ((r = save(root, c, &own, warn, ret, e)) < 0)
                return r;
        if (c->snapshot_copies) {
                if ((r = copy(c, &other, ret, e)) < 0)
                        return r;
        }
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
        const struct snapshot_job job = {
                root, c, { .path = ret->file, .free_percent = SNAPSHOT_FREE }, warn
        };
        CLEANUP(closep) int lock = -1;
        int r = make_prefix(root, c, prefix, e);

        if (r < 0)
                return r;
        if ((r = root_path(dir, root, TRIARCH_SNAPSHOT_DIR)) < 0 ||
            (r = snapshot_store_name(&own, time(NULL), ret->file)) < 0)
                return error_errno(e, r, TRIARCH_SNAPSHOT_DIR, "failed to take a snapshot");
        if ((lock = open_dir(dir, e)) < 0)
                return lock;
        return snapshot_save(&job, &ret->verdict, e);
}
