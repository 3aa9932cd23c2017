/* The copy of the data and keys that would otherwise be lost for good. It is a directory beside the
 * snapshots, which has each file below its former path. Hard links are used where possible, so that a full
 * disk can keep them too. */
#include "agent/base/common/destroy.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/setup/init/provided.h"
#include "agent/setup/reset/steps.h"
#include <fcntl.h>
#include <fts.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>

/* A lost master stays listed in an external etcd, so the list alone does not show this. */
static bool cluster_continues(const struct reset *r, bool leaves) {
        return (leaves || r->journal.left) && !r->last_master && !r->journal.others_silent;
}

bool reset_others_have_keys(const struct reset *r, bool leaves) {
        return cluster_continues(r, leaves) || root_has(r->root, TRIARCH_RETIRED_FILE);
}

/* Keys that init has generated are of no use without the cluster's data. */
static bool keys_outlive_data(const struct reset *r) {
        if (r->config && r->config->etcd_external.endpoints.n && root_has(r->root, TRIARCH_CONFIG_FILE))
                return true;
        return !r->join_began && !root_has(r->root, GENERATED_KEYS_FILE);
}

static bool has_keys(const struct reset *r) {
        return !r->keep_certs && (root_has_below(r->root, r->cert_dir, "ca.key") ||
                                  root_has_below(r->root, r->cert_dir, "sa.key"));
}

unsigned reset_last_copies(const struct reset *r, bool leaves) {
        if (r->worker || r->keep_kubernetes || r->self == SELF_CLONE || cluster_continues(r, leaves))
                return 0;
        if (reset_has_data(r))
                return DESTROY_ETCD_DATA | DESTROY_KEY;
        return has_keys(r) && keys_outlive_data(r) && !reset_others_have_keys(r, leaves) ? DESTROY_KEY : 0;
}

static int copy_content(const char *from, const char *to) {
        CLEANUP(file_part_done) struct file_part part = FILE_PART;
        CLEANUP(closep) int in = file_open(from);
        const int k = in < 0 ? in : file_begin(&part, to, 0600, 0);
        ssize_t n;

        if (k < 0)
                return k;
        do
                n = sendfile(part.fd, in, NULL, 1 << 30);
        while (n > 0);
        return n < 0 ? -errno : file_end(&part);
}

/* An existing file is from an interrupted run, and is complete. */
static int keep_file(const char *from, const char *to) {
        if (link(from, to) == 0 || errno == EEXIST)
                return 0;
        return access(to, F_OK) == 0 ? 0 : copy_content(from, to);
}

static int sync_dir(const char *path) {
        CLEANUP(closep) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        return dir < 0 || (fsync(dir) < 0 && errno != EINVAL) ? -errno : 0;
}

/* Skips links, whose targets reset does not delete, and the empty log file that etcd preallocates. */
static int keep_entry(const FTSENT *entry, const char *to) {
        switch (entry->fts_info) {
        case FTS_D:
                return file_mkdir_p(to, 0700);
        case FTS_DP:
                return sync_dir(to);
        case FTS_F:
                return text_has_suffix(entry->fts_name, ".tmp") ? 0 : keep_file(entry->fts_path, to);
        case FTS_DNR:
        case FTS_ERR:
        case FTS_NS:
                return -entry->fts_errno;
        default:
                return 0;
        }
}

DEFINE_CLEANUP(FTS *, fts_close)

static int keep_tree(struct reset *r, const char *copy, const char *dir) {
        CLEANUP(fts_closep) FTS *walk = NULL;
        char from[PATH_MAX], to[PATH_MAX];
        int k = root_path(from, r->root, dir);

        if (k < 0 || !*dir || !reset_can_enter(r, dir))
                return k;
        if (!(walk = fts_open((char *[]){ from, NULL }, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL)))
                return -errno;
        for (const FTSENT *entry; (entry = fts_read(walk));)
                if ((k = root_path(to, copy, entry->fts_path + strlen(r->root))) < 0 ||
                    (k = keep_entry(entry, to)) < 0)
                        return k;
        return -errno;
}

static int keep_trees(struct reset *r, const char *copy, bool with_data) {
        char snap[PATH_MAX], wal[PATH_MAX];
        const char *const dirs[] = { r->cert_dir, TRIARCH_CONFIG_DIR, snap, wal, r->wal_dir };
        const size_t n = with_data ? ARRAY_SIZE(dirs) : 2;
        int k;

        if ((k = root_path(snap, r->etcd_dir, "/member/snap")) < 0 ||
            (k = root_path(wal, r->etcd_dir, "/member/wal")) < 0 ||
            (k = root_mkdir(r->root, TRIARCH_SNAPSHOT_DIR, 0700)) < 0 || (k = file_mkdir_p(copy, 0700)) < 0)
                return k;
        for (size_t i = 0; i < n && k == 0; i++)
                k = keep_tree(r, copy, dirs[i]);
        return k;
}

/* The name has the cluster's ID where a snapshot's has it. */
static void name_copy(struct reset *r) {
        struct reset_journal *j = &r->journal;
        char when[32];

        strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){ time(NULL) }, &(struct tm){ 0 }));
        snprintf(j->copy, sizeof j->copy, "reset-%s-%s", *j->cluster ? j->cluster : "00000000", when);
        reset_journal_store(r);
}

int reset_keep_last_copies(struct reset *r, struct error *e) {
        const struct destroy_decision d = destroy_decide((struct destroy_facts){
                .at_risk = reset_last_copies(r, false),
                .keepable = DESTROY_ETCD_DATA | DESTROY_KEY,
                .discard = r->discard,
        });
        const bool has_snapshot = *r->journal.snapshot;
        char copy[PATH_MAX];
        int k;

        /* A CA of unknown origin may serve other purposes too, so it also stays as a plain file. */
        if (!d.keep || (has_snapshot && root_has(r->root, GENERATED_KEYS_FILE)))
                return 0;
        if (!*r->journal.copy)
                name_copy(r);
        k = root_path_below(copy, r->root, TRIARCH_SNAPSHOT_DIR, r->journal.copy);
        if (k == 0)
                k = keep_trees(r, copy, (d.keep & DESTROY_ETCD_DATA) && !has_snapshot);
        if (k < 0)
                return error_file(
                        e, k, copy,
                        "failed to keep a copy of the cluster's data and keys: %s. They were not "
                        "deleted. Fix that and run this command again, or add --discard-all to keep "
                        "nothing",
                        strerror(-k));
        return 0;
}
