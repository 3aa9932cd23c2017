#include "agent/failover/decision/vip.h"
#include <sys/param.h>

#define MS(n) ((uint64_t)(n)*1000)

/* Load follows the VIP: the others are faster than a busy server only because they have no clients. The
 * causes that load can explain therefore have long delays. No delay, and no damping, exceeds 30 s. */
static const struct rule {
        uint64_t delay_us;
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
        /* Any fault that may stop the service, even under overload: */
        [CAUSE_LASTING] = { MS(25000), PROOF_WORKS, false },
};

static bool ranks_before(const struct candidate *a, const struct candidate *b) {
        if (a->rank != b->rank)
                return a->rank < b->rank;
        if (a->class != b->class)
                return a->class < b->class;
        return a->priority != b->priority ? a->priority > b->priority : a->id > b->id;
}

static bool is_better(const struct decision_facts *f, const struct rule *rule, const struct candidate *c) {
        return c->rank < f->rank && c->since_us[rule->proof] && (!rule->minor || c->rank == RANK_GOOD);
}

/* An outage that the members confirm is damped only if the next move is likely to repeat it. */
static bool is_damped(const struct decision_facts *f, const struct rule *rule, const struct candidate *c) {
        if (rule->proof == PROOF_NONE)
                return false;
        return rule->proof == PROOF_CHECKS || f->came_with_vip || (f->repeated && c->class == VRRP_FAILED);
}

/* A master that serves is worth waiting for, even if a doubtful one shows its proof first. */
static bool is_outranked(const struct decision_facts *f, const struct candidate *doubtful) {
        for (const struct candidate *c = f->candidates; c < f->candidates + f->n; c++)
                if (doubtful->rank >= RANK_DOUBTFUL && c->rank < RANK_DOUBTFUL)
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

        if (!is_better(f, rule, c) || (cause != CAUSE_LASTING && is_outranked(f, c)))
                return stay(STAY_NONE_BETTER, VRRP_NEVER);
        if (rule->proof == PROOF_CHECKS && f->load_follows)
                return stay(STAY_LOAD_FOLLOWS, VRRP_NEVER);
        if (now_us < due_us)
                return stay(STAY_CONFIRMING, due_us);
        if (now_us < f->damped_until_us && is_damped(f, rule, c))
                return stay(STAY_DAMPED, f->damped_until_us);
        if (rule->proof == PROOF_CHECKS && c->checks != CHECKS_PASS)
                return stay(STAY_MEASURING, VRRP_NEVER);
        if (rule->proof == PROOF_CHECKS && now_us < f->gathered_us && awaits_better(f, c))
                return stay(STAY_MEASURING, f->gathered_us);
        return (struct decision){ .successor = c->id, .cause = cause, .deadline_us = VRRP_NEVER };
}

struct decision decision_make(const struct decision_facts *f, uint64_t now_us) {
        struct decision result = stay(f->rank == RANK_GOOD ? STAY_NO_FAULT : STAY_NONE_BETTER, VRRP_NEVER);
        const struct candidate *best = NULL;

        for (enum cause cause = 0; cause < CAUSES; cause++)
                for (size_t i = 0; f->since_us[cause] && i < f->n; i++) {
                        const struct decision d = consider(f, cause, &f->candidates[i], now_us);

                        if (d.successor && (!best || ranks_before(&f->candidates[i], best))) {
                                best = &f->candidates[i];
                                result = d;
                        } else if (!best) {
                                result = stay(MAX(result.reason, d.reason),
                                              MIN(result.deadline_us, d.deadline_us));
                        }
                }
        return result;
}

const char *decision_stay_text(enum stay_reason reason) {
        static const char *const texts[STAY_REASONS] = {
                [STAY_NO_FAULT] = "the fault has cleared",
                [STAY_NONE_BETTER] = "no other master is healthier",
                [STAY_CONFIRMING] = "the VIP moves if this lasts",
                [STAY_LOAD_FOLLOWS] = "the load follows the VIP",
                [STAY_DAMPED] = "the VIP has just moved",
                [STAY_MEASURING] = "no other master does better",
        };

        return texts[reason];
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

enum vrrp_class decision_election_class(enum rank rank, enum vrrp_class published, bool holds) {
        if (rank >= (holds ? RANK_DOWN : RANK_DOUBTFUL))
                return VRRP_FAILED;
        return holds ? MIN(published, VRRP_DEGRADED) : published;
}
