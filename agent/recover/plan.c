/* Which data the cluster goes on with, and whether this machine can serve it. */
#include "agent/members/gone.h"
#include "agent/members/retired.h"
#include "agent/recover/encryption.h"
#include "agent/recover/priv.h"
#include "agent/render/live_config.h"
#include "agent/snapshot/files.h"

void recover_done(struct recover *x) {
        config_free(x->config);
        source_free(x->source);
}

/* ---- the source ---- */

/* An index says nothing beside that of another cluster, or of the same one before a recovery. Without data of
 * our own, only the address is left to tell. */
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

static void PRINTF_LIKE(2, 3) warn(struct recover *x, const char *fmt, ...) {
        va_list ap;

        if (x->warnings.n == SNAPSHOT_REMARKS)
                return;
        va_start(ap, fmt);
        vsnprintf(x->warnings.v[x->warnings.n++], sizeof *x->warnings.v, fmt, ap);
        va_end(ap);
}

/* etcd accepts no writes during a CORRUPT alarm. So another member that has recorded the alarm has all
 * writes. */
static bool replaces_corrupt(const struct source *s, const struct source *other) {
        return source_is_corrupt(other) && s->db.n_corrupt && s->member && !source_is_corrupt(s);
}

/* A database has committed entries only. So the highest index has the highest term, too. */
static bool is_better(struct recover *x, const struct source *s) {
        bool better = replaces_corrupt(s, x->source);

        if (!better && !replaces_corrupt(x->source, s))
                return s->db.index > x->source->db.index;
        warn(x, "%s is not used: etcd raised a CORRUPT alarm for that member",
             better ? x->source->name : s->name);
        return better;
}

static int read_disk(struct recover *x, const char *dir, struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        int r = source_from_member(NULL, dir, &s, e);

        if (r == -ENOENT)
                return error_at(e, dir, 0, 0,
                                "has no member/snap/db. --disk takes what was " KUBE_ETCD_DIR
                                " on a lost master. For a backup file, use --from");
        if (r < 0)
                return r;
        if (!is_ours(x, &s->db.members))
                return error_at(e, dir, 0, 0,
                                "is of another cluster, or from before a recovery. Leave it out");
        if (!x->source || is_better(x, s)) {
                source_free(x->source);
                x->source = TAKE_PTR(s);
        }
        return 0;
}

/* Only absent or damaged data may give way to a disk, which could be older. With --from the operator has
 * chosen the data, so a failing local disk is no obstacle. A lack of space, memory or permission always is.
 */
static int skip_own(struct recover *x, int r, const struct error *why, struct error *e) {
        bool unusable = r == -ENOENT || r == -EBADMSG || r == -ENODATA;

        if (!unusable && (!x->from || r == -ENOSPC || r == -ENOMEM || r == -EACCES)) {
                *e = *why;
                return r;
        }
        if (!x->from && !x->disks)
                return error_set(e, EXIT_PREFLIGHT,
                                 "the data of this machine's etcd is of no use (%s: %s). Give a snapshot by "
                                 "--from FILE; "
                                 "`triarch snapshot list` shows the daily ones",
                                 why->file, why->message);
        if (!x->from || r != -ENOENT)
                warn(x, "this machine's etcd data is ignored, and may have been newer (%s: %s)", why->file,
                     why->message);
        return 0;
}

/* Also beside a snapshot: it knows the last members, and the last revision that clients may have seen. */
static int read_own(struct recover *x, struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        struct error why = { 0 };
        int r = source_from_member(*x->root ? NULL : &x->client, x->data_dir, &s, &why);

        if (r < 0)
                return skip_own(x, r, &why, e);
        if (!s->db.n_keys)
                return skip_own(x, error_file(&why, -ENODATA, x->data_dir, "has no keys"), &why, e);
        x->own_revision = s->db.revision;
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
        int r = disks ? read_own(x, e) : error_memory(e);
        char *rest = disks;

        for (const char *dir; r == 0 && (dir = strtok_r(rest, ",", &rest));)
                r = read_disk(x, dir, e);
        if (r == 0 && (!x->source || !x->source->db.n_keys))
                return error_set(e, EXIT_PREFLIGHT,
                                 "there are no keys in that data. Give other data by --from FILE"),
                       -ENODATA;
        return r;
}

/* ---- does it fit ---- */

static int check_cluster(const struct recover *x, struct error *e) {
        char crt[PATH_MAX], id[PKI_CLUSTER_ID_SIZE];
        struct pki_error pe;

        if (x->source->kind == SOURCE_BACKUP)
                return recover_check_origin(x, e);
        if (!x->from || root_path_below(crt, x->root, x->config->cert_dir, "ca.crt") < 0 ||
            access(crt, F_OK) < 0)
                return 0;
        if (pki_cluster_id(crt, id, &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        if (strcmp(id, x->source->verdict.about.cluster) != 0)
                return error_at(
                        e, x->from, 0, 0,
                        "is of the cluster %s, and this machine of %s. Use a snapshot of this cluster",
                        x->source->verdict.about.cluster, id);
        return 0;
}

/* An API server cannot read all that a later minor version has stored. */
static int check_version(const struct recover *x, const struct static_pod *api, struct error *e) {
        const char *theirs = x->source->verdict.about.kubernetes, *dot = strchr(theirs, '.');
        struct static_pod_image image;
        char minor[80];

        if (!dot || static_pod_image(api, &image) < 0 || *image.tag != 'v')
                return 0;
        snprintf(minor, sizeof minor, "%.*s.0", (int)(strchrnul(dot + 1, '.') - theirs), theirs);
        if (live_config_compare(image.tag, minor) >= 0)
                return 0;
        return error_at(
                e, x->from, 0, 0,
                "is of Kubernetes %s, and this machine has %s. Use a snapshot from before the upgrade",
                theirs, image.tag);
}

static const char *keys_in(const struct source *s) {
        const struct source_file *f = source_file(s, s->verdict.about.encryption);

        return f ? f->text : NULL;
}

static int check_keys(const struct recover *x, const struct static_pod *api, struct error *e) {
        const char *flag = static_pod_flag(api, "encryption-provider-config"), *had = keys_in(x->source);
        CLEANUP(secret_freep) char *have = NULL;
        char path[PATH_MAX] = "its --encryption-provider-config", missing[ENCRYPTION_TEXT];
        int r;

        if (flag && snapshot_files_on_host(api, flag, path)) {
                if ((r = recover_check_readable(x, path, e)) < 0)
                        return r;
                have = recover_file(x, path);
        }
        if ((r = encryption_find_missing(&x->source->db, have, had, missing)) <= 0)
                return r < 0 ? source_read_failed(x->source, r, e) : 0;
        return error_set(e, EXIT_PREFLIGHT,
                         "the data is encrypted with the key %s, which this machine's API server has not. "
                         "Add it to %s%s%s",
                         missing, path,
                         had ? ". The snapshot is a tar, and has its keys in " SNAPSHOT_FILES : "",
                         had ? x->source->verdict.about.encryption : "");
}

static int check_fit(const struct recover *x, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        int r = check_cluster(x, e);

        if (r < 0 || x->config->witness || (r = recover_pod(x, "kube-apiserver", &api, e)) < 0 ||
            (r = check_version(x, &api, e)) < 0)
                return r;
        return check_keys(x, &api, e);
}

static int check_snapshot(struct recover *x, struct error *e) {
        char key[ENCRYPTION_TEXT];
        struct snapshot_remarks *missing;
        int r = source_from_file(x->from, x->key, &x->source, e);

        if (r < 0)
                return r;
        missing = &x->source->verdict.missing;
        if (missing->n || (r = encryption_find_missing(&x->source->db, keys_in(x->source), NULL, key)) == 0)
                return 0;
        if (r < 0)
                return source_read_failed(x->source, r, e);
        if (x->source->kind == SOURCE_BACKUP)
                warn(x,
                     "the data is encrypted with the key %s. The master that recovers from it needs that key",
                     key);
        else
                snprintf(missing->v[missing->n++], sizeof *missing->v,
                         "the data is encrypted with the key %s, which is not in it", key);
        return 0;
}

int recover_check(struct recover *x, struct error *e) {
        int r;

        if (x->from)
                r = check_snapshot(x, e);
        else if ((r = recover_machine_read(x, e)) == 0 && (r = read_members(x, e)) == 0)
                r = check_fit(x, e);
        return r < 0 ? r : source_try(x->source, e);
}

/* ---- a run that was killed ---- */

/* Leaves journal.next empty where this run begins anew. What has given nobody up does not count: the cluster
 * may have worked on since. */
static int read_journal(struct recover *x, struct error *e) {
        struct recover_journal *j = &x->journal;
        struct gone gone;
        int r;

        if ((r = recover_journal_load(x->root, j, e)) < 0 || (r = gone_load(x->root, &gone, e)) < 0)
                return r;
        if (*j->next && (uint64_t)j->gone_before != gone.since) {
                if (!x->source || !strcmp(x->source->verdict.sha256, j->from))
                        return 0;
                if (!x->go_back)
                        return error_set(
                                e, EXIT_PREFLIGHT,
                                "a recovery from other data is under way. `triarch recover` completes it. "
                                "To begin anew with this snapshot, add --go-back");
        }
        *j = (struct recover_journal){ 0 };
        return 0;
}

int recover_plan(struct recover *x, struct error *e) {
        int r;

        if ((r = retired_refuse(x->root, e)) < 0)
                return r;
        if ((x->from && (r = source_from_file(x->from, x->key, &x->source, e)) < 0) ||
            (r = read_journal(x, e)) < 0 || (r = recover_machine_read(x, e)) < 0)
                return r;
        if (*x->journal.next) {
                source_free(TAKE_PTR(x->source));
                return 0;
        }
        if ((r = recover_refuse_quorum(x, e)) < 0 || (r = read_members(x, e)) < 0 ||
            (r = check_fit(x, e)) < 0)
                return r;
        return recover_find_lost(x, e);
}
