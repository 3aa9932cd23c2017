/* The change of a worker's files, and its rollback. */
#include "agent/base/clean.h"
#include "agent/base/progress.h"
#include "agent/base/text_file.h"
#include "agent/bundle/install.h"
#include "agent/bundle/installed.h"
#include "agent/host/parts.h"
#include "agent/node/sync_priv.h"
#include "agent/render/kubeconfig_server.h"
#include "agent/render/profile_files.h"
#include "agent/runtime/containerd_config.h"
#include "agent/util/file.h"
#include <errno.h>

/* A worker keeps no bundle, so a hard link holds each old program until the new one is verified. */
static const struct program {
        const char *component, *path, *previous;
} programs[] = {
        { BUNDLE_KUBELET, INSTALLED_BIN_DIR "/kubelet", INSTALLED_BIN_DIR "/.kubelet.previous" },
        { BUNDLE_KUBECTL, INSTALLED_BIN_DIR "/kubectl", INSTALLED_BIN_DIR "/.kubectl.previous" },
};

static void forget_programs(const struct sync *s) {
        for (size_t i = 0; !*s->root && i < ARRAY_SIZE(programs); i++)
                (void)file_remove(programs[i].previous);
}

static int replace_programs(const char *version, struct error *e) {
        for (const struct program *x = programs; x < programs + ARRAY_SIZE(programs); x++)
                if (bundle_owns("", x->component) && link(x->path, x->previous) < 0 && errno != ENOENT)
                        return error_errno(e, -errno, x->previous, "failed to create");
        return bundle_switch("", version, e);
}

/* The removal syncs the directory, and is needed because rename() does nothing if both are the same file. */
static int restore_programs(struct error *e) {
        for (const struct program *x = programs; x < programs + ARRAY_SIZE(programs); x++) {
                if (rename(x->previous, x->path) < 0 && errno != ENOENT)
                        return error_errno(e, -errno, x->path, "failed to restore");
                (void)file_remove(x->previous);
        }
        return 0;
}

/* ---- both directions ---- */

static int put_host(const struct sync *s, unsigned changes, const struct node_spec *from,
                    const struct node_spec *to, struct error *e) {
        CLEANUP(sync_config_done) struct sync_config old, new;
        struct phase_ctx ctx = { .config = &new.c, .root = s->root, .join = true, .worker = true };
        int r = 0;

        sync_config_make(s, from, &old);
        sync_config_make(s, to, &new);
        if (changes & NODE_CHANGE_VIP &&
            (!s->joined || host_will_do(&(struct phase_ctx){ .config = s->joined }, "names")))
                r = host_names(&ctx, e);
        if (r >= 0 && changes & NODE_CHANGE_TIME)
                r = new.c.time_servers.n ? host_time(&ctx, e) : host_time_end(&ctx, e);
        if (r >= 0 && changes & (NODE_CHANGE_REGISTRIES | NODE_CHANGE_SANDBOX) &&
            (r = runtime_forget_hosts(&ctx, &old.c, e)) >= 0)
                r = phase_runtime(&ctx, NULL, e);
        return r < 0 ? r : 0;
}

/* A full disk must not stop the rollback of a file that was never changed. */
int sync_put_file(const struct sync *s, const char *file, const char *text, struct error *e) {
        CLEANUP(freep) char *now = NULL;
        char path[PATH_MAX];

        sync_path(s, file, path);
        if (!text || (text_file_read(path, &now, e) == 0 && now && !strcmp(now, text)))
                return 0;
        return text_file_replace(path, 0644, text, e);
}

static int put_endpoint(const struct sync *s, unsigned changes, const struct node_spec *from,
                        const struct node_spec *to, struct error *e) {
        char path[PATH_MAX], old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];

        if (!(changes & NODE_CHANGE_ENDPOINT))
                return 0;
        return kubeconfig_replace_server(sync_path(s, KUBE_KUBELET_CONF, path), node_spec_endpoint(from, old),
                                         node_spec_endpoint(to, new), e);
}

/* ---- rollback ---- */

static void note_incomplete(struct sync_journal *j, const struct error *e) {
        size_t n = strlen(j->failure.why);
        char why[NODE_WHY];

        progress_print("[sync] warning: %s", sync_why(e, why));
        if (!strcmp(j->failure.spec, j->undo.spec.id) &&
            snprintf(j->failure.why + n, NODE_WHY - n, ". The rollback is incomplete: %s", why) > 0)
                clean_blank(j->failure.why);
}

/* The programs come first, because restoring them frees disk space.
 *
 * A host setting that cannot be restored must not keep the kubelet down, or be retried forever: the cause is
 * usually the one that made the change fail. */
int sync_roll_back(struct sync *s, struct error *e) {
        struct sync_journal *j = &s->journal;
        const struct sync_undo *u = &j->undo;
        int r;

        progress_print("[sync] restoring the previous files");
        if ((!*s->root && (r = restore_programs(e)) < 0) ||
            (r = sync_put_file(s, KUBELET_CONFIG_FILE, u->config, e)) < 0 ||
            (r = sync_put_file(s, KUBELET_FLAGS_FILE, u->flags, e)) < 0 ||
            (r = put_endpoint(s, u->changes, &u->spec, &j->applied, e)) < 0)
                return r;
        if (put_host(s, u->changes, &u->spec, &j->applied, e) < 0)
                note_incomplete(j, e);
        if (sync_restart_kubelet(s, e) < 0)
                note_incomplete(j, e);
        sync_undo_done(&j->undo);
        return sync_journal_store(s->root, j, e);
}

/* ---- the change ---- */

static int copy_spec(const struct node_spec *from, struct node_spec *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = node_spec_json(from);

        node_spec_done(ret);
        return node_spec_read(o, ret, e);
}

int sync_commit(struct sync *s, const struct sync_plan *p, struct error *e) {
        struct sync_journal *j = &s->journal;
        int r = copy_spec(&s->desired.spec, &j->applied, e);

        j->generation = s->desired.generation;
        memcpy(j->kept, p->kept, sizeof j->kept);
        memset(&j->failure, 0, sizeof j->failure);
        sync_undo_done(&j->undo);
        if (r < 0 || (r = sync_journal_store(s->root, j, e)) < 0)
                return r;
        forget_programs(s);
        sync_clean_up(s);
        if (j->applied.config->profile == PROFILE_HARDENED && (r = profile_restrict_kubelet(s->root, e)) < 0)
                return r;
        progress_print("[sync] this worker has generation %lld%s%s", (long long)j->generation,
                       *j->kept ? ", and " : "", j->kept);
        return 0;
}

static int record_undo(struct sync *s, struct sync_plan *p, struct error *e) {
        struct sync_undo *u = &s->journal.undo;
        int r = copy_spec(&s->desired.spec, &u->spec, e);

        u->changes = p->changes;
        u->config = p->new_config ? TAKE_PTR(p->old_config) : NULL;
        /* A package stays at its new version, which rejects the old flags. */
        u->flags = p->new_flags && p->owns_kubelet ? TAKE_PTR(p->old_flags) : NULL;
        forget_programs(s); /* left by a run that was killed after its commit */
        return r < 0 ? r : sync_journal_store(s->root, &s->journal, e);
}

static int change(struct sync *s, const struct sync_plan *p, struct error *e) {
        const struct node_spec *from = &s->journal.applied, *to = &s->desired.spec;
        time_t began;
        int r;

        if ((p->changes & NODE_CHANGE_CA && (r = sync_ca_put(s, e)) < 0) ||
            (r = put_host(s, p->changes, from, to, e)) < 0 ||
            (p->owns_kubelet && p->changes & NODE_CHANGE_VERSION &&
             (r = replace_programs(to->config->kubernetes_version, e)) < 0) ||
            (r = sync_put_file(s, KUBELET_CONFIG_FILE, p->new_config, e)) < 0 ||
            (r = sync_put_file(s, KUBELET_FLAGS_FILE, p->new_flags, e)) < 0 ||
            (r = put_endpoint(s, p->changes, from, to, e)) < 0)
                return r;
        began = time(NULL);
        return (r = sync_restart_kubelet(s, e)) < 0 ? r : sync_verify(s, began, e);
}

int sync_apply(struct sync *s, struct sync_plan *p, struct error *e) {
        const int64_t attempt = s->node.signal_attempt;
        struct sync_journal *j = &s->journal;
        CLEANUP(closep) int lock = -1;
        char text[NODE_CHANGES_TEXT];
        int r;

        if ((r = phase_lock(s->root, &lock, e)) < 0 || (r = sync_report(s, SYNC_APPLYING, NULL, e)) < 0 ||
            (r = record_undo(s, p, e)) < 0)
                return r;
        progress_print("[sync] applying generation %lld: %s", (long long)s->desired.generation,
                       node_changes_text(p->changes, text));
        if (change(s, p, e) == 0)
                return sync_commit(s, p, e);
        memcpy(j->failure.spec, s->desired.spec.id, sizeof j->failure.spec);
        j->failure.attempt = attempt;
        progress_print("[sync] the change failed: %s", sync_why(e, j->failure.why));
        (void)sync_journal_store(s->root, j, e); /* a full disk must not prevent the rollback */
        return sync_roll_back(s, e);
}
