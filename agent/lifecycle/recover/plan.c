/* The recovery plan: selects the data to restore, and checks that this machine can serve it. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/recover/encryption.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/recover/source_verdict.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/live_config.h"

void recover_done(struct recover *x) {
        config_free(x->config);
        source_free(x->source);
        source_free(x->donor);
        recover_files_forget(x);
        free(x->dropped);
        keyring_done(&x->ring);
}

/* ---- selecting the source ---- */

/* Tells whether the data belongs to this etcd cluster. Raft indexes are not comparable between clusters,
 * or across a recovery. If there is no local data, only the peer URL can be compared. */
static bool is_ours(const struct recover *x, const struct etcd_members *theirs) {
        for (const struct etcd_member *m = theirs->v; m < theirs->v + theirs->n; m++) {
                if (!x->own_members.n && !strcmp(m->peer_url, x->self.peer_url))
                        return true;
                for (size_t i = 0; i < x->own_members.n; i++)
                        if (x->own_members.v[i].id == m->id)
                                return true;
        }
        return false;
}

void recover_warn(struct recover *x, const char *fmt, ...) {
        va_list ap;

        if (x->warnings.n == SNAPSHOT_REMARKS)
                return;
        va_start(ap, fmt);
        vsnprintf(x->warnings.v[x->warnings.n++], sizeof *x->warnings.v, fmt, ap);
        va_end(ap);
}

/* Tells whether `s` can replace a corrupt source. etcd accepts no writes during a CORRUPT alarm, so
 * another member that has recorded the alarm has all writes. */
static bool replaces_corrupt(const struct source *s, const struct source *other) {
        return source_is_corrupt(other) && s->db.n_corrupt && s->member && !source_is_corrupt(s);
}

/* Tells whether `s` is preferable to the current source. A database contains only committed entries, so
 * the one with the highest index also has the highest term. */
static bool is_better(struct recover *x, const struct source *s) {
        bool better = replaces_corrupt(s, x->source);

        if (!better && !replaces_corrupt(x->source, s))
                return s->db.index > x->source->db.index;
        recover_warn(x, "%s is not used: etcd raised a CORRUPT alarm for that member",
                     better ? x->source->name : s->name);
        return better;
}

/* Rejects the data of a member that formed a cluster of its own. An API server fills even a new database
 * with keys, and its Raft index may have overtaken the real one. */
static int check_majority(const struct recover *x, const struct source *s, struct error *e) {
        struct vrrp_list list;

        minority_load_list(x->root, &list);
        if (!minority_by_count(s->db.members.n, list.n))
                return 0;
        return error_file(e, -ENODATA, s->name,
                          "the database lists only %zu of the %zu masters, so it may be a new, empty cluster "
                          "or an old copy",
                          s->db.members.n, list.n);
}

static int read_disk(struct recover *x, const char *dir, struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        struct error why;
        int r = source_from_member(NULL, dir, &s, e);

        if (r == -ENOENT)
                return error_at(e, dir, 0, 0,
                                "member/snap/db not found. --disk expects the " KUBE_ETCD_DIR
                                " directory of a lost master. For a backup file, use --from");
        if (r < 0)
                return r;
        if (!is_ours(x, &s->db.members))
                return error_at(e, dir, 0, 0,
                                "the data belongs to another cluster or predates a recovery. Remove this "
                                "directory from --disk");
        if (check_majority(x, s, &why) < 0) {
                recover_warn(x, "%s is not used: %s", dir, why.message);
                return 0;
        }
        if (!x->source || is_better(x, s)) {
                source_free(x->source);
                x->source = TAKE_PTR(s);
        }
        return 0;
}

/* Decides whether to continue without the local data. A --disk may be older, so it may replace only absent
 * or damaged data. With --from the operator has chosen the data, so a failing local disk does not block
 * the recovery. A lack of space, memory or permission always does. */
static int skip_own(struct recover *x, int r, const struct error *why, struct error *e) {
        bool unusable = r == -ENOENT || r == -EBADMSG || r == -ENODATA;

        if (!unusable && (!x->from || r == -ENOSPC || r == -ENOMEM || r == -EACCES)) {
                *e = *why;
                return r;
        }
        if (!x->from && !x->disks)
                return error_set(e, EXIT_PREFLIGHT,
                                 "this machine's etcd data is unusable (%s: %s). If another master still has "
                                 "its data, recover there. Otherwise specify a snapshot with --from FILE; "
                                 "`triarch snapshot list` shows the daily snapshots",
                                 why->file, why->message);
        if (!x->from || r != -ENOENT)
                recover_warn(x, "ignoring this machine's etcd data, which may have been newer (%s: %s)",
                             why->file, why->message);
        return 0;
}

/* Reads the local member's data. This is needed even with a snapshot, for the latest members and the
 * latest revision that clients may have seen. */
static int read_own(struct recover *x, struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        struct error why = { 0 };
        int r = source_from_member(is_offline_root(x->root) ? NULL : &x->client, x->data_dir, &s, &why);

        if (r < 0)
                return skip_own(x, r, &why, e);
        if (!s->db.n_keys)
                return skip_own(x,
                                error_file(&why, -ENODATA, x->data_dir, "the etcd database contains no keys"),
                                &why, e);
        x->own_revision = s->db.revision;
        if ((r = check_majority(x, s, &why)) < 0)
                return skip_own(x, r, &why, e);
        x->own_members = s->db.members;
        for (size_t i = 0; i < s->db.members.n && !s->member; i++) /* the WAL is in another directory */
                if (!strcmp(s->db.members.v[i].peer_url, x->self.peer_url))
                        s->member = s->db.members.v[i].id;
        if (!x->source)
                x->source = TAKE_PTR(s);
        return 0;
}

static int read_members(struct recover *x, struct error *e) {
        CLEANUP(freep) char *disks = strdup(x->disks ? x->disks : "");
        char *rest = disks;
        int r;

        if (!disks)
                return error_memory(e), -ENOMEM;
        /* First, because its member list shows whether a disk belongs to this cluster. */
        if ((r = read_own(x, e)) < 0)
                return r;
        for (const char *dir; (dir = strtok_r(rest, ",", &rest));)
                if ((r = read_disk(x, dir, e)) < 0)
                        return r;
        if (!x->source || !x->source->db.n_keys)
                return error_set(e, EXIT_PREFLIGHT,
                                 "the etcd data contains no keys of this cluster. Specify a snapshot or "
                                 "backup with --from "
                                 "FILE"),
                       -ENODATA;
        return 0;
}

/* ---- compatibility checks ---- */

static int check_cluster(const struct recover *x, struct error *e) {
        char crt[PATH_MAX], id[PKI_CLUSTER_ID_SIZE];
        int r;

        if (x->source->kind == SOURCE_BACKUP)
                return recover_check_origin(x, e);
        if (root_path_below(crt, x->root, x->config->cert_dir, "ca.crt") < 0 || access(crt, F_OK) < 0)
                return 0;
        if ((r = cluster_id_of(x->root, x->config, id, e)) < 0)
                return r;
        return recover_check_cluster_id(x->source, id, e);
}

/* Rejects data from a newer minor version, because an older API server cannot read all of it. */
static int check_version(const struct recover *x, const struct static_pod *api, struct error *e) {
        const char *theirs = x->source->verdict.about.kubernetes, *dot = strchr(theirs, '.');
        struct static_pod_image image;
        char minor[80];

        if (!dot || static_pod_image(api, &image) < 0 || *image.tag != 'v')
                return 0;
        snprintf(minor, sizeof minor, "%.*s.0", (int)(strchrnul(dot + 1, '.') - theirs), theirs);
        if (live_config_compare(image.tag, minor) >= 0)
                return 0;
        return error_at(e, x->from, 0, 0,
                        "the data is from Kubernetes %s, but this machine runs %s. Use a snapshot from "
                        "before the upgrade",
                        theirs, image.tag);
}

static int check_compatible(struct recover *x, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        int r;

        if (x->from && (r = check_cluster(x, e)) < 0)
                return r;
        if ((r = recover_certs_check(x, e)) < 0)
                return r;
        if (x->config->witness)
                return recover_ring_plan(x, NULL, e);
        if ((r = recover_pod(x, "kube-apiserver", &api, e)) < 0)
                return r;
        if (x->from && (r = check_version(x, &api, e)) < 0)
                return r;
        /* Before the keys are checked, because it adds those that the data needs from the snapshot. */
        if ((r = recover_ring_plan(x, &api, e)) < 0)
                return r;
        return x->source ? recover_keys_check(x, &api, e) : 0;
}

/* A snapshot has its verdict already. A backup has no keys. */
static int check_snapshot(struct recover *x, struct error *e) {
        struct decrypt_report report;
        int r = source_from_file(x->from, x->key, &x->source, e);

        if (r < 0 || x->source->kind != SOURCE_BACKUP)
                return r;
        if ((r = encryption_try(&x->source->db, NULL, NULL, &report)) < 0)
                return source_read_failed(x->source, r, e);
        if (report.n)
                recover_warn(x,
                             "the data is encrypted with the key %s. The master that restores this backup "
                             "needs that key",
                             report.v[0].key);
        return 0;
}

/* Reads the machine as it will be with the files that it has lost. */
static int read_machine(struct recover *x, struct error *e) {
        int r = recover_files_plan(x, e);

        return r < 0 ? r : recover_machine_read(x, e);
}

/* Chooses the data, and checks that this machine can serve it. */
static int choose_data(struct recover *x, struct error *e) {
        int r;

        if (x->files_only && x->source) {
                x->own_members = x->source->db.members;
                if (!x->source->member && !*x->wal_dir)
                        return error_set(
                                e, EXIT_PREFLIGHT,
                                "%s has etcd's database, but not its write-ahead log. If etcd had a "
                                "--wal-dir, put its manifest back first. Otherwise restore the database "
                                "with --from FILE --go-back",
                                x->data_dir);
        }
        if (!x->files_only && (r = read_members(x, e)) < 0) {
                if (x->restores_files) /* without certificates, the other masters were not asked yet */
                        recover_name_survivor(x, x->config, e);
                return r;
        }
        return check_compatible(x, e);
}

static int check_members(struct recover *x, struct error *e) {
        int r;

        if ((r = read_machine(x, e)) < 0 || (r = choose_data(x, e)) < 0)
                return r;
        if (!x->source)
                return error_set(e, EXIT_FAILED,
                                 "etcd changes its database faster than it can be copied. Try again");
        if (x->restores_files)
                recover_warn(x, "this master has lost files. `triarch recover` would restore them");
        return 0;
}

/* The verdict ignores certificates that a recovery can usually renew. */
static void warn_of_certificates(struct recover *x) {
        const struct source_file *f = source_file(x->source, TRIARCH_CONFIG_FILE);
        struct recover empty = { .root = "/dev/null", .source = x->source, .bare = true }; /* has no files */
        struct error why;

        if (!f || config_parse(f->text, f->size, f->path, NULL, &empty.config, &why) < 0)
                return;
        if (empty.config->cluster && recover_certs_check(&empty, &why) < 0)
                recover_warn(x, "on a new machine, %s", why.message);
        config_free(empty.config);
}

/* Only a lost key is an error, because a master may also check the snapshots of another cluster. */
static int check_on_master(struct recover *x, struct error *e) {
        struct error why;
        int r;

        if (!root_has(x->root, TRIARCH_CONFIG_FILE) || recover_machine_read(x, &why) < 0)
                return 0;
        if ((r = check_compatible(x, &why)) == -ENOKEY && x->source->kind == SOURCE_BACKUP) {
                *e = why;
                return r;
        }
        if (r < 0 || recover_data_check_space(x, &why) < 0)
                recover_warn(x, "this master would refuse to restore it: %s", why.message);
        return 0;
}

int recover_check(struct recover *x, struct error *e) {
        int r = x->from ? check_snapshot(x, e) : check_members(x, e);

        if (r < 0)
                return r;
        if (x->from && (r = check_on_master(x, e)) < 0)
                return r;
        warn_of_certificates(x);
        recover_name_members(x);
        return source_try(x->source, e);
}

/* ---- the plan ---- */

static int refuse_quorum(struct recover *x, struct error *e) {
        struct error other;
        int r = recover_refuse_quorum(x, e);

        if (r == 0 || !x->has_quorum)
                return r;
        /* The cluster has outlived that recovery, so `status` must not ask for its completion. */
        if (x->resume == RESUME_OUTDATED && recover_discard(x, &other) < 0)
                recover_log("warning: %s", other.message);
        /* The advice to add --go-back would only lead to this refusal. */
        if (x->from && check_cluster(x, &other) < 0)
                *e = other;
        return r;
}

static int plan_new(struct recover *x, struct error *e) {
        int r;

        if ((r = read_machine(x, e)) < 0 || (r = refuse_quorum(x, e)) < 0 || (r = choose_data(x, e)) < 0)
                return r;
        if (x->has_quorum && !x->go_back && (x->from || !(x->n_dropped || x->keys_change)))
                return error_set(e, EXIT_PREFLIGHT, "etcd has a quorum, so there is nothing to recover. %s",
                                 x->from ? "To restore a snapshot and discard all later writes, add --go-back"
                                         : "The API server has the keys for all objects");
        if (!x->files_only) {
                if ((r = recover_find_lost(x, e)) < 0 || (r = recover_data_check_space(x, e)) < 0)
                        return r;
                recover_name_members(x);
        }
        return x->bare ? recover_programs_check(x, e) : 0;
}

int recover_plan(struct recover *x, struct error *e) {
        int r;

        if ((r = retired_refuse(x->root, e)) < 0)
                return r;
        /* The snapshot comes first: the journal is compared with it, and a bare machine has no other
         * configuration. */
        if (x->from) {
                if ((r = source_from_file(x->from, x->key, &x->source, e)) < 0)
                        return r;
                if ((r = source_check_verdict(x->source, x->root, &x->warnings, e)) < 0)
                        return r;
        }
        if ((r = recover_resume_plan(x, e)) < 0)
                return r;
        if (x->resume != RESUME_CONTINUE)
                return plan_new(x, e);
        /* A resumed run skips the checks, because the new etcd may already have a quorum. */
        source_free(TAKE_PTR(x->source));
        return 0;
}
