/* The change of a worker's files, and its rollback. */
#include "agent/base/common/clean.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/host_change.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/host/parts.h"
#include "agent/state/render/kubeconfig_server.h"
#include "agent/state/render/profile.h"
#include <assert.h>
#include <errno.h>

/* A worker keeps no bundle, so a hard link holds each old program until the new one is verified. */
static const struct program {
        const char *component, *path, *previous;
} programs[] = {
        { BUNDLE_KUBELET, INSTALLED_BIN_DIR "/kubelet", INSTALLED_BIN_DIR "/.kubelet.previous" },
        { BUNDLE_KUBECTL, INSTALLED_BIN_DIR "/kubectl", INSTALLED_BIN_DIR "/.kubectl.previous" },
};

void sync_discard_undo(const struct sync *s) {
        char path[PATH_MAX];

        for (size_t i = 0; !is_offline_root(s->root) && i < ARRAY_SIZE(programs); i++)
                (void)file_remove(programs[i].previous);
        (void)file_remove(sync_path(s, SYNC_SPARE, path));
        checkpoint_discard_all(s->root);
}

static int replace_programs(const char *version, struct error *e) {
        for (const struct program *program = programs; program < programs + ARRAY_SIZE(programs); program++) {
                if (!bundle_owns("", program->component))
                        continue;
                if (link(program->path, program->previous) < 0 && errno != ENOENT)
                        return error_errno(e, -errno, program->previous, "failed to create");
        }
        return bundle_switch("", version, e);
}

/* The removal syncs the directory, and is needed because rename() does nothing if both are the same file. */
static int restore_programs(struct error *e) {
        for (const struct program *program = programs; program < programs + ARRAY_SIZE(programs); program++) {
                if (rename(program->previous, program->path) < 0 && errno != ENOENT)
                        return error_errno(e, -errno, program->path, "failed to restore");
                (void)file_remove(program->previous);
        }
        return 0;
}

/* ---- both directions ---- */

static int put_host(const struct sync *s, bool back, struct error *e) {
        const struct sync_undo *u = &s->journal.undo;
        CLEANUP(sync_config_done) struct sync_config old, new;
        const bool names = !s->joined || host_will_do(&(struct phase_ctx){ .config = s->joined }, "names");
        const struct host_change c = {
                .ctx = { .config = back ? &old.c : &new.c, .root = s->root, .join = true, .worker = true },
                .other = back ? &new.c : &old.c,
                .parts = { [HOST_NAMES] = names && u->changes & NODE_CHANGE_VIP,
                           [HOST_TIME] = u->changes & NODE_CHANGE_TIME,
                           [HOST_RUNTIME] = u->changes & (NODE_CHANGE_REGISTRIES | NODE_CHANGE_SANDBOX) },
                .programs = u->changes & NODE_CHANGE_RUNTIME,
        };

        sync_config_make(s, &s->journal.applied, &old);
        sync_config_make(s, &u->spec, &new);
        if (back)
                return host_change_roll_back(&c, e);
        return host_change_apply(&c, e);
}

void sync_refresh_time(const struct sync *s) {
        CLEANUP(sync_config_done) struct sync_config applied;
        struct phase_ctx ctx = { .config = &applied.c, .root = s->root, .join = true, .worker = true };
        CLEANUP(closep) int lock = -1;
        struct error e;

        sync_config_make(s, &s->journal.applied, &applied);
        if (applied.c.time_servers.n == 0)
                return;
        if (phase_lock_try(s->root, &lock, &e) < 0)
                return; /* the next run tries again */
        if (host_time_refresh(&ctx, &e) < 0)
                host_warn("%s", e.message);
}

/* A full disk must not stop the rollback of a file that was never changed. */
int sync_put_file(const struct sync *s, const char *file, const char *text, struct error *e) {
        CLEANUP(freep) char *now = NULL;
        char path[PATH_MAX];

        sync_path(s, file, path);
        if (!text)
                return 0;
        if (text_file_read(path, &now, e) == 0 && now && !strcmp(now, text))
                return 0;
        return text_file_replace(path, 0644, text, e);
}

static int put_endpoint(const struct sync *s, unsigned changes, const struct node_spec *from,
                        const struct node_spec *to, struct error *e) {
        char path[PATH_MAX], old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];

        if (!(changes & NODE_CHANGE_ENDPOINT))
                return 0;
        return kubeconfig_server_replace(sync_path(s, KUBE_KUBELET_CONF, path), node_spec_endpoint(from, old),
                                         node_spec_endpoint(to, new), e);
}

/* ---- rollback ---- */

void sync_note_failure(struct sync_journal *j, const char *spec, int64_t attempt, const char *why) {
        memcpy(j->failure.spec, spec, sizeof j->failure.spec);
        j->failure.attempt = attempt;
        snprintf(j->failure.why, sizeof j->failure.why, "%s", why);
}

/* A long reason is cut, so that the report has room for both. */
void sync_note_incomplete(struct sync_journal *j, const struct error *e) {
        size_t n = strnlen(j->failure.why, NODE_WHY / 2);
        char why[NODE_WHY];

        progress_print("[sync] warning: %s", sync_why(e, why));
        if (strcmp(j->failure.spec, j->undo.spec.id) != 0)
                return;
        if (snprintf(j->failure.why + n, NODE_WHY - n, ". The rollback is incomplete: %.220s", why) > 0)
                clean_blank(j->failure.why);
}

/* Writes a file's old text. An edit may contain the failed settings, so it is only kept beside the file. */
static int put_back(const struct sync *s, const char *file, const char *text, bool edited, struct error *e) {
        CLEANUP(freep) char *now = NULL;
        char path[PATH_MAX], copy[PATH_MAX + 16];
        int r;

        if (text && edited)
                (void)text_file_read(sync_path(s, file, path), &now, e);
        if (now && strcmp(now, text) != 0) {
                snprintf(copy, sizeof copy, "%s.edited", path);
                if ((r = text_file_replace(copy, 0600, now, e)) < 0)
                        return r;
                progress_print("[sync] warning: the kubelet's files were edited during the change. %s is "
                               "saved as %s.edited",
                               file, file);
        }
        return sync_put_file(s, file, text, e);
}

static int restore_kubelet(const struct sync *s, struct error *e) {
        const struct sync_undo *u = &s->journal.undo;
        int r = checkpoint_restore(s->root, CHECKPOINT_KUBELET, e);
        bool edited = r == CHECKPOINT_EDITED;

        if (!edited && r != CHECKPOINT_MISSING)
                return r;
        disk_reserve_draw(s->root);
        if ((r = put_back(s, KUBELET_CONFIG_FILE, u->config, edited, e)) < 0 ||
            (r = put_back(s, KUBELET_FLAGS_FILE, u->flags, edited, e)) < 0)
                return r;
        return put_endpoint(s, u->changes, &u->spec, &s->journal.applied, e);
}

static int end_rollback(struct sync *s, struct error *e) {
        struct sync_journal next = s->journal; /* a shallow copy */
        int r;

        next.unverified |= next.undo.changes;
        next.undo = (struct sync_undo){ 0 };
        disk_reserve_draw(s->root);
        if ((r = sync_journal_store(s->root, &next, e)) < 0) {
                /* The spare needs no free space. */
                if (!sync_journal_use_spare(s->root))
                        return r;
        }
        sync_undo_done(&s->journal.undo);
        s->journal = next;
        sync_discard_undo(s);
        return 0;
}

/* The programs come first, because restoring them frees disk space.
 *
 * A host setting that cannot be restored must not keep the kubelet down, or be retried forever: the cause is
 * usually the one that made the change fail. */
int sync_roll_back(struct sync *s, struct error *e) {
        int r;

        assert(s->journal.undo.spec.config);
        progress_print("[sync] restoring the previous files");
        if (!is_offline_root(s->root)) {
                if ((r = restore_programs(e)) < 0)
                        return r;
        }
        if ((r = restore_kubelet(s, e)) < 0)
                return r;
        if (put_host(s, true, e) < 0)
                sync_note_incomplete(&s->journal, e);
        if (sync_restart_kubelet(s, e) < 0)
                sync_note_incomplete(&s->journal, e);
        return end_rollback(s, e);
}

/* ---- the change ---- */

static int copy_spec(const struct node_spec *from, struct node_spec *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = node_spec_json(from);

        node_spec_done(ret);
        return node_spec_read(o, ret, e);
}

/* Reports are made from the journal in memory, so that journal changes only after the one on disk. */
int sync_commit(struct sync *s, const struct sync_plan *p, struct error *e) {
        struct sync_journal *j = &s->journal, next = { .generation = s->desired.generation };
        int r;

        if (s->desired.spec.config->profile == PROFILE_HARDENED) {
                if ((r = profile_restrict_kubelet(s->root, e)) < 0)
                        return r;
        }
        memcpy(next.kept, p->kept, sizeof next.kept);
        disk_reserve_draw(s->root);
        if ((r = copy_spec(&s->desired.spec, &next.applied, e)) < 0 ||
            (r = sync_journal_store(s->root, &next, e)) < 0) {
                sync_journal_done(&next);
                return r;
        }
        sync_journal_done(j);
        *j = next;
        sync_clean_up(s);
        progress_print("[sync] this worker has generation %lld%s%s", (long long)j->generation,
                       *j->kept ? ", and " : "", j->kept);
        return 0;
}

static int prepare_rollback(const struct sync *s, const struct sync_plan *p, struct error *e) {
        struct sync_journal spare = s->journal; /* a shallow copy */
        int r;

        spare.unverified |= p->changes;
        sync_note_failure(&spare, s->desired.spec.id, s->node.signal_attempt,
                          "the disk with " SYNC_DIR " became full during the change. Free some space");
        sync_discard_undo(s); /* left by a run that was killed after its commit */
        if ((r = disk_reserve_make(s->root, e)) < 0 || (r = host_change_begin(s->root, e)) < 0 ||
            (r = checkpoint_begin(s->root, CHECKPOINT_KUBELET, e)) < 0)
                return r;
        return sync_journal_store_spare(s->root, &spare, e);
}

static int record_undo(struct sync *s, struct sync_plan *p, struct error *e) {
        struct sync_undo *u = &s->journal.undo;
        int r = copy_spec(&s->desired.spec, &u->spec, e);

        u->changes = p->changes;
        u->config = p->new_config ? TAKE_PTR(p->old_config) : NULL;
        /* A package stays at its new version, which rejects the old flags. */
        u->flags = p->new_flags && p->owns_kubelet ? TAKE_PTR(p->old_flags) : NULL;
        if (r >= 0)
                r = sync_journal_store(s->root, &s->journal, e);
        if (r < 0)
                sync_undo_done(u);
        return r;
}

int sync_begin(struct sync *s, struct sync_plan *p, struct error *e) {
        int r;

        if ((r = prepare_rollback(s, p, e)) < 0 || (r = record_undo(s, p, e)) < 0)
                sync_discard_undo(s);
        return r;
}

static int put_kubelet(const struct sync *s, const struct sync_plan *p, struct error *e) {
        const struct sync_undo *u = &s->journal.undo;
        const char *const files[] = { u->config ? KUBELET_CONFIG_FILE : NULL,
                                      u->flags ? KUBELET_FLAGS_FILE : NULL,
                                      u->changes & NODE_CHANGE_ENDPOINT ? KUBE_KUBELET_CONF : NULL };
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                if (!files[i])
                        continue;
                if ((r = checkpoint_add(s->root, CHECKPOINT_KUBELET, files[i], e)) < 0)
                        return r;
        }
        if ((r = sync_put_file(s, KUBELET_CONFIG_FILE, p->new_config, e)) < 0 ||
            (r = sync_put_file(s, KUBELET_FLAGS_FILE, p->new_flags, e)) < 0 ||
            (r = put_endpoint(s, u->changes, &s->journal.applied, &u->spec, e)) < 0)
                return r;
        return checkpoint_complete(s->root, CHECKPOINT_KUBELET, e);
}

/* The CAs come first, so that the checkpoint's kubelet.conf has them too. */
int sync_change(struct sync *s, const struct sync_plan *p, struct error *e) {
        int r;

        assert(s->journal.undo.spec.config); /* sync_begin() has prepared the rollback */
        if (p->changes & NODE_CHANGE_CA) {
                if ((r = sync_ca_put(s, e)) < 0)
                        return r;
        }
        if ((r = put_host(s, false, e)) < 0) {
                s->runtime_failed =
                        p->changes & (NODE_CHANGE_REGISTRIES | NODE_CHANGE_SANDBOX | NODE_CHANGE_RUNTIME);
                return r;
        }
        if (p->owns_kubelet && p->changes & NODE_CHANGE_VERSION) {
                if ((r = replace_programs(s->desired.spec.config->kubernetes_version, e)) < 0)
                        return r;
        }
        return put_kubelet(s, p, e);
}

static int change_and_commit(struct sync *s, const struct sync_plan *p, struct error *e) {
        time_t restarted;
        int r;

        if ((r = sync_change(s, p, e)) < 0)
                return r;
        restarted = time(NULL);
        if ((r = sync_restart_kubelet(s, e)) < 0 || (r = sync_verify(s, restarted, e)) < 0)
                return r;
        /* Last, because it discards what a rollback needs. */
        return sync_commit(s, p, e);
}

int sync_apply(struct sync *s, struct sync_plan *p, struct error *e) {
        const int64_t attempt = s->node.signal_attempt;
        char text[NODE_CHANGES_TEXT], why[NODE_WHY];
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = phase_lock(s->root, &lock, e)) < 0 || (r = sync_report(s, SYNC_APPLYING, NULL, e)) < 0 ||
            (r = sync_begin(s, p, e)) < 0)
                return r;
        progress_print("[sync] applying generation %lld: %s", (long long)s->desired.generation,
                       node_changes_text(p->changes, text));
        if (change_and_commit(s, p, e) == 0)
                return 0;
        progress_print("[sync] the change failed: %s", sync_why(e, why));
        sync_note_failure(&s->journal, s->desired.spec.id, attempt, why);
        (void)sync_journal_store(s->root, &s->journal, e); /* a full disk must not prevent the rollback */
        return sync_roll_back(s, e);
}
