/* Checks the claims of decision_claims.h for the whole decision about the place of the VIP:
 *
 * - each shared fault and each overload alone, with a limit on the moves;
 * - a hang after several crashes;
 * - a fault that has followed the VIP for minutes, and then ends on one backup only;
 * - faults that come and go;
 * - every ordered pair of faults on every placement, for three masters and for two with a witness. The first
 *   fault persists, or has just healed, or has just begun;
 * - random longer histories of four and five members.
 *
 *      decision_sim SEED HISTORIES         exit status 0 if the claims hold
 *      decision_sim SEED HISTORIES NAME    prints one history; `PREFIX*` checks some without printing
 *
 * The seed chooses the phases of all timers, and the preemption policy for each first fault. */
#include "agent/base/util/macros.h"
#include "tests/sim/decision_claims.h"
#include "tests/sim/random.h"
#include <stdlib.h>
#include <sys/param.h>

enum { NAME_SIZE = 96, PLACEMENTS_MAX = 4 * US_FAULTS, RANDOM_EVENTS = 12, RANDOM_FAULTS = 3 };
enum order { PERSISTS, HEALED, BEGUN, ORDERS };

struct placement {
        enum us_fault fault;
        size_t member; /* US_NONE: all masters */
};
struct run {
        unsigned long seed;
        const char *only; /* the history to print, or NULL */
        uint64_t random;
        struct history h, saved;
        unsigned long histories, violations[CLAIMS];
        uint64_t longest_us[2];
};

static uint64_t pick(struct run *r, uint64_t n) {
        return n ? sim_splitmix(&r->random) % n : 0;
}

static bool is_traced(const struct run *r) {
        return r->only && !strchr(r->only, '*');
}

/* Returns false if no history with this prefix is wanted. The name alone decides the random numbers. */
static bool begin(struct run *r, const char *name) {
        r->random = r->seed;
        for (const char *c = name; *c; c++)
                r->random = sim_splitmix(&r->random) + (unsigned char)*c;
        if (r->only && !is_traced(r))
                return !strncmp(r->only, name, MIN(strlen(name), strlen(r->only) - 1));
        return !r->only || !strncmp(r->only, name, strlen(name));
}

static void start_world(struct run *r, size_t n, bool witness, enum vrrp_preempt preempt) {
        r->h = (struct history){
                .w = { .n = n, .witness = witness, .preempt = preempt, .trace = is_traced(r) ? stdout : NULL }
        };
        if (is_traced(r))
                printf("%zu members, preempt %d\n", n, preempt);
        us_start(&r->h.w, &r->random);
        us_run(&r->h.w, US_SEC(15) + pick(r, US_SEC(10)));
        r->h.w.moves = 0;
}

static void finish(struct run *r, const char *name) {
        r->histories++;
        for (size_t i = 0; i < ARRAY_SIZE(r->longest_us); i++)
                r->longest_us[i] = MAX(r->longest_us[i], r->h.longest_us[i]);
        for (enum claim c = 0; c < CLAIMS; c++)
                if (r->h.violated >> c & 1) {
                        r->violations[c]++;
                        printf("%s VIOLATES: %s\n", name, claim_texts[c]);
                }
}

/* ---- single faults ---- */

static void run_shared(struct run *r, enum us_fault fault, unsigned most) {
        char name[NAME_SIZE];

        snprintf(name, sizeof name, "shared/%s", history_fault_name(fault));
        if (!begin(r, name))
                return;
        start_world(r, 3, false, VRRP_PREEMPT_HEALTH);
        history_set(&r->h, US_NONE, fault, true);
        history_run(&r->h, US_SEC(290));
        if (r->h.w.moves)
                printf("%s: %u moves in 290 s\n", name, r->h.w.moves);
        if (r->h.w.moves > most)
                history_violate(&r->h, CLAIM_FEW_MOVES);
        finish(r, name);
}

/* A VIP that serves nobody keeps trying: each master at most every 30 s, or one every 30 s if they hang. */
static void run_all_shared(struct run *r) {
        static const unsigned most[US_FAULTS] = {
                [US_CRASH] = 2,       [US_VIP_FIREWALL] = 20, [US_LOAD_SLOW] = 3,
                [US_LOAD_STALLS] = 5, [US_LOAD_HANG] = 13,
        };

        for (enum us_fault fault = US_ETCD_EXITS; fault < US_FAULTS; fault++)
                run_shared(r, fault, most[fault]);
}

static void run_hang_after_crashes(struct run *r) {
        if (!begin(r, "hang-after-crashes"))
                return;
        start_world(r, 3, false, VRRP_PREEMPT_HEALTH);
        for (int i = 0; i < 8; i++) {
                const size_t holder = r->h.w.holder;

                history_set(&r->h, holder, US_CRASH, true);
                history_run(&r->h, US_SEC(5));
                history_set(&r->h, holder, US_CRASH, false);
                history_run(&r->h, US_SEC(5));
        }
        history_set(&r->h, r->h.w.holder, US_HANG, true);
        history_run(&r->h, US_SEC(300));
        finish(r, "hang-after-crashes");
}

static void run_partial_repair(struct run *r, size_t n, bool witness, enum us_fault fault, size_t backup) {
        char name[NAME_SIZE];

        snprintf(name, sizeof name, "repair/%zu%s/%s/%zu", n, witness ? "w" : "", history_fault_name(fault),
                 backup);
        if (!begin(r, name))
                return;
        start_world(r, n, witness, (enum vrrp_preempt)pick(r, 3));
        history_set(&r->h, US_NONE, fault, true);
        history_run(&r->h, US_SEC(60) + pick(r, US_SEC(240)));
        history_set(&r->h, (r->h.w.holder + backup) % (n - witness), fault, false);
        history_run(&r->h, (n - witness - 1) * US_SEC(35));
        /* With `preempt: always`, the VIP returns to the other masters after each of their penalties. */
        if (r->h.w.preempt != VRRP_PREEMPT_ALWAYS) {
                if (!history_vip_serves(&r->h))
                        history_violate(&r->h, CLAIM_SERVES);
                history_settle(&r->h, US_SEC(40));
        }
        finish(r, name);
}

/* The fault lasts for 3 to 4 s, and pauses for 2 s. On all masters at once, it must not move the VIP. */
static void run_intermittent(struct run *r, size_t n, bool witness, enum us_fault fault, bool shared) {
        char name[NAME_SIZE];
        uint64_t duration_us;
        size_t member;

        snprintf(name, sizeof name, "intermittent/%zu%s/%s@%s", n, witness ? "w" : "",
                 history_fault_name(fault), shared ? "all" : "holder");
        if (!begin(r, name))
                return;
        start_world(r, n, witness, VRRP_PREEMPT_HEALTH);
        member = shared ? US_NONE : r->h.w.holder;
        duration_us = US_SEC(3) + pick(r, 3) * 500000;
        for (int i = 0; i < 24; i++) {
                history_set(&r->h, member, fault, true);
                history_run(&r->h, duration_us);
                history_set(&r->h, member, fault, false);
                history_run(&r->h, US_SEC(2));
        }
        if (r->h.w.moves > (shared ? 0U : 1U))
                history_violate(&r->h, CLAIM_FEW_MOVES);
        finish(r, name);
}

static void run_changing(struct run *r, size_t n, bool witness) {
        for (size_t backup = 1; backup < n - witness; backup++) {
                run_partial_repair(r, n, witness, US_VIP_FIREWALL, backup);
                run_partial_repair(r, n, witness, US_LOAD_HANG, backup);
        }
        for (enum us_fault fault = US_CRASH; fault <= US_VIP_FIREWALL; fault++)
                run_intermittent(r, n, witness, fault, false);
        /* Not a firewall: the probes of one master can fall into its pauses, so that this one looks better.
         */
        run_intermittent(r, n, witness, US_NO_ETCD, true);
        run_intermittent(r, n, witness, US_CLIENT_CA, true);
        run_intermittent(r, n, witness, US_CERTIFICATE, true);
}

/* ---- pairs ---- */

static size_t list_placements(bool witness, struct placement ret[PLACEMENTS_MAX]) {
        size_t n = 0;

        for (enum us_fault fault = 0; fault < US_FAULTS; fault++) {
                const size_t members = witness && fault >= US_CRASH ? 2 : 3;

                for (size_t i = 0; fault < US_LOAD_SLOW && i < members; i++)
                        ret[n++] = (struct placement){ fault, i };
                if (fault >= US_KUBELET && fault != US_PATH && fault != US_STANDBY)
                        ret[n++] = (struct placement){ fault, US_NONE };
        }
        return n;
}

static void append_placement(char name[NAME_SIZE], const char *prefix, struct placement p) {
        static const char *const members[] = { "n0", "n1", "n2", [US_NONE] = "all" };

        snprintf(name, NAME_SIZE, "%.60s/%s@%s", prefix, history_fault_name(p.fault), members[p.member]);
}

/* Returns how long the VIP must stay in its place before all delays of a fault have passed. */
static uint64_t quiet_us(enum us_fault fault) {
        if (fault == US_KUBELET)
                return US_SEC(70);
        if (fault == US_SLOW_DISK)
                return US_SEC(22);
        return fault >= US_VIP_FIREWALL && fault != US_STANDBY ? US_SEC(40) : US_SEC(15);
}

static void run_second(struct run *r, const char *prefix, enum order order, struct placement first,
                       struct placement second) {
        char name[NAME_SIZE];
        bool promised;

        append_placement(name, prefix, second);
        if (!begin(r, name))
                return;
        r->h = r->saved;
        if (order != PERSISTS)
                history_set(&r->h, first.member, first.fault, order == BEGUN);
        history_run(&r->h, pick(r, US_SEC(order == PERSISTS ? 2 : 8)));
        /* No probe can find a firewall for the VIP on a backup. */
        promised = order == PERSISTS && first.fault != US_VIP_FIREWALL && history_promises_tolerance(&r->h);
        history_set(&r->h, second.member, second.fault, true);
        history_settle(&r->h, quiet_us(second.fault));
        if (promised && second.member != US_NONE && !history_vip_serves(&r->h))
                history_violate(&r->h, CLAIM_TOLERANCE);
        finish(r, name);
}

static void run_pairs(struct run *r, bool witness, enum order order) {
        static const char *const orders[ORDERS] = { "persists", "healed", "begun" };
        struct placement all[PLACEMENTS_MAX];
        const size_t n = list_placements(witness, all);
        char prefix[NAME_SIZE], name[NAME_SIZE];

        snprintf(prefix, sizeof prefix, "%s/%s", witness ? "witness" : "masters", orders[order]);
        for (size_t i = 0; i < n; i++) {
                append_placement(name, prefix, all[i]);
                if (!begin(r, name))
                        continue;
                start_world(r, 3, witness, (enum vrrp_preempt)pick(r, 3));
                if (order != BEGUN) {
                        history_set(&r->h, all[i].member, all[i].fault, true);
                        history_run(&r->h, order == PERSISTS || all[i].fault == US_KUBELET ? US_SEC(75)
                                                                                           : US_SEC(20));
                }
                r->saved = r->h;
                for (size_t k = 0; k < n; k++)
                        run_second(r, name, order, all[i], all[k]);
        }
}

/* ---- random histories ---- */

static struct placement pick_placement(struct run *r) {
        const struct us_world *w = &r->h.w;
        const enum us_fault fault = (enum us_fault)pick(r, US_FAULTS);

        if (fault >= US_LOAD_SLOW || (fault >= US_KUBELET && pick(r, 8) == 0))
                return (struct placement){ fault, US_NONE };
        return (struct placement){ fault, pick(r, 2) ? w->holder : pick(r, w->n - w->witness) };
}

static void run_random(struct run *r, unsigned long number) {
        struct placement present[RANDOM_FAULTS] = { 0 };
        char name[NAME_SIZE];

        snprintf(name, sizeof name, "random/%06lu", number);
        if (!begin(r, name))
                return;
        start_world(r, number % 5 < 2 ? 4 : US_MEMBERS, number % 4 == 0, (enum vrrp_preempt)(number % 3));
        for (int i = 0; i < RANDOM_EVENTS; i++) {
                struct placement *p = &present[pick(r, RANDOM_FAULTS)];

                history_set(&r->h, p->member, p->fault, false);
                *p = pick_placement(r);
                history_set(&r->h, p->member, p->fault, true);
                history_run(&r->h, pick(r, US_SEC(45)));
        }
        history_settle(&r->h, US_SEC(40));
        finish(r, name);
}

static bool summarize(const struct run *r) {
        unsigned long violations = 0;

        printf("%lu histories; longest outage %.1f s, or %.1f s under overload or after repeated moves\n",
               r->histories, (double)r->longest_us[0] / 1e6, (double)r->longest_us[1] / 1e6);
        for (enum claim c = 0; c < CLAIMS; c++) {
                printf("%6lu violate: %s\n", r->violations[c], claim_texts[c]);
                violations += r->violations[c];
        }
        return r->histories && !violations;
}

int main(int argc, char **argv) {
        static struct run r;

        if (argc != 3 && argc != 4) {
                fputs("usage: decision_sim SEED HISTORIES [NAME]\n", stderr);
                return 3;
        }
        r.seed = strtoul(argv[1], NULL, 10);
        r.only = argv[3];
        run_all_shared(&r);
        run_hang_after_crashes(&r);
        run_changing(&r, 3, true);
        for (size_t n = 3; n <= US_MEMBERS; n++)
                run_changing(&r, n, false);
        for (enum order order = 0; order < ORDERS; order++) {
                run_pairs(&r, false, order);
                run_pairs(&r, true, order);
        }
        for (unsigned long i = 0; i < strtoul(argv[2], NULL, 10); i++)
                run_random(&r, i);
        return !summarize(&r);
}
