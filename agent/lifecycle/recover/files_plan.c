/* The plan for a master that has lost files, such as /etc/kubernetes: which snapshot supplies them, and
 * whether the etcd data stays. */
#include "agent/base/common/clean.h"
#include "agent/lifecycle/recover/files_priv.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/state/members/minority.h"

enum { DONORS_MAX = 4, READ_TRIES = 3 };

static void files_plan_done(struct files_plan *p) {
        config_free(p->config);
        source_free(p->own);
}

/* ---- the facts ---- */

static int parse_config(const struct recover *x, const char *text, struct config **ret, struct error *e) {
        int r = config_parse(text, strlen(text), TRIARCH_CONFIG_FILE, NULL, ret, e);

        if (r < 0)
                return r;
        if (!(*ret)->cluster || !(*ret)->advertise_address || (*ret)->etcd_external.endpoints.n)
                return -ENOTSUP;
        return is_offline_root(x->root) ? 0 : config_resolve(*ret, e);
}

/* A disk from another master has the same cluster, but etcd would not start with it here. */
static bool is_own_member(const struct files_plan *p, const struct source *s) {
        struct vrrp_ip self, address;
        struct vrrp_list list;

        minority_load_list(p->x->root, &list);
        if (minority_by_count(s->db.members.n, list.n) ||
            vrrp_ip_parse(p->config->advertise_address, &self) < 0)
                return false;
        for (const struct etcd_member *m = s->db.members.v; m < s->db.members.v + s->db.members.n; m++)
                if (vip_record_address(m, &address) == 0 && vrrp_ip_equal(&address, &self))
                        return !s->member || s->member == m->id;
        return false;
}

/* The manifest has the last word, because it may have been edited. */
static int find_data_dir(const struct files_plan *p, char ret[PATH_MAX]) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const struct recover *x = p->x;
        const struct source *snapshot = x->donor ?: x->source;
        const struct source_file *f = snapshot ? source_file(snapshot, KUBE_ETCD_MANIFEST) : NULL;
        struct error unused;
        char wal[PATH_MAX];
        int r = recover_pod(x, "etcd", &pod, &unused);

        if (r == -ENOENT && f)
                r = static_pod_parse(f->text, f->size, f->path, &pod, &unused);
        if (r == 0 && data_dir_of_pod(x->root, &pod, ret, wal, &unused) == 0)
                return 0;
        return root_path(ret, x->root, p->config->etcd_data_dir);
}

/* Fails only for a fault of the machine, which says nothing about the data. */
static int read_own(struct files_plan *p, struct error *e) {
        const struct recover *x = p->x;
        struct etcd_client client;
        struct etcd_files files;
        char dir[PATH_MAX];
        const bool asks = !is_offline_root(x->root) && recover_client(x, p->config, &files, &client, e) == 0;
        int r = -EAGAIN;

        if (find_data_dir(p, dir) < 0)
                return 0;
        for (unsigned i = 0; i < READ_TRIES && r == -EAGAIN; i++)
                r = source_from_member(asks && i == 0 ? &client : NULL, dir, &p->own, e);
        p->own_is_busy = (r == -EAGAIN || r == -EBADMSG) && data_dir_in_use(dir);
        if (r == -ENOSPC || r == -ENOMEM || r == -EACCES || r == -EPROTO)
                return r;
        if (r == 0 && (!p->own->db.n_keys || !is_own_member(p, p->own)))
                source_free(TAKE_PTR(p->own));
        return 0;
}

static bool has_intact_data(const struct files_plan *p) {
        return p->own || p->own_is_busy;
}

/* Tells whether no recovery of any kind can start without the missing files. */
static bool is_blocked(const struct files_plan *p) {
        CLEANUP(static_pod_done) struct static_pod etcd = { 0 }, api = { 0 };
        struct recover on_disk = { .root = p->x->root };
        struct error unused;

        return !p->has_config || !root_has_below(on_disk.root, p->config->cert_dir, "ca.crt") ||
               recover_pod(&on_disk, "etcd", &etcd, &unused) < 0 ||
               (!p->config->witness && recover_pod(&on_disk, "kube-apiserver", &api, &unused) < 0);
}

/* ---- the choice of the donor ---- */

/* Loads the i-th newest local snapshot. Returns -ENOENT past the end. */
static int load_local(const struct recover *x, size_t i, struct source **ret, struct error *e) {
        CLEANUP(snapshot_list_done) struct snapshot_list list = { 0 };
        char dir[PATH_MAX], path[PATH_MAX];

        if (root_path(dir, x->root, TRIARCH_SNAPSHOT_DIR) < 0 ||
            snapshot_store_list(&(struct snapshot_store){ .dir = dir }, &list, e) < 0 || i >= list.n ||
            root_path_below(path, "", dir, list.v[i].name) < 0)
                return -ENOENT;
        return source_from_file(path, NULL, ret, e) < 0 || (*ret)->kind != SOURCE_SNAPSHOT ? -EBADMSG : 0;
}

/* Tries the usable local snapshots from the newest on, and then none. Reports why the newest failed. */
static int plan_with_local(struct files_plan *p, struct error *e) {
        struct error later, *why = e;
        int failed = 0;

        for (size_t i = 0, tried = 0; tried < DONORS_MAX; i++) {
                CLEANUP(source_freep) struct source *s = NULL;
                int r = load_local(p->x, i, &s, &later);

                if (r == -ENOENT)
                        break;
                if (r < 0) {
                        recover_log("warning: %s: %s", later.file, later.message);
                        continue;
                }
                if (s->verdict.grade == SNAPSHOT_UNUSABLE)
                        continue;
                if ((r = files_plan_with(p, s, why)) == 0) {
                        p->x->donor = TAKE_PTR(s);
                        return 0;
                }
                failed = failed ?: r;
                why = &later;
                tried++;
        }
        const int r = files_plan_with(p, NULL, why);

        return r < 0 && failed ? failed : r;
}

static int read_config(struct files_plan *p, struct error *e) {
        CLEANUP(secret_freep) char *text = recover_file(p->x, TRIARCH_CONFIG_FILE);
        const struct source *s = p->x->source;
        const struct source_file *f;

        p->has_config = text != NULL;
        if (text)
                return parse_config(p->x, text, &p->config, e);
        if (!s && load_local(p->x, 0, &p->x->donor, e) == 0)
                s = p->x->donor;
        f = s ? source_file(s, TRIARCH_CONFIG_FILE) : NULL;
        return f ? parse_config(p->x, f->text, &p->config, e) : -ENOENT;
}

/* With --from, the operator has chosen that data, unless the option was the only way to get the files. */
static bool keeps_data(const struct files_plan *p) {
        const struct recover *x = p->x;

        if (!has_intact_data(p) || x->go_back)
                return false;
        if (!x->source)
                return true;
        if (p->own && p->own->db.revision < x->source->db.revision)
                return false;
        return is_blocked(p) || (!x->lost && x->source->kind == SOURCE_SNAPSHOT);
}

static bool wants_only_files(const struct files_plan *p) {
        return keeps_data(p) && !p->x->lost && !p->x->disks && !p->x->drop_unreadable;
}

static int plan_files(struct files_plan *p, struct error *e) {
        struct recover *x = p->x;
        const bool keeps = keeps_data(p);
        const bool has_snapshot = x->source && x->source->kind == SOURCE_SNAPSHOT;
        const bool is_bare = !p->has_config || !root_has_below(x->root, p->config->cert_dir, "ca.crt");
        int r;

        if (keeps && x->source && !has_snapshot)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "this machine has lost files, but its etcd data is intact and newer than the "
                        "backup. Run `triarch recover` without --from to keep that data, or add "
                        "--go-back to discard it");
        /* The snapshot's data goes with all of the snapshot's files (machine.c). */
        if (!keeps && is_bare && (has_snapshot || !p->has_config))
                return 0;
        if (!keeps)
                source_free(TAKE_PTR(p->own));
        if (has_snapshot || x->donor)
                r = files_plan_with(p, has_snapshot ? x->source : x->donor, e);
        else
                r = plan_with_local(p, e);
        if (r < 0)
                return r;
        x->restores_files = true;
        x->files_only = wants_only_files(p);
        if (x->render && p->same_node)
                recover_warn(
                        x,
                        "the configuration has changed since the snapshot, so missing manifests are rendered "
                        "again. Manual edits of them are only in the snapshot");
        if (keeps && has_snapshot) {
                x->donor = TAKE_PTR(x->source);
                x->from = NULL;
        }
        if (x->files_only)
                x->source = TAKE_PTR(p->own);
        return 0;
}

int recover_files_plan(struct recover *x, struct error *e) {
        CLEANUP(files_plan_done) struct files_plan p = { .x = x };
        int r;

        if (read_config(&p, e) < 0) /* recover_machine_read() has the message */
                return 0;
        p.lacks = missing_count(x->root, p.config);
        if (p.has_config && !p.lacks.n && (!root_has(x->root, RECOVER_BARE) || x->resume != RESUME_NONE))
                return 0;
        if ((r = read_own(&p, e)) < 0)
                return r;
        if ((r = plan_files(&p, e)) == 0)
                return 0;
        recover_files_forget(x);
        if (is_blocked(&p) || wants_only_files(&p)) {
                recover_name_survivor(x, p.config, e);
                return r;
        }
        /* The data can be recovered without them. */
        clean_line(stderr, "triarch: warning: cannot restore this master's files: %s", e->message);
        return 0;
}
