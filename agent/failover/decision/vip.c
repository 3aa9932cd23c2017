#include "agent/failover/decision/vip.h"
#include <assert.h>
#include <sys/param.h>

#define MS(n) ((uint64_t)(n) * 1000)

enum { TIE_US = 100000 }; /* the spread of the answers to one round of requests */

/* Load follows the VIP: the others are faster than a busy server only because they have no clients. The
 * causes that load can explain therefore have long delays. No delay, and no damping, exceeds 30 s. */
static const struct rule {
        uint64_t delay_us; /* for which both the cause and the proof must have lasted */
        enum proof proof;
        bool minor; /* only a good master is better */
} rules[CAUSES] = {
        /* Found by the holder's own checks: */
        [CAUSE_CRASH] = { 0, PROOF_NONE, false },
        [CAUSE_HANG] = { 0, PROOF_CHECKS, false },
        [CAUSE_BUSY_HANG] = { MS(5000), PROOF_CHECKS, false },
        [CAUSE_STALLS] = { MS(30000), PROOF_CHECKS, true },
        [CAUSE_ERROR] = { MS(3000), PROOF_CHECKS, false },
        [CAUSE_MINOR] = { MS(3000), PROOF_CHECKS, true },
        [CAUSE_KMS] = { MS(25000), PROOF_CHECKS, true }, /* each server caches this check for 20 s */
        /* Found by the members' requests, of which the first two have already waited for 2 s: */
        [CAUSE_NOT_READY] = { MS(1000), PROOF_QUICK, false },
        [CAUSE_DROPS] = { MS(2000), PROOF_QUICK, false },
        [CAUSE_REJECTS] = { MS(2500), PROOF_QUICK, false },
        [CAUSE_UNUSABLE_BACKUP] = { MS(5000), PROOF_QUICK, false },
        [CAUSE_STUCK] = { 0, PROOF_QUICK, false }, /* roles.c has confirmed it */
        /* Any fault that may stop the service, even under overload; and one that keeps returning: */
        [CAUSE_LASTING] = { MS(25000), PROOF_WORKS, false },
        [CAUSE_RELAPSES] = { MS(25000), PROOF_STEADY, true },
};

static bool ranks_before(const struct candidate *a, const struct candidate *b) {
        if (a->tried_us != b->tried_us && rank_serves(a->rank) && rank_serves(b->rank))
                return a->tried_us < b->tried_us;
        if (a->rank != b->rank)
                return a->rank < b->rank;
        if (a->class != b->class)
                return a->class < b->class;
        return a->priority != b->priority ? a->priority > b->priority : a->id > b->id;
}

/* Tells whether another candidate serves while this one might not. That candidate is worth waiting for, even
 * if it shows its proof later. */
static bool is_outranked(const struct decision_facts *f, const struct candidate *doubtful) {
        for (const struct candidate *c = f->candidates; c < f->candidates + f->n; c++)
                if (!rank_serves(doubtful->rank) && rank_serves(c->rank))
                        return true;
        return false;
}

static bool awaits_better(const struct decision_facts *f, const struct candidate *than) {
        for (const struct candidate *c = f->candidates; c < f->candidates + f->n; c++)
                if (c->checks == CHECKS_AWAITED && ranks_before(c, than))
                        return true;
        return false;
}

static struct decision stay(enum stay_reason reason, uint64_t deadline_us) {
        return (struct decision){ .reason = reason, .deadline_us = deadline_us };
}

static struct decision consider(const struct decision_facts *f, enum cause cause, const struct candidate *c,
                                uint64_t now_us) {
        const struct rule *rule = &rules[cause];
        const uint64_t due_us = MAX(f->since_us[cause], c->since_us[rule->proof]) + rule->delay_us;
        const uint64_t damped_us = rule->proof == PROOF_CHECKS ? f->damped_until_us : c->retry_us;
        const bool is_proven = c->since_us[rule->proof] && (!rule->minor || c->rank == RANK_GOOD);

        if (!is_proven || (cause != CAUSE_LASTING && is_outranked(f, c)))
                return stay(STAY_UNPROVEN, VRRP_NEVER);
        if (rule->proof == PROOF_CHECKS && f->load_follows)
                return stay(STAY_LOAD_FOLLOWS, VRRP_NEVER);
        if (rule->proof != PROOF_NONE && MAX(now_us, due_us) < damped_us)
                return stay(STAY_DAMPED, damped_us);
        if (now_us < due_us)
                return stay(STAY_CONFIRMING, due_us);
        if (rule->proof == PROOF_CHECKS && c->checks != CHECKS_PASS)
                return stay(STAY_MEASURING, VRRP_NEVER);
        if (rule->proof == PROOF_CHECKS && now_us < f->gathered_us && awaits_better(f, c))
                return stay(STAY_MEASURING, f->gathered_us);
        return (struct decision){ .successor = c->id, .cause = cause, .deadline_us = VRRP_NEVER };
}

static struct decision nearer(struct decision a, struct decision b) {
        if (a.successor || b.successor)
                return a.successor ? a : b;
        return stay(MAX(a.reason, b.reason), MIN(a.deadline_us, b.deadline_us));
}

struct decision decision_about(const struct decision_facts *f, const struct candidate *c, uint64_t now_us) {
        struct decision result = stay(STAY_NO_CAUSE, VRRP_NEVER);

        assert(c >= f->candidates && c < f->candidates + f->n && c->rank < RANKS);
        if (c->rank >= f->rank)
                return stay(f->rank == RANK_GOOD ? STAY_NO_FAULT : STAY_NONE_BETTER, VRRP_NEVER);
        for (enum cause cause = 0; cause < CAUSES; cause++)
                if (f->since_us[cause])
                        result = nearer(result, consider(f, cause, c, now_us));
        return result;
}

struct decision decision_make(const struct decision_facts *f, uint64_t now_us) {
        struct decision result = stay(f->rank == RANK_GOOD ? STAY_NO_FAULT : STAY_NONE_BETTER, VRRP_NEVER);
        const struct candidate *best = NULL;

        for (const struct candidate *c = f->candidates; c < f->candidates + f->n; c++) {
                const struct decision d = decision_about(f, c, now_us);

                if (d.successor && (!best || ranks_before(c, best)))
                        best = c;
                result = best == c ? d : nearer(result, d);
        }
        /* A better candidate whose proof came a moment later could preempt the successor. */
        for (const struct candidate *c = f->candidates; best && c < f->candidates + f->n; c++)
                if (ranks_before(c, best) && decision_about(f, c, now_us + TIE_US).successor) {
                        best = c;
                        result.successor = c->id;
                }
        return result;
}

const struct candidate *decision_target(const struct decision_facts *f, uint64_t id, bool force) {
        const enum rank worst = force ? RANK_DOWN : MIN(f->rank, RANK_NOT_SERVING);
        const struct candidate *best = NULL;

        for (const struct candidate *c = f->candidates; c < f->candidates + f->n; c++) {
                if (c->id == id)
                        return force || c->rank <= worst ? c : NULL;
                if (!id && c->rank <= worst && (!best || ranks_before(c, best)))
                        best = c;
        }
        return best;
}
