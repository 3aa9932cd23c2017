#include "agent/state/keys/rotation_rules.h"
#include <assert.h>

enum { YEAR_S = 365 * 86400 };

static bool reloads(enum rotation_stage stage) {
        return stage != ROTATION_ACCEPT && stage != ROTATION_ISSUE && stage != ROTATION_UNDONE;
}

static bool enter(const struct rotation *now, enum rotation_stage stage, struct rotation *ret) {
        assert(stage != ROTATION_NONE && stage != now->stage);
        *ret = *now;
        ret->stage = stage;
        ret->epoch += reloads(stage);
        return true;
}

bool rotation_begin(const struct rotation *now, struct pki_id old, struct pki_id new,
                    enum rotation_method method, struct rotation *ret) {
        const struct rotation fresh = { .old = old, .new = new, .epoch = now->epoch };

        if (rotation_is_open(now))
                return false;
        if (method == ROTATION_SAME_KEY)
                return enter(&fresh, ROTATION_EXTENDED, ret);
        if (method == ROTATION_UNBRIDGED && ROTATION_RULE(TRUST))
                return enter(&fresh, ROTATION_TRUST, ret);
        return enter(&fresh, ROTATION_RULE(ACCEPT) ? ROTATION_ACCEPT : ROTATION_ISSUE, ret);
}

void rotation_outlast_cross(struct rotation *first, long long cross_left_s) {
        assert(first->stage != ROTATION_NONE);
        first->epoch += first->stage == ROTATION_ACCEPT && cross_left_s < YEAR_S;
}

bool rotation_issue(const struct rotation *now, struct rotation *ret) {
        if (now->stage != ROTATION_ACCEPT && now->stage != ROTATION_TRUST && now->stage != ROTATION_UNDONE)
                return false;
        return enter(now, ROTATION_RULE(PREVIOUS) ? ROTATION_ISSUE : ROTATION_FINISHED, ret);
}

bool rotation_finish(const struct rotation *now, struct rotation *ret) {
        if (now->stage == ROTATION_ISSUE || now->stage == ROTATION_REOPENED)
                return enter(now, ROTATION_FINISHED, ret);
        return now->stage == ROTATION_UNDONE && enter(now, ROTATION_CANCELED, ret);
}

bool rotation_undo(const struct rotation *now, struct rotation *ret) {
        if (now->stage == ROTATION_FINISHED)
                return enter(now, ROTATION_RULE(REOPEN) ? ROTATION_REOPENED : ROTATION_UNDONE, ret);
        if (now->stage != ROTATION_ACCEPT && now->stage != ROTATION_TRUST && now->stage != ROTATION_ISSUE)
                return false;
        return enter(now, ROTATION_RULE(UNDO) ? ROTATION_UNDONE : ROTATION_CANCELED, ret);
}

/* A new leaf has only the cross certificate of its own CA. A worker that has missed the rotation before has
 * no way to verify it, but that worker has blocked the `finish` of that rotation. */
bool rotation_needs_workers(const struct rotation *from, const struct rotation *to,
                            enum rotation_method method) {
        return (rotation_drops(from, to) || (to->stage == ROTATION_ISSUE && method == ROTATION_UNBRIDGED)) &&
               ROTATION_RULE(WORKERS);
}

/* A cross certificate reaches back by one CA. So before a second rotation, pods must have loaded the first
 * new CA. Without a cross certificate, they must have loaded the CA that is about to issue. The
 * old CA has none, and a pod that started during a `finish` lacks it. */
bool rotation_needs_pods(const struct rotation *from, const struct rotation *to, enum rotation_method method,
                         bool returned) {
        if (rotation_same(from, to) || from->stage == ROTATION_NONE || !ROTATION_RULE(PODS))
                return false;
        if (to->stage == ROTATION_UNDONE)
                return from->stage == ROTATION_ISSUE && returned && ROTATION_RULE(RETURN);
        return to->stage == ROTATION_ISSUE && (!rotation_is_open(from) || method == ROTATION_UNBRIDGED);
}

struct rotations rotation_kept(const struct rotations *now, const struct rotations *given) {
        return ROTATION_RULE(KEEP) ? *now : *given;
}

/* ---- one master ---- */

/* A master is at `to` when a halted stage is retried. */
bool rotation_may_begin(const struct rotation *own, const struct rotation *from, const struct rotation *to) {
        return rotation_same(own, from) || rotation_same(own, to) || !ROTATION_RULE(AGREE);
}

bool rotation_trust_same(const struct pki_trust_set *a, const struct pki_trust_set *b) {
        return pki_id_same(a->issuer, b->issuer) && a->both == b->both &&
               (!a->both || pki_id_same(a->other, b->other));
}

bool rotation_may_join(const struct rotations *own, const struct rotations *current,
                       const struct rotations *wanted) {
        return (rotations_same(own, current) && rotations_same(own, wanted)) || !ROTATION_RULE(JOIN);
}

/* Before the first stage, the record is absent or describes an earlier rotation. It does not name the key
 * that the rollback must remove. */
struct pki_trust_set rotation_trust_before(const struct rotation *from, const struct rotation *to) {
        if (pki_id_same(from->old, to->old) && pki_id_same(from->new, to->new))
                return rotation_trust(from);
        return (struct pki_trust_set){ .issuer = to->old, .other = to->new };
}

bool rotation_drops(const struct rotation *from, const struct rotation *to) {
        return rotation_is_open(from) && !rotation_is_open(to);
}

/* etcd reloads its leaves at each handshake, and the cross certificate bridges the time until it restarts. */
unsigned rotation_etcd_restarts(const struct rotation *r) {
        return ROTATION_RULE(RESTART) ? r->epoch : 0;
}

/* A kubelet also restarts for a new client certificate, and then replaces the tokens of its pods. */
unsigned rotation_kubelet_restarts(const struct rotation *r) {
        return ROTATION_RULE(RESTART) ? 2 * r->epoch + (r->stage == ROTATION_ISSUE) : 0;
}
