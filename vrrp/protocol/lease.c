#include "vrrp/protocol/lease_priv.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

enum { INTERVAL_MIN_US = 10000, INTERVAL_MAX_US = 40950000 };

static void adopt_params(struct vrrp_lease *l) {
        l->d_us = 3 * (uint64_t)l->p.interval_us;
        l->e_us = l->d_us / 50 + 1000;
        l->random = l->p.seed;
        l->rank = (struct vrrp_rank){ l->p.class, l->p.priority, l->p.self };
        l->link = true;
        l->lost_us = l->down_us = l->better_since_us = l->deadline_us = l->guard_us = VRRP_NEVER;
}

int vrrp_lease_init(struct vrrp_lease *l, const struct vrrp_lease_params *p) {
        uint64_t a = p->interval_us, d = 3 * a, e = d / 50 + 1000;

        if (p->self == 0 || p->self == VRRP_LEASE_NO_SUCC || p->priority == 0 || p->class > VRRP_FAILED ||
            vrrp_list_check(&p->list) < 0)
                return -EINVAL;
        if (a < INTERVAL_MIN_US || a > INTERVAL_MAX_US || p->add_us > a ||
            p->removal_us < VRRP_LEASE_REMOVAL_US || d < e + p->removal_us + 2 * a)
                return -EINVAL;
        *l = (struct vrrp_lease){ .p = *p };
        adopt_params(l);
        return 0;
}

const char *vrrp_lease_state_name(enum vrrp_lease_state s) {
        static const char *const names[] = {
                [VRRP_LEASE_BACKUP] = "backup",
                [VRRP_LEASE_CANDIDATE] = "candidate",
                [VRRP_LEASE_ACTIVE] = "active",
                [VRRP_LEASE_LEAVING] = "leaving",
        };

        return names[s];
}

bool vrrp_rank_better(const struct vrrp_rank *a, const struct vrrp_rank *b) {
        if (a->class != b->class)
                return a->class < b->class;
        if (a->priority != b->priority)
                return a->priority > b->priority;
        return a->id > b->id;
}

unsigned vrrp_lease_majority(const struct vrrp_list *list) {
        return (unsigned)list->n / 2 + 1;
}

struct vrrp_lease_peer *vrrp_lease_peer(struct vrrp_lease *l, uint64_t id) {
        const struct vrrp_list_member *m = vrrp_list_find(&l->p.list, id);

        return m ? &l->peers[m - l->p.list.v] : NULL;
}

bool vrrp_lease_listed(const struct vrrp_lease *l) {
        return l->dropped_gen <= l->p.list.gen && vrrp_list_find(&l->p.list, l->p.self) != NULL;
}

bool vrrp_lease_sole_owner(const struct vrrp_lease *l) {
        return l->state == VRRP_LEASE_ACTIVE && l->p.list.n == 1 && vrrp_lease_listed(l);
}

static bool is_witness(const struct vrrp_lease *l) {
        const struct vrrp_list_member *m = vrrp_list_find(&l->p.list, l->p.self);

        return l->p.witness || (m && m->witness);
}

bool vrrp_lease_may_stand(const struct vrrp_lease *l) {
        return l->started && !l->stopping && !l->standby && l->link && !l->removing && vrrp_lease_listed(l) &&
               !is_witness(l);
}

constexpr uint64_t SKEW_STEP_US = 100; /* between consecutive priorities */

/* Returns half of the skew time of RFC 9568 section 6.1. In the RFC the skew also decides who is elected;
 * here it only decides who probes first. If two members probe at the same time, one candidacy is wasted,
 * but there is never a second owner. Backups do not exchange messages, so none knows its position among
 * the others, and its priority is used instead. The round trip of a probe does not shrink with the
 * interval, however. The result is therefore more than half of the skew time for intervals below 51 ms,
 * and the full skew time up to 25 ms. */
uint64_t vrrp_lease_skew_us(const struct vrrp_lease *l) {
        uint8_t p = vrrp_class_priority(l->rank.priority, (enum vrrp_class)l->rank.class);
        uint64_t full = vrrp_skew_us(p, l->p.interval_us), apart = SKEW_STEP_US * (256 - p);

        if (apart > full)
                return full;
        return apart > full / 2 ? apart : full / 2;
}

uint64_t vrrp_lease_hold_us(const struct vrrp_lease *l) {
        uint64_t r = LEASE_RULE(REMOVAL) ? l->p.removal_us : 0;

        return l->lease_us > r ? l->lease_us - r : 0;
}

/* splitmix64 */
uint64_t vrrp_lease_random(struct vrrp_lease *l, uint64_t below) {
        uint64_t z = l->random += 0x9e3779b97f4a7c15u;

        z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
        z = (z ^ z >> 27) * 0x94d049bb133111ebu;
        return (z ^ z >> 31) % below;
}

bool vrrp_lease_ballot_equal(const struct vrrp_ballot *a, const struct vrrp_ballot *b) {
        return a->num == b->num && a->src == b->src && a->boot == b->boot && a->count == b->count;
}

/* Appends an action. The array is always large enough: an event causes at most five actions. */
void vrrp_lease_act(struct vrrp_lease_actions *out, enum vrrp_lease_act what) {
        assert(out->n < VRRP_LEASE_ACTIONS);
        if (out->n == VRRP_LEASE_ACTIONS)
                return;
        out->v[out->n].what = what;
        out->v[out->n++].dst = 0;
}

struct vrrp_lease_msg *vrrp_lease_send(const struct vrrp_lease *l, uint64_t dst, enum vrrp_lease_type type,
                                       struct vrrp_lease_actions *out) {
        size_t i = out->n < VRRP_LEASE_ACTIONS ? out->n++ : VRRP_LEASE_ACTIONS - 1;

        assert(out->n < VRRP_LEASE_ACTIONS);
        out->v[i].what = VRRP_LEASE_SEND;
        out->v[i].dst = dst;
        out->v[i].msg = (struct vrrp_lease_msg){
                .type = type,
                .src = l->p.self,
                .gen = l->p.list.gen,
                .rank = l->rank,
                .standby = l->standby || is_witness(l),
        };
        return &out->v[i].msg;
}

/* Discards the state that a suspend has invalidated (lease rule 1). Keeps the caller's inputs (standby,
 * link, stopping), the list, and a pending removal. */
static void forget(struct vrrp_lease *l) {
        l->state = VRRP_LEASE_BACKUP;
        l->maxnum = l->count = l->k = l->probe = l->probe_first = 0;
        l->ballot = l->released = l->active_ballot = (struct vrrp_ballot){ 0 };
        l->lease_us = l->released_src = l->active_id = l->succ = 0;
        l->stood_us = l->send_us = l->next_probe_us = l->storing_gen = l->storing_us = 0;
        l->probe_preempt = l->adding = l->holds = false;
        l->isolated_us = l->resend_us = 0;
        l->former = (struct vrrp_lease_former){ 0 };
        memset(&l->promise, 0, sizeof l->promise);
        memset(l->sent_us, 0, sizeof l->sent_us);
        memset(l->peers, 0, sizeof l->peers);
        l->better_since_us = VRRP_NEVER;
}

static void start(struct vrrp_lease *l, const struct vrrp_lease_event *ev, struct vrrp_lease_actions *out) {
        bool present = l->adding || l->holds;

        if (l->started && !LEASE_RULE(RESTART))
                return;
        forget(l);
        if (present)
                vrrp_lease_remove(l, out); /* lease rule 1 */
        l->started = true;
        l->boot = ev->boot;
        /* Lease rule 3: by then, any promise made before the restart has expired on every member's clock. */
        l->silent_us = ev->now_us + l->d_us + l->d_us / 500;
        l->down_us = l->silent_us + vrrp_lease_skew_us(l);
        out->reason = "started";
}

static void message(struct vrrp_lease *l, const struct vrrp_lease_msg *m, uint64_t now,
                    struct vrrp_lease_actions *out) {
        if (!l->started || m->src == l->p.self)
                return;
        if (m->ballot.num > l->maxnum)
                l->maxnum = m->ballot.num; /* lease rule 6: every message raises it */
        l->isolated_us = 0;
        vrrp_lease_note_peer(l, m, now);
        if (m->type == VRRP_LEASE_RESIGN)
                vrrp_lease_vote_resign(l, m, now, out); /* lease rule 11: accepted from any generation */
        if (m->gen != l->p.list.gen) {
                vrrp_lease_other_gen(l, m, now, out);
                if (LEASE_RULE(GEN_EQUAL)) /* lease rule 12 */
                        return;
        }
        if (LEASE_RULE(LISTED) && !vrrp_list_find(&l->p.list, m->src))
                return;
        switch (m->type) {
        case VRRP_LEASE_CLAIM:
                vrrp_lease_vote_claim(l, m, now, out);
                break;
        case VRRP_LEASE_ACK:
                vrrp_lease_acked(l, m, now, out);
                break;
        case VRRP_LEASE_PROBE:
                vrrp_lease_vote_probe(l, m, now, out);
                break;
        case VRRP_LEASE_YES:
                vrrp_lease_answered(l, m, now, out);
                break;
        case VRRP_LEASE_PREEMPT:
                vrrp_lease_preempted(l, m, now, out);
                break;
        case VRRP_LEASE_RESIGN:
        case VRRP_LEASE_NACK:
        case VRRP_LEASE_N_TYPES:
                break;
        }
}

static void rank(struct vrrp_lease *l, const struct vrrp_lease_event *ev, struct vrrp_lease_actions *out) {
        bool failed = ev->rank.class == VRRP_FAILED && l->rank.class != VRRP_FAILED;
        uint64_t succ;

        l->rank.class = ev->rank.class;
        if (ev->rank.priority)
                l->rank.priority = ev->rank.priority;
        vrrp_lease_compare_active(l, ev->now_us);
        if (!failed || l->state != VRRP_LEASE_ACTIVE)
                return;
        succ = vrrp_lease_successor(l, VRRP_FAILED, ev->now_us);
        if (succ) /* otherwise keep the VIP, because some member must hold it */
                vrrp_lease_give_up(l, succ, ev->now_us,
                                   ev->reason ? ev->reason : "the health status of this node is failed", out);
}

static void give_up(struct vrrp_lease *l, const struct vrrp_lease_event *ev, struct vrrp_lease_actions *out) {
        const struct vrrp_list_member *m = vrrp_list_find(&l->p.list, ev->succ);
        uint64_t succ = ev->succ;

        if (l->state != VRRP_LEASE_ACTIVE)
                return;
        if (succ == VRRP_LEASE_NO_SUCC)
                succ = 0;
        else if (!m || m->witness || succ == l->p.self)
                succ = vrrp_lease_successor(l, VRRP_FAILED + 1, ev->now_us);
        vrrp_lease_give_up(l, succ, ev->now_us, ev->reason ? ev->reason : "asked to give up the VIP", out);
}

static void withdraw(struct vrrp_lease *l, const struct vrrp_lease_event *ev, const char *reason,
                     struct vrrp_lease_actions *out) {
        vrrp_lease_withdraw(l, ev->now_us, ev->reason ? ev->reason : reason, out);
}

static void dispatch(struct vrrp_lease *l, const struct vrrp_lease_event *ev,
                     struct vrrp_lease_actions *out) {
        switch (ev->type) {
        case VRRP_LEASE_EV_START:
                start(l, ev, out);
                break;
        case VRRP_LEASE_EV_TIMER:
                break;
        case VRRP_LEASE_EV_MESSAGE:
                message(l, ev->msg, ev->now_us, out);
                break;
        case VRRP_LEASE_EV_ADDED:
                vrrp_lease_added(l, ev->error, ev->now_us, out);
                break;
        case VRRP_LEASE_EV_REMOVED:
                vrrp_lease_removed(l, ev->now_us, out);
                break;
        case VRRP_LEASE_EV_RANK:
                rank(l, ev, out);
                break;
        case VRRP_LEASE_EV_GIVE_UP:
                give_up(l, ev, out);
                break;
        case VRRP_LEASE_EV_STANDBY:
                l->standby = ev->on;
                if (ev->on)
                        withdraw(l, ev, "in standby", out);
                break;
        case VRRP_LEASE_EV_LINK:
                l->link = ev->on;
                l->former.interrupted |= !ev->on;
                if (!ev->on)
                        withdraw(l, ev, "the link is down", out);
                break;
        case VRRP_LEASE_EV_LIST:
                vrrp_lease_adopt(l, ev->list, ev->now_us, out);
                break;
        case VRRP_LEASE_EV_GAP:
                vrrp_lease_gap(l, ev->on, ev->now_us, out);
                break;
        case VRRP_LEASE_EV_LOST:
                l->lost_us = ev->on && LEASE_RULE(TELL_GONE) ? ev->now_us : VRRP_NEVER;
                break;
        case VRRP_LEASE_EV_STOP:
                l->stopping = true;
                withdraw(l, ev, "shutting down", out);
                break;
        }
}

/* Performs the work that is due now, regardless of the type of the event. */
static void tick(struct vrrp_lease *l, uint64_t now, struct vrrp_lease_actions *out) {
        switch (l->state) {
        case VRRP_LEASE_BACKUP:
                vrrp_lease_backup_tick(l, now, out);
                break;
        case VRRP_LEASE_CANDIDATE:
                vrrp_lease_candidate_tick(l, now, out);
                break;
        case VRRP_LEASE_ACTIVE:
                vrrp_lease_active_tick(l, now, out);
                break;
        case VRRP_LEASE_LEAVING:
                break;
        }
}

static uint64_t sooner(uint64_t a, uint64_t b) {
        return a < b ? a : b;
}

static uint64_t deadline(const struct vrrp_lease *l, uint64_t now) {
        switch (l->state) {
        case VRRP_LEASE_BACKUP:
                return vrrp_lease_backup_deadline(l, now);
        case VRRP_LEASE_CANDIDATE:
                return LEASE_RULE(STAND_ENDS) ? sooner(l->send_us, l->stood_us + l->d_us) : l->send_us;
        case VRRP_LEASE_ACTIVE:
                return LEASE_RULE(LEASE_CHECK) ? sooner(l->send_us, vrrp_lease_hold_us(l)) : l->send_us;
        case VRRP_LEASE_LEAVING:
                break;
        }
        return VRRP_NEVER;
}

/* Returns the guard's deadline (lease rule 13). If the VIP should not be present, its removal is overdue. */
static uint64_t guard(const struct vrrp_lease *l) {
        if (!LEASE_RULE(LEASE_CHECK) || vrrp_lease_sole_owner(l) || !(l->adding || l->holds || l->removing))
                return VRRP_NEVER;
        return l->state == VRRP_LEASE_ACTIVE || l->state == VRRP_LEASE_LEAVING ? vrrp_lease_hold_us(l) : 0;
}

void vrrp_lease_step(struct vrrp_lease *l, const struct vrrp_lease_event *ev,
                     struct vrrp_lease_actions *out) {
        assert(l->d_us > 0); /* vrrp_lease_init() has succeeded */
        assert(ev->type != VRRP_LEASE_EV_MESSAGE || ev->msg);
        assert(ev->type != VRRP_LEASE_EV_LIST || ev->list);
        out->n = 0; /* v is not cleared, because this runs thousands of times a second */
        out->list = NULL;
        out->reason = NULL;
        vrrp_lease_check(l, ev->now_us, out);
        dispatch(l, ev, out);
        tick(l, ev->now_us, out);
        vrrp_lease_notify_removed(l, ev->now_us, out);
        l->guard_us = guard(l);
        l->deadline_us = sooner(deadline(l, ev->now_us), l->lost_us);
}
