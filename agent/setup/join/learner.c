#include "agent/setup/join/learner.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_status.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include <inttypes.h>

enum {
        KEY_SIZE = 300,
        ASK_MS = 2000,
        ANNOUNCED_MS = 3000, /* maximum delay between announcing and starting a promotion */
        PROMOTE_MS = 9000,
        PROMOTION_OVER_MS = ANNOUNCED_MS + PROMOTE_MS + 3000,
};

static const char *key_of(const char *peer_url, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, LEARNER_NOTES "%s", peer_url);
        return out;
}

int learner_note_get(const struct etcd_client *c, const struct etcd_member *m, struct learner_note *ret,
                     struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        char key[KEY_SIZE];
        int r = etcd_get(c, key_of(m->peer_url, key), &v, e);

        if (r < 0)
                return r;
        *ret = (struct learner_note){ .revision = v.revision };
        snprintf(ret->member, sizeof ret->member, "%" PRIx64, m->id);
        o = v.data ? jread_parse(v.data, v.size) : NULL;
        if (strcmp(json_text(o, "member"), ret->member) != 0)
                return 0;
        ret->promoting = json_flag(o, "promoting");
        ret->progress = json_int(o, "progress") & INT32_MAX;
        snprintf(ret->cause, sizeof ret->cause, "%s", json_text(o, "cause"));
        snprintf(ret->removed_by, sizeof ret->removed_by, "%s", json_text(o, "removedBy"));
        return 0;
}

/* Stores the note. Also returns -EAGAIN if the note has changed since it was read. */
static int note_put(const struct etcd_client *c, const struct etcd_member *m, struct learner_note *n,
                    struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        char key[KEY_SIZE];
        int r;

        clean_blank(n->cause); /* it may be truncated inside a character */
        o = json_pack("{s:s, s:b, s:I, s:s, s:s}", "member", n->member, "promoting", n->promoting, "progress",
                      (json_int_t)n->progress, "cause", n->cause, "removedBy", n->removed_by);
        if (!o || !(text = json_dumps(o, JSON_COMPACT)))
                return error_memory(e);
        r = etcd_put_if(c, key_of(m->peer_url, key), n->revision, text, strlen(text), e);
        if (r == 0)
                return error_file(e, -EAGAIN, NULL, "another machine changed %s concurrently", key);
        return r < 0 ? r : 0;
}

int learner_note_delete(const struct etcd_client *c, const char *peer_url, struct error *e) {
        char key[KEY_SIZE];

        return etcd_delete(c, key_of(peer_url, key), e);
}

static int own_note(const struct etcd_client *c, const struct etcd_member *own, struct learner_note *ret,
                    struct error *e) {
        int r = learner_note_get(c, own, ret, e);

        if (r < 0)
                return r;
        if (*ret->removed_by)
                return error_file(e, -ECANCELED, NULL, "%s is removing this learner in order to join",
                                  ret->removed_by);
        return 0;
}

int learner_describe(const struct etcd_client *c, const struct etcd_member *own, const char *cause,
                     bool progress, struct error *e) {
        struct learner_note n;
        int r = own_note(c, own, &n, e);

        if (r < 0 || (!progress && !strcmp(n.cause, cause)))
                return r;
        n.progress += progress;
        snprintf(n.cause, sizeof n.cause, "%s", cause);
        return note_put(c, own, &n, e);
}

static struct etcd_client client_at(const struct etcd_client *c, const char *endpoint, unsigned timeout_ms) {
        struct etcd_client other = *c;

        other.endpoint = endpoint;
        other.timeout_ms = timeout_ms;
        return other;
}

int learner_promote(const struct etcd_client *c, const struct etcd_member *own, struct error *e) {
        struct etcd_client bounded = client_at(c, c->endpoint, PROMOTE_MS);
        struct waiting fresh = wait_begin(ANNOUNCED_MS * UINT64_C(1000), 0);
        struct learner_note n;
        int r = own_note(c, own, &n, e);

        if (r == 0 && !n.promoting) {
                n.promoting = true;
                r = note_put(c, own, &n, e);
        }
        if (r < 0)
                return r;
        if (wait_is_over(&fresh))
                return error_file(e, -EAGAIN, NULL, "etcd at %s responds too slowly", c->endpoint);
        return etcd_member_promote(&bounded, own->id, e);
}

int learner_peer_files(const char *root, const char *cert_dir, struct etcd_files *ret) {
        int r = etcd_files_init(ret, root, cert_dir);

        if (r < 0)
                return r;
        if ((r = root_path_below(ret->crt, root, cert_dir, "etcd/peer.crt")) < 0)
                return r;
        return root_path_below(ret->key, root, cert_dir, "etcd/peer.key");
}

uint64_t learner_behind(const struct etcd_client *voter, const struct etcd_member *m) {
        struct etcd_client learner = client_at(voter, m->client_url, ASK_MS);
        struct etcd_status ahead, own;
        struct error unused;

        if (!*m->client_url || etcd_status(voter, &ahead, &unused) < 0 ||
            etcd_status(&learner, &own, &unused) < 0)
                return LEARNER_SILENT;
        return ahead.committed > own.applied ? ahead.committed - own.applied : 0;
}

/* Sums, over all voters, a metric about their snapshot transfers to the member `id`. */
static double snapshots(const struct etcd_client *c, const struct etcd_members *members, uint64_t id,
                        const char *what) {
        char series[128];
        int n = snprintf(series, sizeof series, "\netcd_network_snapshot_send_%s{To=\"%" PRIx64 "\"} ", what,
                         id);
        double sum = 0;

        for (size_t i = 0; i < members->n; i++) {
                struct etcd_client voter = client_at(c, members->v[i].client_url, c->timeout_ms);
                CLEANUP(freep) char *text = NULL;
                struct error unused;
                const char *at;
                size_t size;

                if (members->v[i].learner)
                        continue;
                if (etcd_call_get(&voter, "/metrics", &text, &size, &unused) != 0 || !text)
                        continue;
                if ((at = strstr(text, series)))
                        sum += strtod(at + n, NULL);
        }
        return sum;
}

/* Returns true if a snapshot is being sent to the learner. This asks the senders, because a learner serves
 * no clients before its first snapshot, and its join may have been killed. */
static bool receives_snapshot(const struct learner_watch *w, const struct etcd_client *c,
                              const struct etcd_members *members, const struct etcd_member *m) {
        struct etcd_client peer = etcd_client_with(&w->peer, m->peer_url, c->timeout_ms);
        struct etcd_version version;
        struct error unused;

        return snapshots(c, members, m->id, "inflights_total") > 0 &&
               snapshots(c, members, m->id, "failures") <= w->failures &&
               etcd_version(&peer, &version, &unused) == 0;
}

static bool made_progress(struct learner_watch *w, uint64_t id, uint64_t behind, int64_t progress) {
        bool progressed = w->id != id || behind < w->behind;

        if (progressed)
                w->behind = behind;
        progressed |= progress != w->progress;
        w->id = id;
        w->progress = progress;
        return progressed;
}

/* Returns 1 if the member is a learner, or 0 if it is a voter or was removed. */
static int is_learner(const struct etcd_client *c, uint64_t id, struct error *e) {
        struct etcd_members now;
        int r = etcd_member_list(c, &now, e);

        for (size_t i = 0; r == 0 && i < now.n; i++)
                if (now.v[i].id == id)
                        return now.v[i].learner;
        return r;
}

/* Removes the learner. Returns 1 if it was removed, or 0 if it is no longer a learner. */
static int evict(const char *by, const struct etcd_client *c, const struct etcd_member *m,
                 struct learner_note *n, struct error *e) {
        int r = is_learner(c, m->id, e); /* otherwise the note may be its successor's */

        snprintf(n->removed_by, sizeof n->removed_by, "%s", by);
        if (r <= 0)
                return r;
        if ((r = note_put(c, m, n, e)) < 0)
                return r;
        if (n->promoting) {
                progress_print("[etcd] learner %s has requested promotion; waiting up to %d s for the result",
                               m->peer_url, PROMOTION_OVER_MS / 1000);
                for (struct waiting w = wait_begin(PROMOTION_OVER_MS * UINT64_C(1000), 500);
                     is_learner(c, m->id, e) != 0 && wait_more(&w);)
                        ;
        }
        /* The note now forbids a promotion, so this answer stays true until the removal. */
        if ((r = is_learner(c, m->id, e)) <= 0)
                return r;
        if ((r = etcd_member_remove(c, m->id, e)) < 0)
                return r;
        return 1;
}

static const char *describe_learner(const struct etcd_member *m, const struct learner_note *n,
                                    uint64_t behind) {
        if (*n->cause)
                return n->cause;
        if (!*m->name)
                return "its etcd has not started";
        return behind == LEARNER_SILENT ? "its etcd does not respond"
                                        : "its etcd is running, but has not been promoted yet";
}

bool learner_watch(struct learner_watch *w, const struct etcd_client *c, const struct etcd_members *members,
                   const struct etcd_member *m, struct error *why) {
        uint64_t behind = learner_behind(c, m);
        bool over = monotonic_us() - w->moved_us >= w->patience_us;
        int patience_s = (int)(w->patience_us / 1000000);
        struct learner_note n;

        if (learner_note_get(c, m, &n, why) < 0)
                return false;
        error_set(why, EXIT_FAILED,
                  "%s is already a learner, and etcd allows only one at a time. It will be removed after %d "
                  "s without progress. On that machine: %s",
                  m->peer_url, patience_s, describe_learner(m, &n, behind));
        if (made_progress(w, m->id, behind, n.progress) || (over && receives_snapshot(w, c, members, m))) {
                w->failures = snapshots(c, members, m->id, "failures");
                w->moved_us = monotonic_us();
                return true;
        }
        if (!over)
                return false;
        if (evict(w->name, c, m, &n, why) <= 0)
                return false;
        progress_print(
                "[etcd] removed learner %s, which made no progress for %d s; run `triarch join` there to "
                "add it again. On that machine: %s",
                m->peer_url, patience_s, describe_learner(m, &n, behind));
        return true;
}
