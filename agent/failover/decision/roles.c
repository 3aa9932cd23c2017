#include "agent/failover/decision/roles.h"
#include <stdio.h>
#include <sys/param.h>

#define MS(n) ((uint64_t)(n) * 1000)

enum {
        SLOW_MS = 100, /* etcd's heartbeat interval */
        SLOW_FACTOR = 4,
};
constexpr unsigned FAST_MS = SLOW_MS / SLOW_FACTOR;
constexpr uint64_t SLOW_US = MS(8000); /* longer than one reading is valid, so a single stall is not enough */
constexpr uint64_t UNUSABLE_US = MS(4000);
constexpr uint64_t PATIENT_US = MS(60000); /* for faults that overload, a start or planned work can explain */
constexpr uint64_t STUCK_US = MS(2200);    /* longer than TCP needs to resume after a second without a link */
/* A member that is diverted by mistake must see the fault in the end. */
constexpr uint64_t DIVERT_US = MS(10000);
constexpr uint64_t RETRY_US = MS(3000);

struct view {
        const struct health_node *node;
        const struct takeover *takeover;
        const struct takeover_member *members;
        const struct health_item *api;
        size_t self, n;
        uint64_t now_us;
};

/* ---- the other members ---- */

/* Returns NULL for this member, and for one that is unreachable. */
static const struct exchange_peer *peer_at(const struct view *v, size_t i) {
        const struct exchange_peer *p = exchange_find(&v->node->exchange, v->takeover->list.v[i].id);

        return i != v->self && p && exchange_fresh(p, v->now_us) ? p : NULL;
}

static bool is_in_maintenance(const struct view *v, const struct exchange_peer *p) {
        return is_within(p->maintenance_us, EXCHANGE_FRESH_US, v->now_us);
}

static bool serves(const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);

        if (!p || p->report.witness || !rank_serves(p->report.rank) || is_in_maintenance(v, p))
                return false;
        return !v->members[i].report.roles.fault && v->node->standing.view.votes[i].works;
}

/* Returns 0 unless the member's etcd runs, and has recently stored entries of the log. */
static unsigned fsync_ms_of(const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);
        const struct exchange_check *etcd = p ? &p->report.check[HEALTH_ETCD] : NULL;

        if (!etcd || etcd->last == HEALTH_REFUSED || etcd->last == HEALTH_DOWN)
                return 0;
        return v->members[i].report.roles.fsync_ms;
}

/* Returns the time within which a majority stores an entry without this member, or 0 if none does. */
static unsigned usual_fsync_ms(const struct view *v) {
        unsigned usual = 0;

        for (size_t i = 0; i < v->n; i++) {
                const unsigned ms = fsync_ms_of(v, i);
                size_t as_fast = 0;

                for (size_t k = 0; k < v->n; k++)
                        as_fast += fsync_ms_of(v, k) > 0 && fsync_ms_of(v, k) <= ms;
                if (2 * as_fast > v->n && (!usual || ms < usual))
                        usual = ms;
        }
        return usual;
}

/* ---- the disk ---- */

static uint64_t delay_us(const struct roles *r, uint64_t usual_us, uint64_t now_us) {
        return is_within(r->busy_us, SLOW_US, now_us) ? PATIENT_US : usual_us;
}

static bool has_slow_disk(const struct roles *r, uint64_t now_us) {
        return r->very_slow_disk || has_lasted(r->slow_since_us, delay_us(r, SLOW_US, now_us), now_us);
}

static void judge_disk(struct roles *r, const struct view *v, unsigned ms) {
        const unsigned usual_ms = ms >= SLOW_MS ? usual_fsync_ms(v) : 0;
        const bool is_slow = usual_ms > 0 && ms >= SLOW_FACTOR * usual_ms;

        r->usual_fsync_ms = (uint16_t)usual_ms;
        track(&r->slow_since_us, is_slow, v->now_us);
        /* Near the limit, the fault takes as long to clear as to be confirmed. */
        r->very_slow_disk &= usual_ms > 0;
        track(&r->disk_changed_since_us, r->very_slow_disk != (is_slow && ms >= VERY_SLOW_MS), v->now_us);
        if (has_lasted(r->disk_changed_since_us, delay_us(r, SLOW_US, v->now_us), v->now_us)) {
                r->very_slow_disk = !r->very_slow_disk;
                r->disk_changed_since_us = 0;
        }
        for (size_t i = 0; !is_slow && i < v->n; i++)
                if (ms >= SLOW_MS || (v->members[i].report.roles.leads && fsync_ms_of(v, i) >= SLOW_MS))
                        r->shared_slow_us = v->now_us;
}

void roles_amend(const struct roles *r, unsigned fsync_ms, struct health_result *result,
                 char text[HEALTH_REASON]) {
        const bool answers = result->outcome == HEALTH_OK;

        if (!r->very_slow_disk || (!answers && result->outcome != HEALTH_TIMEOUT))
                return;
        snprintf(text, HEALTH_REASON, "%sslow disk: fsync takes %u ms, but %u ms on most members",
                 answers ? "" : "no response, and a ", fsync_ms, r->usual_fsync_ms);
        result->detail = text;
        result->fault = answers ? HEALTH_FAULT_SLOW_DISK : HEALTH_FAULT_DISK_TIMEOUT;
        if (answers) {
                result->outcome = HEALTH_ERROR;
                result->impact = HEALTH_MINOR;
        }
}

/* ---- etcd's leadership ---- */

static enum takeover_answer own_answer(const struct view *v) {
        return takeover_answer(v->takeover, v->self, v->self, TAKEOVER_BY_NODE_IP);
}

/* A slow leader delays the check of every member, so then only its fsync shows that a member works. */
static bool etcd_works(const struct roles *r, const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);

        if (!p || is_in_maintenance(v, p))
                return false;
        if (has_slow_disk(r, v->now_us))
                return fsync_ms_of(v, i) > 0;
        return p->report.check[HEALTH_ETCD].last == HEALTH_OK || p->report.fault == HEALTH_FAULT_SLOW_DISK;
}

/* Tells whether a member would have a quorum without this one. Two followers may not reach each other. */
static bool has_quorum(const struct roles *r, const struct view *v, size_t i) {
        size_t votes = 0;

        for (size_t k = 0; k < v->n; k++)
                votes += etcd_works(r, v, k) && !v->members[i].rounds[k][TAKEOVER_ETCD] &&
                         !v->members[k].rounds[i][TAKEOVER_ETCD];
        return etcd_works(r, v, i) && 2 * votes > v->n;
}

/* Tells whether a member may get the leadership. A witness would only pass it on. */
static bool may_lead(const struct roles *r, const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);

        if (!p || p->report.witness || v->members[i].lossy || !has_quorum(r, v, i))
                return false;
        /* A slow leader spoils the ranks of all members, so then only the member's disk counts. */
        if (has_slow_disk(r, v->now_us))
                return fsync_ms_of(v, i) <= MAX(r->usual_fsync_ms, FAST_MS);
        return serves(v, i);
}

/* Compares two members that may lead. */
static bool leads_better(const struct roles *r, const struct view *v, size_t i, size_t than) {
        const struct exchange_peer *a = peer_at(v, i), *b = peer_at(v, than);
        /* In steps of FAST_MS, so that a small difference between the disks does not override the rank. */
        const unsigned a_fsync = fsync_ms_of(v, i) / FAST_MS, b_fsync = fsync_ms_of(v, than) / FAST_MS;

        assert(a && b);
        /* The target of a failed transfer is the last choice. */
        if (a->id == r->failed_successor || b->id == r->failed_successor)
                return b->id == r->failed_successor;
        if (a_fsync != b_fsync)
                return a_fsync < b_fsync;
        return a->report.rank < b->report.rank;
}

/* Returns the ID of the best member that may lead, or 0. Among equals, the first in the list wins. */
static uint64_t best_successor(const struct roles *r, const struct view *v) {
        size_t best = v->self;

        for (size_t i = 0; i < v->n; i++)
                if (may_lead(r, v, i) && (best == v->self || leads_better(r, v, i, best)))
                        best = i;
        return best == v->self ? 0 : v->takeover->list.v[best].id;
}

/* A fault that ends with the leadership was probably its load, and would follow it from member to member. */
static void review_transfer(struct roles *r, const struct view *v) {
        const bool is_cured = !r->slow_since_us && !v->node->standing.view.node_ip.unusable;

        r->transfers.count = is_cured ? r->transfers.count + 1 : 0;
        back_off(&r->transfers, false, PENALTY_US, r->transferred_us);
        r->transferred_us = 0;
}

/* If the leader loses packets, etcd's small heartbeats may still arrive, and prevent an election. */
static void judge_leadership(struct roles *r, const struct view *v, bool leads) {
        const bool drops = takeover_loses_packets(v->takeover, v->self) &&
                           !is_within(r->shared_slow_us, RECENT_US, v->now_us);
        const bool is_slow = has_slow_disk(r, v->now_us);

        track(&r->drops_since_us, drops && best_successor(r, v), v->now_us);
        if (has_lasted(r->transferred_us, SLOW_US, v->now_us))
                review_transfer(r, v);
        r->successor = 0;
        if (!leads || v->now_us < r->transfers.until_us)
                return;
        /* One more round confirms lost packets, because the members have already waited for 2 s. */
        if (!is_slow && !has_lasted(r->drops_since_us, delay_us(r, TAKEOVER_ROUND_US, v->now_us), v->now_us))
                return;
        r->successor = best_successor(r, v);
        r->leader_fault = is_slow ? ROLE_FAULT_DISK : ROLE_FAULT_UNUSABLE;
}

void roles_transferred(struct roles *r, uint64_t successor, enum transfer_result result, uint64_t now_us) {
        const bool succeeded = result == TRANSFER_DONE;

        assert(successor != 0);
        back_off(&r->transfers, false, result == TRANSFER_FAILED ? RETRY_US : PENALTY_US, now_us);
        r->transfers.count += !succeeded;
        r->transferred_us = succeeded ? now_us : 0;
        r->failed_successor = succeeded ? 0 : successor;
        r->successor = 0;
}

/* ---- the reads ---- */

static bool another_reads_quickly(const struct view *v) {
        for (size_t i = 0; i < v->n; i++)
                if (peer_at(v, i) && reads_are_quick_on(v->takeover, i))
                        return true;
        return false;
}

static bool load_explains(const struct roles *r, const struct view *v, enum takeover_answer failure) {
        return !r->slow_since_us &&
               standing_is_overloaded(&v->node->standing, v->node->health, failure, v->now_us);
}

static void judge_reads(struct roles *r, const struct view *v, const struct reads *reads) {
        const bool stalls = reads_state(reads, v->now_us) == TAKEOVER_READS_STALL;
        const bool is_alone = stalls && another_reads_quickly(v);
        const bool is_overloaded = load_explains(r, v, TAKEOVER_ANSWER_TIMEOUT);
        const bool is_excused = is_overloaded || !r->started || v->takeover->shuts_down ||
                                is_within(r->busy_us, SLOW_US, v->now_us);

        track(&r->stalls_since_us, stalls, v->now_us);
        track(&r->alone_since_us, is_alone && reads_are_late(reads, v->now_us), v->now_us);
        if (has_lasted(r->alone_since_us, READS_SPREAD_US, v->now_us) && !is_excused &&
            has_lasted(reads->waiting_us, reads->late_us + STUCK_US, v->now_us))
                r->stuck = true;
        else if (!stalls || !is_within(reads->long_wait_us, HEALTH_RECOVERY_US, v->now_us))
                r->stuck = false;
        r->diverts = is_alone && !is_overloaded && is_within(r->stalls_since_us, DIVERT_US, v->now_us);
        diversion_step(&r->diversion, r->diverts, v->node, v->takeover, reads, v->now_us);
}

/* ---- the endpoint ---- */

/* Disks that delay all members fail the followers' /readyz first, although the leader is no better. */
static bool waits_for_shared_disks(const struct roles *r, const struct view *v) {
        return is_within(r->shared_slow_us, RECENT_US, v->now_us) && own_answer(v) != TAKEOVER_ANSWER_QUICK &&
               takeover_etcd_can_cause(v->node->standing.view.node_ip.cause);
}

static enum role_fault find_fault(const struct roles *r, const struct view *v) {
        const struct standing *s = &v->node->standing;

        if (!v->node->health->params.enabled[HEALTH_API_SERVER] ||
            !v->members[v->self].report.answers.present)
                return ROLE_FAULT_NONE;
        if (r->refused)
                return ROLE_FAULT_DOWN;
        if (r->very_slow_disk)
                return ROLE_FAULT_DISK;
        if (s->view.node_ip.stuck || (s->view.node_ip.unusable && !waits_for_shared_disks(r, v)))
                return ROLE_FAULT_UNUSABLE;
        /* The members' requests are anonymous, so only the local check finds a wrong client CA. */
        if (s->rejects && v->api->last == HEALTH_ERROR && (s->status == 401 || s->status >= 500))
                return ROLE_FAULT_REJECTS;
        return ROLE_FAULT_NONE;
}

static uint64_t endpoint_delay_us(const struct roles *r, const struct view *v, enum role_fault fault) {
        const struct standing *s = &v->node->standing;
        const bool is_paused = reset_pause_left_us(&r->pause, v->now_us) > 0;
        const bool is_overloaded = fault == ROLE_FAULT_UNUSABLE && load_explains(r, v, s->view.node_ip.cause);

        if (r->endpoint_fault || fault == ROLE_FAULT_DISK)
                return 0;
        if (fault == ROLE_FAULT_UNUSABLE && is_paused && v->api->fault == HEALTH_TIMEOUT)
                return VRRP_NEVER;
        if (r->stuck)
                return 0;
        return is_overloaded || !r->started ? PATIENT_US : delay_us(r, UNUSABLE_US, v->now_us);
}

/* A server that starts is not in the Service yet, and must not be withdrawn just as it adds itself. */
static void follow_start(struct roles *r, const struct view *v) {
        const bool refused = v->api->last == HEALTH_REFUSED;
        const enum takeover_answer answer = own_answer(v);

        if (r->refused && !refused) {
                r->started = false;
                r->endpoint_fault = ROLE_FAULT_NONE;
                r->unusable_since_us = 0;
        }
        r->refused = refused;
        r->started |= takeover_answer_works(answer) || answer == TAKEOVER_ANSWER_UNTRUSTED;
}

/* A hang that ends soon after the reset may have been a pod's load, which is now elsewhere. A stall or a slow
 * disk does not count: it also ends by itself, as when etcd restarts. */
static enum own_server review_reset(const struct roles *r, const struct view *v, enum role_fault fault) {
        const bool hang_ended = v->api->fault == HEALTH_TIMEOUT && (!fault || v->api->last == HEALTH_OK);

        if (r->aborts && hang_ended && is_within(r->withdrawn_since_us, PENALTY_US, v->now_us))
                return SERVER_RELIEVED;
        return fault || r->stalls_since_us || v->api->last != HEALTH_OK ? SERVER_TROUBLED : SERVER_WORKS;
}

static void judge_endpoint(struct roles *r, const struct view *v) {
        const enum role_fault fault = find_fault(r, v);
        const bool is_ending = r->refused || v->takeover->shuts_down;
        bool is_withdrawn = false, has_better, is_due;

        reset_pause_step(&r->pause, v->takeover, v->self, review_reset(r, v, fault), v->now_us);
        for (size_t i = 0; fault && i < v->n; i++) {
                if (!serves(v, i))
                        continue;
                r->other_served_us = v->now_us;
                is_withdrawn |= v->members[i].report.roles.withdrew;
        }
        /* The pods leave only if another server serves now. One late answer must not bring them back. */
        if (r->endpoint_fault)
                has_better = is_within(r->other_served_us, RECENT_US, v->now_us);
        else
                has_better = r->other_served_us == v->now_us;
        track(&r->unusable_since_us, fault && has_better, v->now_us);
        is_due = has_lasted(r->unusable_since_us, endpoint_delay_us(r, v, fault), v->now_us);
        r->endpoint_fault = is_due ? fault : ROLE_FAULT_NONE;
        track(&r->withdrawn_since_us, r->endpoint_fault && is_withdrawn, v->now_us);
        /* A server that shuts down finishes its requests. One that has crashed has no connections. */
        r->aborts = has_lasted(r->withdrawn_since_us, KUBE_PROXY_US, v->now_us) && !is_ending;
}

bool roles_withdraws(const struct roles *r, const struct takeover *t, size_t node) {
        assert(node < t->list.n);
        return !r->endpoint_fault && t->members[node].reachable && t->members[node].report.roles.fault;
}

void roles_withdrew(struct roles *r, uint64_t now_us) {
        r->withdrew_us = now_us;
}

void roles_step(struct roles *r, const struct health_node *n, const struct takeover *t,
                const struct etcd_disk *disk, const struct reads *reads, uint64_t now_us) {
        const size_t self = takeover_index(t, n->exchange.self);
        const struct view v = {
                n, t, t->members, &n->health->item[HEALTH_API_SERVER], self, t->list.n, now_us
        };

        assert(n->joined);
        if (v.self == t->list.n)
                return;
        if (disk->busy || n->self.maintenance)
                r->busy_us = now_us;
        follow_start(r, &v);
        judge_disk(r, &v, etcd_disk_fsync_ms(disk, now_us));
        judge_leadership(r, &v, disk->leads);
        judge_reads(r, &v, reads);
        judge_endpoint(r, &v);
        assert(r->successor != n->exchange.self && (r->endpoint_fault || !r->aborts));
}

struct takeover_roles roles_report(const struct roles *r, const struct etcd_disk *disk,
                                   const struct reads *reads, uint64_t now_us) {
        struct takeover_roles report = { .leads = disk->leads,
                                         .withdrew = is_within(r->withdrew_us, EXCHANGE_FRESH_US, now_us),
                                         .stuck = r->stuck,
                                         .reads = reads_state(reads, now_us),
                                         .fault = r->endpoint_fault,
                                         .fsync_ms = etcd_disk_fsync_ms(disk, now_us) };

        reset_pause_report(&r->pause, now_us, &report);
        return report;
}
