#include "agent/lifecycle/features/rotation/publish.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/text_file.h"
#include "agent/setup/init/phase.h"
#include <errno.h>

int rotation_times_load(const struct etcd_client *c, struct rotation_times *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, ROTATION_TIMES_KEY, &v, e);
        CLEANUP(jread_decref) json_t *o = r == 0 && v.data ? jread_parse(v.data, strlen(v.data)) : NULL;

        *ret = (struct rotation_times){ .published = json_int(o, "published"),
                                        .issued = json_int(o, "issued"),
                                        .returned = json_flag(o, "returned") };
        return r < 0 ? r : 0;
}

static int store_times(const struct etcd_client *c, const struct rotation_times *t, struct error *e) {
        char text[120];
        int r;

        snprintf(text, sizeof text, "{\"published\": %lld, \"issued\": %lld, \"returned\": %s}",
                 (long long)t->published, (long long)t->issued, t->returned ? "true" : "false");
        return (r = etcd_put_own(c, ROTATION_TIMES_KEY, text, e)) < 0 ? r : 0;
}

int rotation_note_rollback(const struct etcd_client *c, const struct plan *plan, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        struct rotation_times t;
        int r = rotation_change_offline(plan, PLAN_OLD, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        if (!rotation_drops(&change.v[PLAN_OLD].v[PKI_KIND_CLUSTER], &change.v[PLAN_NEW].v[PKI_KIND_CLUSTER]))
                return 0;
        if ((r = rotation_times_load(c, &t, e)) < 0)
                return r;
        t.published = time(NULL);
        t.returned = true;
        return store_times(c, &t, e);
}

/* The undone stage counts even after the accept stage, because an issue stage may have been rolled back. */
static int note_times(const struct etcd_client *c, const struct rotation_change *change, struct error *e) {
        const time_t now = time(NULL);
        struct rotation_times t;
        int r = rotation_times_load(c, &t, e);

        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const enum rotation_stage s = change->v[PLAN_NEW].v[k].stage;

                if (!rotation_changes(change, k))
                        continue;
                if (s == ROTATION_ISSUE || s == ROTATION_UNDONE)
                        t.issued = now;
                if (k == PKI_KIND_CLUSTER &&
                    (s == ROTATION_ACCEPT || s == ROTATION_TRUST || s == ROTATION_EXTENDED)) {
                        t.published = now;
                        t.returned = false;
                }
        }
        return r < 0 ? r : store_times(c, &t, e);
}

/* The API servers add CAs to this ConfigMap, but never remove one. */
static int put_authentication(const struct config *c, const char *field, const char *file, struct error *e) {
        const struct kube_ref ref = { "v1", "ConfigMap", "kube-system",
                                      "extension-apiserver-authentication" };
        CLEANUP(jread_decref) json_t *patch = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(freep) char *pem = NULL;
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s/%s", c->cert_dir, file);
        if ((r = text_file_read(path, &pem, e)) < 0 || (r = kube_open_local(c, &k, e)) < 0)
                return r;
        if (!(patch = json_pack("{s:{s:s}}", "data", field, pem)))
                return error_errno(e, -ENOENT, path, "failed to read");
        r = kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e);
        return r == -ENOENT ? 0 : r;
}

int rotation_put_objects(const struct config *c, struct error *e) {
        const struct rotations all = rotations_of(c);
        struct phase_ctx ctx = { .config = c, .root = "" };
        int r;

        if (all.v[PKI_KIND_CLUSTER].stage != ROTATION_NONE &&
            ((r = phase_run(&ctx, "bootstrap-token", e)) < 0 || /* cluster-info */
             (r = put_authentication(c, "client-ca-file", "ca.crt", e)) < 0))
                return r;
        if (all.v[PKI_KIND_FRONT_PROXY].stage == ROTATION_NONE)
                return 0;
        return put_authentication(c, "requestheader-client-ca-file", "front-proxy-ca.crt", e);
}

int rotation_publish(const struct feature_context *c, const char **snapshot, struct error *e) {
        const enum plan_direction w = c->record->back ? PLAN_OLD : PLAN_NEW;
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        int r = rotation_change_of(c->plan, w, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        /* After a rollback, the old state may have no record that selects the objects. */
        if (rotations_put(&change.v[PLAN_NEW], goal) < 0)
                return error_memory(e);
        if ((r = rotation_put_objects(goal, e)) < 0 || w == PLAN_OLD)
                return r;
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (rotation_changes(&change, k) && change.v[w].v[k].stage != ROTATION_ACCEPT &&
                    change.v[w].v[k].stage != ROTATION_TRUST)
                        *snapshot = "with the new keys";
        return note_times(c->etcd, &change, e);
}
