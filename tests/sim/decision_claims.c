#include "tests/sim/decision_claims.h"
#include "agent/failover/status/tolerance.h"
#include <sys/param.h>

enum { STEP_US = 50000 };
#define LIMIT_US      US_SEC(10)
#define LONG_LIMIT_US US_SEC(35)
#define KNOWN_US      US_SEC(20) /* by then, the members have probed a backup */
#define WORKED_US     US_SEC(7)  /* by then, they have noticed that the VIP works */
#define PATIENT_US    US_SEC(68) /* by then, even a master that has just started gives up its pods */
#define REPEATED_US   US_SEC(300)
#define MINOR_US      US_SEC(72) /* the kubelet has the longest delay */
#define SETTLE_US     US_SEC(80) /* for each member, which may get the VIP twice */

const char *const claim_texts[CLAIMS] = {
        [CLAIM_ONE_HOLDER] = "at most one member has the VIP",
        [CLAIM_SERVES] = "the VIP serves within 10 s, or 35 s under overload or after repeated moves",
        [CLAIM_LEAVES_RELAPSES] = "the outages of a holder that keeps failing add up to at most 35 s",
        [CLAIM_LEAVES_MINOR] = "the VIP leaves a minor fault for a master without one",
        [CLAIM_NOT_WORSE] = "the VIP never moves to a master that is known to serve worse",
        [CLAIM_MOVES_END] = "the moves end if any master can serve",
        [CLAIM_FEW_MOVES] = "shared faults and overload cause few moves",
        [CLAIM_TOLERANCE] = "\"can tolerate a failure\" is true for the next fault",
        [CLAIM_KEEPS_ROLES] = "a master that serves keeps etcd's leadership and its pods",
        [CLAIM_PODS_LEAVE] = "pods are told to leave a master that does not serve, if another one does",
        [CLAIM_NEXT_LEADER] = "no witness, slow disk or known lossy master is given etcd's leadership",
        [CLAIM_SLOW_LEADER] = "a slow leader hands etcd over if a majority is faultless",
};

const char *history_fault_name(enum us_fault fault) {
        static const char *const names[US_FAULTS] = {
                "power",     "isolated",    "etcd-exits",   "etcd-hangs", "kubelet", "disk-space",
                "slow-disk", "path",        "crash",        "hang",       "no-etcd", "client-ca",
                "firewall",  "certificate", "vip-firewall", "kms",        "standby", "slow",
                "stalls",    "load-slow",   "load-stalls",  "load-hang",
        };

        return names[fault];
}

void history_violate(struct history *h, enum claim claim) {
        if (h->w.trace && !(h->violated >> claim & 1))
                fprintf(h->w.trace, "%8.2f VIOLATED: %s\n", (double)h->w.now_us / 1e6, claim_texts[claim]);
        h->violated |= 1U << claim;
}

void history_set(struct history *h, size_t member, enum us_fault fault, bool on) {
        struct us_world *w = &h->w;

        for (size_t i = 0; i < w->n; i++) {
                if (member == US_NONE ? i >= w->n - w->witness : i != member)
                        continue;
                if (w->trace)
                        fprintf(w->trace, "%8.2f n%zu %s %s\n", (double)w->now_us / 1e6, i,
                                on ? "FAULT" : "HEALED", history_fault_name(fault));
                if (!on && us_has(w, i, fault))
                        h->cannot_us[i] = 0; /* the members have yet to find its other faults */
                us_set_fault(w, i, fault, on);
        }
        h->changed_us = w->now_us;
        h->outage_us = 0;
}

bool history_vip_serves(const struct history *h) {
        return h->w.m[h->w.holder].has_vip && us_can_serve(&h->w, h->w.holder);
}

/* Such a fault shows only while the master holds the VIP. */
static bool has_hidden_fault(const struct us_world *w, size_t i) {
        return us_has(w, i, US_VIP_FIREWALL) || us_has(w, i, US_LOAD_HANG);
}

static bool is_able(const struct us_world *w, size_t i) {
        return us_can_serve(w, i) && !us_has(w, i, US_STANDBY);
}

static bool has_able_master(const struct us_world *w) {
        for (size_t i = 0; i < w->n; i++)
                if (is_able(w, i))
                        return true;
        return false;
}

/* Returns how many of the first n members have had no fault for that long. */
static size_t count_faultless(const struct history *h, size_t n, uint64_t duration_us) {
        size_t count = 0;

        for (size_t i = 0; i < n; i++)
                count += h->faultless_us[i] >= duration_us;
        return count;
}

static bool is_owed(const struct history *h) {
        const bool is_slow = us_has(&h->w, h->w.holder, US_SLOW) || us_has(&h->w, h->w.holder, US_LOAD_SLOW);

        /* Only the local check has a client certificate, and it does not wait for this server's rejection. */
        if (is_slow && us_has(&h->w, h->w.holder, US_CLIENT_CA))
                return false;
        return has_able_master(&h->w);
}

static bool has_long_limit(const struct history *h) {
        const uint64_t now_us = h->w.now_us - h->outage_us;

        if (h->overload_us && h->overload_us + KNOWN_US > now_us)
                return true;
        /* The second term is for a successor that has failed too. */
        return (h->moves_us[1] && h->moves_us[1] + REPEATED_US > now_us) || h->moves_us[0] > now_us;
}

static void judge_outage(struct history *h) {
        const bool serves = history_vip_serves(h);
        bool is_long;

        h->works_us = serves ? h->works_us + STEP_US : 0;
        h->hopeless_us = is_owed(h) ? 0 : h->hopeless_us + STEP_US;
        h->outage_us = !serves && is_owed(h) ? h->outage_us + STEP_US : 0;
        is_long = has_long_limit(h);
        h->longest_us[is_long] = MAX(h->longest_us[is_long], h->outage_us);
        if (h->outage_us > (is_long ? LONG_LIMIT_US : LIMIT_US))
                history_violate(h, CLAIM_SERVES);
}

/* Unlike the clock of an outage, this one does not start again when a fault changes. */
static void judge_relapses(struct history *h) {
        if (h->works_us >= WORKED_US || count_faultless(h, h->w.n - h->w.witness, WORKED_US) == 0)
                h->relapsing_us = 0;
        else if (h->outage_us)
                h->relapsing_us += STEP_US;
        if (h->relapsing_us > LONG_LIMIT_US)
                history_violate(h, CLAIM_LEAVES_RELAPSES);
}

static void judge_minor_faults(struct history *h) {
        const unsigned minor = 1U << US_KUBELET | 1U << US_DISK_SPACE | 1U << US_SLOW_DISK | 1U << US_KMS;
        const struct us_world *w = &h->w;
        const uint64_t constant_us = w->now_us - MAX(h->changed_us, w->moved_us);
        /* A master that was elected with its fault has published it, and then vip.preempt decides. */
        const bool may_stay =
                w->preempt == VRRP_PREEMPT_NEVER && w->m[w->holder].health.published != VRRP_HEALTHY;

        if (2 * count_faultless(h, w->n, KNOWN_US) <= w->n)
                return;
        if (constant_us > LONG_LIMIT_US && us_has(w, w->leader, US_SLOW_DISK))
                history_violate(h, CLAIM_SLOW_LEADER);
        if (constant_us > MINOR_US && w->servers[w->holder].faults & minor && !may_stay)
                history_violate(h, CLAIM_LEAVES_MINOR);
}

static void judge_successor(struct history *h, size_t i) {
        const struct us_world *w = &h->w;
        const size_t next = w->m[i].roles.successor - 1;
        const bool is_slow = us_has(w, next, US_SLOW_DISK) &&
                             w->now_us > w->servers[next].since_us[US_SLOW_DISK] + LIMIT_US;
        const bool is_no_faster = is_slow && w->m[i].roles.leader_fault == ROLE_FAULT_DISK;

        if (next >= w->n - w->witness || is_no_faster || h->lossy_us[next] >= KNOWN_US)
                history_violate(h, CLAIM_NEXT_LEADER);
}

static void observe_masters(struct history *h) {
        const struct us_world *w = &h->w;

        for (size_t i = 0; i < w->n; i++) {
                const bool overloaded = w->servers[i].faults >> US_SLOW != 0 || us_has(w, i, US_SLOW_DISK);
                const bool is_proven = !w->servers[i].since_us[US_VIP_FIREWALL] || w->m[i].has_vip;

                if (overloaded)
                        h->overload_us = w->now_us;
                h->faultless_us[i] =
                        !w->servers[i].faults && us_etcd_works(w, i) ? h->faultless_us[i] + STEP_US : 0;
                h->lossy_us[i] = w->servers[i].faults == 1U << US_FIREWALL && us_etcd_works(w, i)
                                         ? h->lossy_us[i] + STEP_US
                                         : 0;
                h->can_us[i] = is_able(w, i) && is_proven && !overloaded ? h->can_us[i] + STEP_US : 0;
                h->cannot_us[i] =
                        us_can_serve(w, i) || has_hidden_fault(w, i) ? 0 : h->cannot_us[i] + STEP_US;
        }
}

static void judge_move(struct history *h) {
        h->moves_us[1] = h->moves_us[0];
        h->moves_us[0] = h->w.now_us;
        h->relapsing_us = 0;
        if (has_hidden_fault(&h->w, h->w.holder)) /* for the members, this fault begins now */
                h->outage_us = 0;
        /* A member that has just started does not vote yet. If the majority needs it, the first to ask wins.
         */
        for (size_t i = 0; i < h->w.n; i++)
                if (!us_has(&h->w, i, US_POWER) &&
                    h->w.now_us < h->w.servers[i].since_us[US_POWER] + US_SEC(1) / 2)
                        return;
        for (size_t i = 0; i < h->w.n; i++)
                if (h->cannot_us[h->w.holder] >= KNOWN_US && h->can_us[i] >= KNOWN_US)
                        history_violate(h, CLAIM_NOT_WORSE);
}

static bool has_broken_path(const struct us_world *w) {
        for (size_t i = 0; i < w->n; i++)
                if (us_has(w, i, US_PATH))
                        return true;
        return false;
}

/* A master whose VIP has failed may still have its penalty. */
static bool has_good_master(const struct history *h) {
        for (size_t i = 0; i < h->w.n; i++)
                if (h->sound_us[i] >= PATIENT_US && h->w.m[i].node.standing.facts.rank == RANK_GOOD)
                        return true;
        return false;
}

static void judge_roles(struct history *h) {
        const struct us_world *w = &h->w;
        const bool is_clear = !has_broken_path(w);

        for (size_t i = 0; i < w->n - w->witness; i++) {
                const struct roles *r = &w->m[i].roles;
                const bool is_known =
                        h->cannot_us[i] >= PATIENT_US && w->now_us >= h->changed_us + PATIENT_US;

                h->sound_us[i] = is_clear && us_can_serve(w, i) && !us_has(w, i, US_SLOW_DISK)
                                         ? h->sound_us[i] + STEP_US
                                         : 0;
                if (h->sound_us[i] >= LIMIT_US && (r->endpoint_fault || r->successor))
                        history_violate(h, CLAIM_KEEPS_ROLES);
                if (r->successor && i == w->leader)
                        judge_successor(h, i);
                if (is_known && us_is_connected(w, i) && w->now_us >= h->overload_us + PATIENT_US &&
                    has_good_master(h) && !r->endpoint_fault)
                        history_violate(h, CLAIM_PODS_LEAVE);
        }
}

void history_run(struct history *h, uint64_t duration_us) {
        for (const uint64_t end_us = h->w.now_us + duration_us; h->w.now_us < end_us;) {
                const size_t holder = h->w.holder;

                observe_masters(h);
                us_run(&h->w, STEP_US);
                if (h->w.holder != holder)
                        judge_move(h);
                judge_outage(h);
                judge_relapses(h);
                judge_minor_faults(h);
                judge_roles(h);
        }
        if (h->w.two_holders)
                history_violate(h, CLAIM_ONE_HOLDER);
}

void history_settle(struct history *h, uint64_t quiet_us) {
        while (!h->violated && (h->outage_us || h->w.now_us < MAX(h->changed_us, h->w.moved_us) + quiet_us)) {
                history_run(h, US_SEC(1));
                if (MIN(h->hopeless_us, h->w.now_us - h->changed_us) >= MAX(quiet_us, LONG_LIMIT_US))
                        return;
                if (h->w.moved_us > h->changed_us + h->w.n * SETTLE_US)
                        history_violate(h, CLAIM_MOVES_END);
        }
}

static int tolerance_on(const struct us_world *w, const struct us_member *m) {
        struct status_cluster c = { .facts = facts_all(fact_good()),
                                    .n = w->n,
                                    .complete = true,
                                    .kubernetes = true,
                                    .has_vip = true,
                                    .majority_election = true,
                                    .takeover = m->takeover.problems };
        struct status_verdict verdict;

        for (size_t i = 0; i < w->n; i++) {
                const struct exchange_peer *peer = exchange_find(&m->node.exchange, i + 1);
                const struct exchange_report *r = peer ? &peer->report : &m->node.told;

                c.masters[i] = (struct status_master){ .name = m->takeover.list.v[i].name,
                                                       .reason = "",
                                                       .health = STATUS_UNREACHABLE,
                                                       .vip_member = true,
                                                       .self = i == m->index,
                                                       .witness = m->takeover.list.v[i].witness,
                                                       .standby = r->standby };
                if (m->takeover.members[i].reachable)
                        status_master_health(&c.masters[i], health_class_name(r->class), r->fault, r->reason);
        }
        status_verdict(&c, &verdict);
        return verdict.tolerance;
}

bool history_promises_tolerance(const struct history *h) {
        for (size_t i = 0; i < h->w.n; i++)
                if (!us_has(&h->w, i, US_POWER) && tolerance_on(&h->w, &h->w.m[i]) > 0)
                        return true;
        return false;
}
