/* Checks the clients' view (agent/failover/health/takeover.h) in random histories. Each has three to five
 * members, one kind of fault, and a claim about it. In all of them, at most one member has the VIP.
 *
 *      usability_sim SEED HISTORIES    exit status 0 if the claims hold
 *      usability_sim SEED              prints one history */
#include "agent/base/util/macros.h"
#include "tests/sim/random.h"
#include "tests/sim/usability_world.h"
#include <stdlib.h>

enum { DETECTION_S = 8, LONG_S = 200 };

struct history {
        struct us_world w;
        uint64_t random;
        size_t holder; /* before the fault */
};

static size_t pick(struct history *h, size_t n) {
        return n ? sim_splitmix(&h->random) % n : 0;
}

static enum takeover_answer pick_failure(struct history *h) {
        return (enum takeover_answer)(TAKEOVER_ANSWER_TIMEOUT +
                                      pick(h, TAKEOVER_ANSWERS - TAKEOVER_ANSWER_TIMEOUT));
}

static size_t masters(const struct history *h) {
        return h->w.n - h->w.witness;
}

static size_t pick_backup(struct history *h) {
        return (h->holder + 1 + pick(h, masters(h) - 1)) % masters(h);
}

static void set_path(struct history *h, size_t observer, size_t master, enum takeover_answer answer) {
        h->w.by_node_ip[observer][master] = h->w.by_vip[observer][master] = answer;
}

/* Only a fault of the server itself also shows on its own machine. */
static void break_master(struct history *h, size_t master, enum takeover_answer answer) {
        const bool local = answer == TAKEOVER_ANSWER_NONE || answer == TAKEOVER_ANSWER_NOT_READY ||
                           answer == TAKEOVER_ANSWER_UNTRUSTED;

        for (size_t i = 0; i < h->w.n; i++)
                if (i != master || local)
                        set_path(h, i, master, answer);
}

static void break_vip(struct history *h, size_t master, enum takeover_answer answer) {
        for (size_t i = 0; i < h->w.n; i++)
                h->w.by_vip[i][master] = answer;
}

static bool all_report_outage(const struct history *h) {
        for (size_t i = 0; i < h->w.n; i++)
                if (!takeover_find(&h->w.m[i].takeover.problems, TAKEOVER_VIP_UNUSABLE))
                        return false;
        return true;
}

static bool all_are_healthy(const struct history *h) {
        for (size_t i = 0; i < h->w.n; i++)
                if (h->w.m[i].health.published != VRRP_HEALTHY)
                        return false;
        return true;
}

static bool moves_in_time(struct history *h) {
        us_run(&h->w, US_SEC(DETECTION_S));
        return h->w.moves == 1;
}

/* ---- the claims ---- */

static bool broken_holder(struct history *h) {
        break_master(h, h->holder, pick_failure(h));
        if (!moves_in_time(h))
                return false;
        us_run(&h->w, US_SEC(30));
        if (h->w.moves != 1)
                return false;
        break_master(h, h->holder, TAKEOVER_ANSWER_NONE);
        us_run(&h->w, US_SEC(10));
        return all_are_healthy(h);
}

/* The broken backup may have the highest priority, and is too old to find out that it is broken. With
 * `preempt: always`, nothing keeps it from taking the VIP. */
static bool broken_holder_and_old_backup(struct history *h) {
        const size_t old = pick_backup(h);

        if (masters(h) < 3 || h->w.preempt == VRRP_PREEMPT_ALWAYS)
                return true;
        h->w.m[old].old = true;
        us_run(&h->w, US_SEC(2));
        break_master(h, h->holder, TAKEOVER_ANSWER_UNTRUSTED);
        break_master(h, old, pick_failure(h));
        return moves_in_time(h) && h->w.holder != old;
}

static bool blocked_vip(struct history *h) {
        break_vip(h, h->holder, pick_failure(h));
        if (!moves_in_time(h))
                return false;
        us_run(&h->w, US_SEC(24));
        if (h->w.moves != 1)
                return false;
        break_vip(h, h->holder, TAKEOVER_ANSWER_NONE);
        us_run(&h->w, US_SEC(15));
        return all_are_healthy(h);
}

/* Only `preempt: always` returns the VIP to the repaired master. */
static bool blocked_vip_after_repair(struct history *h) {
        if (h->w.preempt != VRRP_PREEMPT_ALWAYS)
                return true;
        break_master(h, h->holder, pick_failure(h));
        us_run(&h->w, US_SEC(30));
        break_master(h, h->holder, TAKEOVER_ANSWER_NONE);
        break_vip(h, h->holder, pick_failure(h));
        us_run(&h->w, US_SEC(30));
        break_vip(h, h->holder, TAKEOVER_ANSWER_NONE);
        us_run(&h->w, US_SEC(30));
        return all_are_healthy(h);
}

static bool broken_backup(struct history *h) {
        const size_t broken = pick_backup(h);

        break_master(h, broken, pick_failure(h));
        us_run(&h->w, US_SEC(20));
        if (h->w.moves != 0)
                return false;
        us_set_fault(&h->w, h->holder, US_POWER, true);
        us_run(&h->w, US_SEC(20));
        return h->w.moves == 1 && (h->w.holder != broken || masters(h) == 2);
}

static bool shared_fault(struct history *h) {
        const enum takeover_answer answer = pick_failure(h);
        const size_t first = pick(h, masters(h));

        for (size_t i = 0; i < masters(h); i++) {
                break_master(h, (first + i) % masters(h), answer);
                us_run(&h->w, pick(h, US_SEC(1) / masters(h)));
        }
        us_run(&h->w, US_SEC(45));
        return h->w.moves == 0 && all_are_healthy(h) && all_report_outage(h);
}

static bool shared_vip_fault(struct history *h) {
        for (size_t i = 0; i < masters(h); i++)
                break_vip(h, i, pick_failure(h));
        us_run(&h->w, US_SEC(30));
        if (h->w.moves >= masters(h))
                return false;
        for (int second = 0; second < 150; second++) {
                us_run(&h->w, US_SEC(1));
                if (!all_report_outage(h))
                        return false;
        }
        if (h->w.moves > 6 * masters(h))
                return false;
        for (size_t i = 0; i < masters(h); i++)
                break_vip(h, i, TAKEOVER_ANSWER_NONE);
        us_run(&h->w, US_SEC(35));
        return all_are_healthy(h);
}

static bool broken_path(struct history *h) {
        const size_t backup = pick_backup(h);

        set_path(h, backup, h->holder, pick_failure(h));
        if (pick(h, 2))
                set_path(h, h->holder, backup, pick_failure(h));
        us_run(&h->w, US_SEC(45));
        return h->w.moves == 0 && all_are_healthy(h);
}

static bool overload(struct history *h) {
        h->w.m[h->holder].own_check_us = 300000;
        for (size_t i = 0; i < h->w.n; i++)
                set_path(h, i, h->holder, pick(h, 2) ? TAKEOVER_ANSWER_TIMEOUT : TAKEOVER_ANSWER_NOT_READY);
        us_run(&h->w, US_SEC(25));
        return h->w.moves == 0;
}

static void break_at_random(struct history *h) {
        const size_t percent = 10 + pick(h, 60), cut_percent = pick(h, 3) ? 0 : 10;

        for (size_t i = 0; i < h->w.n; i++) {
                h->w.m[i].old = pick(h, 8) == 0;
                for (size_t j = 0; j < h->w.n; j++) {
                        if (pick(h, 100) < percent)
                                set_path(h, i, j, pick_failure(h));
                        if (pick(h, 100) < 20)
                                h->w.by_vip[i][j] = pick(h, 3) ? pick_failure(h) : TAKEOVER_ANSWER_NONE;
                        h->w.cut[i][j] = pick(h, 100) < cut_percent;
                }
        }
}

/* With `preempt: always`, a master that only the VIP has failed on takes it back, at intervals that grow. One
 * attempt of each master fits into the second period, and is two moves. */
static bool any_fault(struct history *h) {
        const unsigned allowed = h->w.preempt == VRRP_PREEMPT_ALWAYS ? 2 * ((unsigned)masters(h) - 1) : 0;
        bool has_served = false;

        break_at_random(h);
        us_run(&h->w, US_SEC(LONG_S));
        h->w.moves = 0;
        for (int second = 0; second < LONG_S; second++) {
                us_run(&h->w, US_SEC(1));
                has_served |= h->w.m[h->w.holder].node.standing.has_served;
        }
        return h->w.moves <= (has_served ? allowed : masters(h) * LONG_S / 30);
}

static const struct claim {
        bool (*holds)(struct history *h);
        const char *text;
} claims[] = {
        { broken_holder, "the VIP leaves an unusable holder once and within 8 s, and the master recovers" },
        { broken_holder_and_old_backup, "the successor is usable, also beside an older release" },
        { blocked_vip, "the VIP leaves a holder that blocks only the VIP, and does not return at once" },
        { blocked_vip_after_repair, "an earlier fault of another kind does not lengthen that wait" },
        { broken_backup, "an unusable backup is not elected while a usable one exists" },
        { shared_fault, "a shared fault moves nothing, and every member reports the outage" },
        { shared_vip_fault,
          "if all masters block only the VIP, it tries each once in 30 s, and no penalty grows" },
        { broken_path, "a broken path between the holder and one backup moves nothing" },
        { overload, "an overloaded holder keeps the VIP" },
        { any_fault, "the moves end under any constant fault, unless the VIP serves nobody" },
        { any_fault, "the moves end under any constant fault, unless the VIP serves nobody" },
        { any_fault, "the moves end under any constant fault, unless the VIP serves nobody" },
};

/* Returns the violated claim, or NULL. */
static const char *run_history(unsigned long seed, FILE *trace) {
        static struct history h;
        const struct claim *claim = &claims[seed % ARRAY_SIZE(claims)];
        bool holds;

        h = (struct history){ .random = seed, .w.trace = trace };
        h.w.n = 3 + pick(&h, US_MEMBERS - 2);
        h.w.witness = pick(&h, 4) == 0;
        h.w.preempt = (enum vrrp_preempt)pick(&h, 3);
        us_start(&h.w, &h.random);
        us_run(&h.w, US_SEC(10) + pick(&h, US_SEC(10)));
        if (h.w.holder == US_NONE || !all_are_healthy(&h))
                return "the members start";
        if (trace)
                fprintf(trace, "%8.2f %zu members, %zu masters, preempt %d. Claim: %s\n",
                        (double)h.w.now_us / 1e6, h.w.n, masters(&h), h.w.preempt, claim->text);
        h.holder = h.w.holder;
        h.w.moves = 0;
        holds = claim->holds(&h);
        if (h.w.two_holders)
                return "at most one member has the VIP";
        return holds ? NULL : claim->text;
}

static bool claims_hold(unsigned long first, unsigned long n) {
        for (unsigned long seed = first; seed < first + n; seed++) {
                const char *violated = run_history(seed, NULL);

                if (violated) {
                        printf("VIOLATED: %s\nto see it: usability_sim %lu\n", violated, seed);
                        return false;
                }
        }
        printf("the claims hold in %lu histories\n", n);
        return true;
}

int main(int argc, char **argv) {
        const unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;

        if (argc == 2)
                return run_history(seed, stdout) != NULL;
        if (argc == 3)
                return !claims_hold(seed, strtoul(argv[2], NULL, 10));
        fputs("usage: usability_sim SEED [HISTORIES]\n", stderr);
        return 3;
}
