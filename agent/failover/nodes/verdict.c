#include "agent/failover/nodes/verdict.h"

enum {
        BALLOT_LIFE_MS = 4000,
        LIMIT_PERCENT = 10,
        HOLD_DOWN_MS = 10000,
        HOLD_DOWN_STEPS = 5, /* up to 160 s */
        FLAPS_FORGOTTEN_MS = 600000,
        READ_GAP_MS = 3000,     /* after a longer gap, the API may have been unavailable to the kubelet too */
        RENEWAL_LATE_MS = 5000, /* after it was due */
        SETTLE_MS = 15000,      /* the kubelet compares the status of its pods every 10 s */
};

static void undo_verdict(struct evidence *e, int64_t now_ms) {
        if (!e->lost)
                return;
        if (now_ms - e->returned_ms > FLAPS_FORGOTTEN_MS)
                e->flaps = 0;
        e->flaps += e->flaps < HOLD_DOWN_STEPS;
        e->returned_ms = now_ms;
        e->lost = false;
}

void evidence_answer(struct evidence *e, int64_t late_ms, int64_t now_ms) {
        undo_verdict(e, now_ms);
        e->answered = true;
        e->silent = 0;
        e->crowded = false;
        /* TCP's slow start doubles a queue within one round trip, and a full queue drops probes. */
        e->patient_until_ms = now_ms + (2 * late_ms < LOSS_LATE_MS ? 2 * late_ms : LOSS_LATE_MS);
}

void evidence_probe(struct evidence *e, bool answered, int64_t now_ms) {
        if (answered)
                evidence_answer(e, 0, now_ms);
        if (answered || now_ms < e->patient_until_ms)
                return;
        if (++e->silent == 1)
                e->silent_ms = now_ms;
        else if (e->silent == LOSS_SUSPECT_ROUNDS) /* an earlier renewal says nothing about this silence */
                e->lease = (struct lease_evidence){ 0 };
}

void evidence_lease(struct evidence *e, int64_t stamp, int64_t period_ms, int64_t now_ms) {
        struct lease_evidence *l = &e->lease;
        bool renewed = stamp ? l->read_ms && stamp != l->stamp : e->answered && !e->silent;
        bool gap = !l->read_ms || (LOSS_GUARD(OUTAGE) && now_ms - l->read_ms > READ_GAP_MS);

        if (gap || evidence_is_stale(e))
                l->alive_ms = 0;
        if (gap || renewed)
                l->unchanged_ms = now_ms;
        if (renewed) {
                l->renewed_ms = now_ms;
                l->alive_ms = l->alive_ms ? l->alive_ms : now_ms;
                if (LOSS_GUARD(RENEWAL))
                        undo_verdict(e, now_ms);
        }
        e->departure.over |= stamp != e->departure.stamp;
        l->stamp = stamp;
        l->period_ms = period_ms;
        l->read_ms = now_ms;
}

void evidence_crowd(struct evidence *e, size_t suspects, size_t nodes) {
        bool too_many = LOSS_GUARD(LIMIT) && suspects > 1 && suspects * 100 > nodes * LIMIT_PERCENT;

        e->crowded = e->silent && (too_many || (LOSS_GUARD(LATCH) && e->crowded));
}

void evidence_announcement(struct evidence *e, int64_t stamp, int64_t now_ms) {
        if (stamp != e->departure.stamp)
                e->departure = (struct departure_evidence){ .stamp = stamp, .seen_ms = now_ms };
}

void evidence_reboot(struct evidence *e) {
        e->flaps = 0;
}

bool evidence_is_silent(const struct evidence *e, unsigned rounds, int64_t now_ms) {
        return !e->exempt && (e->answered || !LOSS_GUARD(ANSWERED)) &&
               e->silent >= (LOSS_GUARD(SILENCE) ? rounds : 1) && now_ms - e->silent_ms < LOSS_WINDOW_MS;
}

bool evidence_is_stale(const struct evidence *e) {
        return e->lease.stamp &&
               e->lease.read_ms - e->lease.unchanged_ms > e->lease.period_ms + RENEWAL_LATE_MS;
}

bool evidence_is_back(const struct evidence *e, int64_t now_ms) {
        if (!LOSS_GUARD(SETTLE))
                return !e->silent;
        return e->lease.alive_ms && e->lease.renewed_ms - e->lease.alive_ms >= SETTLE_MS &&
               now_ms - e->lease.renewed_ms < LOSS_ROUND_MS;
}

bool evidence_may_be_departing(const struct evidence *e, int64_t now_ms) {
        const struct departure_evidence *d = &e->departure;

        return !e->exempt && d->stamp && !d->over && now_ms - d->seen_ms < LOSS_DEPARTURE_MS;
}

bool evidence_is_departing(const struct evidence *e, int64_t now_ms) {
        return evidence_may_be_departing(e, now_ms) && e->lease.stamp == e->departure.stamp &&
               now_ms - e->lease.read_ms < READ_GAP_MS;
}

bool ballot_observe(struct ballot_age *b, uint64_t serial, int64_t previous_read_ms, int64_t now_ms) {
        if (serial != b->serial)
                *b = (struct ballot_age){ serial, previous_read_ms };
        return !LOSS_GUARD(FRESH) || (b->written_ms && now_ms - b->written_ms < BALLOT_LIFE_MS);
}

static bool is_held_down(const struct evidence *e, int64_t now_ms) {
        return LOSS_GUARD(HOLD_DOWN) && e->flaps && now_ms - e->returned_ms < HOLD_DOWN_MS << (e->flaps - 1);
}

static bool shows_life(const struct evidence *e, const struct loss_view *v) {
        return (LOSS_GUARD(AGENT) && v->vetoed) ||
               (LOSS_GUARD(RENEWAL) && e->lease.renewed_ms && !evidence_is_stale(e));
}

static enum loss_action action_of(const struct evidence *e, const struct loss_view *v) {
        if (!evidence_is_silent(e, LOSS_VOTE_ROUNDS, v->now_ms) ||
            (LOSS_GUARD(MAJORITY) && 2 * v->votes <= v->members))
                return LOSS_NONE;
        if (e->crowded)
                return LOSS_TOO_MANY;
        if (LOSS_GUARD(MODE) && !v->may_act)
                return LOSS_REPORTED;
        if (is_held_down(e, v->now_ms))
                return LOSS_HELD_DOWN;
        if (LOSS_GUARD(STALE) && !(evidence_is_stale(e) && v->now_ms - e->lease.read_ms < READ_GAP_MS))
                return LOSS_WITHDRAWN;
        return v->long_grace ? LOSS_WITHDRAWN : LOSS_NOT_READY;
}

struct verdict loss_decide(struct evidence *e, const struct loss_view *v) {
        struct verdict verdict = { LOSS_NONE, false };

        if (!evidence_is_silent(e, LOSS_BALLOT_ROUNDS, v->now_ms) || shows_life(e, v))
                return verdict;
        verdict.action = action_of(e, v);
        verdict.dns = !v->may_act || verdict.action == LOSS_HELD_DOWN || (v->members == 2 && !e->crowded);
        e->lost |= verdict.action == LOSS_WITHDRAWN || verdict.action == LOSS_NOT_READY;
        return verdict;
}
