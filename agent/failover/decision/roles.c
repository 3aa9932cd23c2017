#include "agent/failover/decision/roles.h"
#include "agent/failover/decision/since.h"
#include <stdio.h>
#include <sys/param.h>

#define MS(n) ((uint64_t)(n)*1000)

enum {
        SLOW_MS = 100,      /* etcd's heartbeat interval */
        VERY_SLOW_MS = 250, /* each write through that master then takes half a second */
        SLOW_FACTOR = 4,
        PAUSE_STEPS = 3,
};
#define SLOW_US     MS(8000) /* longer than one reading is valid, so a single stall is not enough */
#define DROPS_US    MS(1000) /* the members have already waited for 2 s */
#define UNUSABLE_US MS(4000)
#define PATIENT_US  MS(60000) /* for faults that overload, a start or planned work can explain */
#define PROXY_US    MS(1500)  /* kube-proxy updates its rules once a second */
#define RECENT_US   MS(5000)
#define RETRY_US    MS(3000) /* this pause and the next are four times as long after each fruitless transfer */
#define PAUSE_US    MS(30000)
#define CURED_US    MS(10000)
#define FORGET_US   MS(3600000)

struct view {
        const struct health_node *node;
        const struct takeover *takeover;
        size_t self;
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

        if (!p || p->report.witness || p->report.rank > RANK_IMPAIRED || is_in_maintenance(v, p))
                return false;
        return !v->takeover->members[i].report.roles.fault && v->node->standing.view.votes[i].works;
}

/* Returns 0 unless the member's etcd runs, and has recently stored entries of the log. */
static unsigned fsync_ms_of(const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);
        const struct exchange_check *etcd = p ? &p->report.check[HEALTH_ETCD] : NULL;

        if (!etcd || etcd->last == HEALTH_REFUSED || etcd->last == HEALTH_DOWN)
                return 0;
        return v->takeover->members[i].report.roles.fsync_ms;
}

/* Returns the time within which a majority stores an entry without this member, or 0 if none does. */
static uint16_t usual_fsync_ms(const struct view *v) {
        const size_t n = v->takeover->list.n;
        unsigned usual = 0;

        for (size_t i = 0; i < n; i++) {
                const unsigned ms = fsync_ms_of(v, i);
                size_t as_fast = 0;

                for (size_t k = 0; k < n; k++)
                        as_fast += fsync_ms_of(v, k) > 0 && fsync_ms_of(v, k) <= ms;
                if (2 * as_fast > n && (!usual || ms < usual))
                        usual = ms;
        }
        return (uint16_t)usual;
}

/* ---- the disk ---- */

static uint64_t delay_us(const struct roles *r, uint64_t usual_us, uint64_t now_us) {
        return is_within(r->busy_us, SLOW_US, now_us) ? PATIENT_US : usual_us;
}

/* A confirmed fault lasts until the time has fallen to half of its limit. */
static bool exceeds(const struct roles *r, unsigned limit_ms, bool confirmed, uint64_t *since_us,
                    uint64_t now_us) {
        const unsigned ms = (confirmed ? 2U : 1U) * r->fsync_ms, usual_ms = r->usual_fsync_ms;

        track(since_us, usual_ms > 0 && ms >= MAX(limit_ms, SLOW_FACTOR * usual_ms), now_us);
        return has_lasted(*since_us, confirmed ? 0 : delay_us(r, SLOW_US, now_us), now_us);
}

static bool has_slow_leader(const struct view *v) {
        for (size_t i = 0; i < v->takeover->list.n; i++) {
                const struct takeover_roles *its = &v->takeover->members[i].report.roles;

                if (its->leads && its->fsync_ms >= SLOW_MS)
                        return true;
        }
        return false;
}

static void judge_disk(struct roles *r, const struct view *v, const struct etcd_disk *disk) {
        r->fsync_ms = etcd_disk_fsync_ms(disk, v->now_us);
        r->usual_fsync_ms = r->fsync_ms >= SLOW_MS / 2 ? usual_fsync_ms(v) : 0;
        r->slow_disk = exceeds(r, SLOW_MS, r->slow_disk, &r->slow_since_us, v->now_us);
        r->very_slow_disk = exceeds(r, VERY_SLOW_MS, r->very_slow_disk, &r->very_slow_since_us, v->now_us);
        if (!r->slow_since_us && (r->fsync_ms >= SLOW_MS || has_slow_leader(v)))
                r->shared_slow_us = v->now_us;
}

void roles_amend(const struct roles *r, struct health_result *result, char text[HEALTH_REASON]) {
        const bool answers = result->outcome == HEALTH_OK;

        if (!r->slow_disk || (!answers && result->outcome != HEALTH_TIMEOUT))
                return;
        snprintf(text, HEALTH_REASON, "%sslow disk: fsync takes %u ms, but %u ms on most members",
                 answers ? "" : "no response, and a ", r->fsync_ms, r->usual_fsync_ms);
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

/* Tells whether the network loses the requests to an API server that works. etcd's heartbeats are small, so
 * they may still arrive, and prevent an election. */
static bool loses_packets(const struct view *v) {
        const struct takeover_votes *votes = &v->node->standing.view.node_ip;

        return votes->unusable && votes->cause == TAKEOVER_ANSWER_TIMEOUT &&
               own_answer(v) == TAKEOVER_ANSWER_QUICK;
}

/* A slow leader delays the check of every member, so then only its fsync shows that a member works. */
static bool etcd_works(const struct roles *r, const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);

        if (!p || is_in_maintenance(v, p))
                return false;
        return r->slow_disk ? fsync_ms_of(v, i) > 0 : p->report.check[HEALTH_ETCD].last == HEALTH_OK;
}

/* Tells whether a member would have a quorum without this one. Two followers may not reach each other. */
static bool has_quorum(const struct roles *r, const struct view *v, size_t i) {
        const struct takeover_member *m = v->takeover->members;
        size_t votes = 0;

        for (size_t k = 0; k < v->takeover->list.n; k++)
                votes += etcd_works(r, v, k) && !m[i].rounds[k][TAKEOVER_ETCD] &&
                         !m[k].rounds[i][TAKEOVER_ETCD];
        return etcd_works(r, v, i) && 2 * votes > v->takeover->list.n;
}

/* Returns 0 for a member that must not get the leadership. A slow leader spoils the ranks of all members, so
 * only their disks show which one is better. A witness would pass the leadership on. */
static unsigned fitness(const struct roles *r, const struct view *v, size_t i) {
        const struct exchange_peer *p = peer_at(v, i);
        const unsigned ms = fsync_ms_of(v, i);

        if (!p || p->report.witness || !has_quorum(r, v, i))
                return 0;
        if (r->slow_disk ? ms > MAX(r->usual_fsync_ms, SLOW_MS / SLOW_FACTOR) : !serves(v, i))
                return 0;
        return (p->id == r->failed_successor ? 0U : RANKS) + RANKS - p->report.rank;
}

static uint64_t best_successor(const struct roles *r, const struct view *v) {
        size_t best = v->self;

        for (size_t i = 0; i < v->takeover->list.n; i++)
                if (fitness(r, v, i) > fitness(r, v, best))
                        best = i;
        return best == v->self ? 0 : v->takeover->list.v[best].id;
}

static void pause_transfers(struct roles *r, uint64_t first_us, uint64_t now_us) {
        r->paused_until_us = now_us + (first_us << 2 * MIN(r->fruitless, (unsigned)PAUSE_STEPS));
}

/* A fault that ends with the leadership was probably its load, and would follow it from member to member. */
static void review_transfer(struct roles *r, const struct view *v) {
        const bool is_cured = !r->slow_since_us && !v->node->standing.view.node_ip.unusable;

        if (has_lasted(r->transferred_us, CURED_US, v->now_us)) {
                r->fruitless = is_cured ? r->fruitless + 1 : 0;
                pause_transfers(r, PAUSE_US, r->transferred_us);
                r->transferred_us = 0;
        }
        if (v->now_us >= r->paused_until_us + FORGET_US)
                r->fruitless = 0;
}

static void judge_leadership(struct roles *r, const struct view *v, bool leads) {
        track(&r->drops_since_us,
              loses_packets(v) && !is_within(r->shared_slow_us, RECENT_US, v->now_us) && best_successor(r, v),
              v->now_us);
        review_transfer(r, v);
        r->successor = 0;
        if (!leads || v->now_us < r->paused_until_us)
                return;
        if (!r->slow_disk && !has_lasted(r->drops_since_us, delay_us(r, DROPS_US, v->now_us), v->now_us))
                return;
        r->successor = best_successor(r, v);
        r->leader_fault = r->slow_disk ? ROLE_FAULT_DISK : ROLE_FAULT_UNUSABLE;
}

void roles_transferred(struct roles *r, uint64_t successor, enum transfer_result result, uint64_t now_us) {
        const bool succeeded = result == TRANSFER_DONE;

        pause_transfers(r, result == TRANSFER_FAILED ? RETRY_US : PAUSE_US, now_us);
        r->fruitless += !succeeded;
        r->transferred_us = succeeded ? now_us : 0;
        r->failed_successor = succeeded ? 0 : successor;
        r->successor = 0;
}

/* ---- the endpoint ---- */

/* Disks that delay all members fail the followers' /readyz first, although they are no worse than the leader.
 */
static bool waits_for_shared_disks(const struct roles *r, const struct view *v) {
        return is_within(r->shared_slow_us, RECENT_US, v->now_us) && own_answer(v) != TAKEOVER_ANSWER_QUICK &&
               v->node->standing.view.node_ip.cause <= TAKEOVER_ANSWER_NOT_READY;
}

static enum role_fault find_fault(const struct roles *r, const struct view *v) {
        const struct health_item *api = &v->node->health->item[HEALTH_API_SERVER];
        const struct standing *s = &v->node->standing;

        if (!v->node->health->params.enabled[HEALTH_API_SERVER] ||
            !v->takeover->members[v->self].report.answers.present)
                return ROLE_FAULT_NONE;
        if (r->refused)
                return ROLE_FAULT_DOWN;
        if (r->very_slow_disk)
                return ROLE_FAULT_DISK;
        if (s->view.node_ip.unusable && !waits_for_shared_disks(r, v))
                return ROLE_FAULT_UNUSABLE;
        /* The members' requests are anonymous, so only the local check finds a wrong client CA. */
        if (s->rejects && api->last == HEALTH_ERROR && (s->status == 401 || s->status >= 500))
                return ROLE_FAULT_REJECTS;
        return ROLE_FAULT_NONE;
}

static uint64_t endpoint_delay_us(const struct roles *r, const struct view *v, enum role_fault fault) {
        const struct standing *s = &v->node->standing;
        const bool load_explains =
                fault == ROLE_FAULT_UNUSABLE && !r->slow_since_us &&
                standing_is_overloaded(s, v->node->health, s->view.node_ip.cause, v->now_us);

        if (r->endpoint_fault || fault == ROLE_FAULT_DISK)
                return 0;
        return load_explains || !r->started ? PATIENT_US : delay_us(r, UNUSABLE_US, v->now_us);
}

/* A server that starts is not in the Service yet, and must not be withdrawn just as it adds itself. */
static void follow_start(struct roles *r, const struct view *v) {
        const bool refused = v->node->health->item[HEALTH_API_SERVER].last == HEALTH_REFUSED;
        const enum takeover_answer answer = own_answer(v);

        if (r->refused && !refused) {
                r->started = false;
                r->endpoint_fault = ROLE_FAULT_NONE;
                r->unusable_since_us = 0;
        }
        r->refused = refused;
        r->started |= takeover_answer_works(answer) || answer == TAKEOVER_ANSWER_UNTRUSTED;
}

/* Such a server has left the Service by itself, and finishes its requests. One that has crashed has no
 * connections. */
static bool shuts_down(const struct roles *r, const struct view *v) {
        return r->refused || v->takeover->shuts_down;
}

static void judge_endpoint(struct roles *r, const struct view *v) {
        const enum role_fault fault = find_fault(r, v);
        bool is_withdrawn = false, has_better;

        for (size_t i = 0; fault && i < v->takeover->list.n; i++) {
                if (!serves(v, i))
                        continue;
                r->other_served_us = v->now_us;
                is_withdrawn |= v->takeover->members[i].report.roles.withdrew;
        }
        /* One late answer of the others must not return the pods here. */
        has_better = is_within(r->other_served_us, r->endpoint_fault ? RECENT_US : 1, v->now_us);
        track(&r->unusable_since_us, fault && has_better, v->now_us);
        if (has_lasted(r->unusable_since_us, endpoint_delay_us(r, v, fault), v->now_us))
                r->endpoint_fault = fault;
        else
                r->endpoint_fault = ROLE_FAULT_NONE;
        track(&r->withdrawn_since_us, r->endpoint_fault && is_withdrawn, v->now_us);
        r->aborts = has_lasted(r->withdrawn_since_us, PROXY_US, v->now_us) && !shuts_down(r, v);
}

bool roles_withdraws(const struct roles *r, const struct takeover *t, size_t node) {
        return !r->endpoint_fault && t->members[node].reachable && t->members[node].report.roles.fault;
}

void roles_withdrew(struct roles *r, uint64_t now_us) {
        r->withdrew_us = now_us;
}

void roles_step(struct roles *r, const struct health_node *n, const struct takeover *t,
                const struct etcd_disk *disk, uint64_t now_us) {
        const struct view v = { n, t, takeover_index(t, n->exchange.self), now_us };

        if (v.self == t->list.n)
                return;
        if (disk->busy || n->self.maintenance)
                r->busy_us = now_us;
        follow_start(r, &v);
        judge_disk(r, &v, disk);
        judge_leadership(r, &v, disk->leads);
        judge_endpoint(r, &v);
}

struct takeover_roles roles_report(const struct roles *r, const struct etcd_disk *disk, uint64_t now_us) {
        return (struct takeover_roles){ .leads = disk->leads,
                                        .withdrew = is_within(r->withdrew_us, EXCHANGE_FRESH_US, now_us),
                                        .fault = r->endpoint_fault,
                                        .fsync_ms = etcd_disk_fsync_ms(disk, now_us) };
}
