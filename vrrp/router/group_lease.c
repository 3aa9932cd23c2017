/* Election by majority: the lease (protocol/lease.h) over the sealed transport. This file performs the
 * lease's actions in order and feeds the kernel's replies back to it. All election state is kept in the
 * lease. */
#include "vrrp/router/group_priv.h"

#include <errno.h>
#include <sys/random.h>

enum {
        REMOVE_AGAIN_US = 100000, /* retry interval if the kernel fails to remove the VIP */
        ADD_BUDGET_SHARE = 10,    /* the add budget is the interval divided by this */
};

static struct vrrp_rank rank_of(const struct vrrp_router *r) {
        return (struct vrrp_rank){ .class = (uint8_t)(r->refused ? VRRP_FAILED : r->class),
                                   .priority = r->p.priority,
                                   .id = r->p.member };
}

static int init(struct vrrp_router *r) {
        struct vrrp_host *h = r->host;
        struct vrrp_lease_params p = {
                .self = r->p.member,
                .interval_us = r->p.interval_us,
                .removal_us = r->p.removal_us ? r->p.removal_us : VRRP_LEASE_REMOVAL_US,
                .add_us = r->p.interval_us / ADD_BUDGET_SHARE,
                .priority = r->p.priority,
                .class = (uint8_t)r->class,
                .preempt = r->p.preempt,
                .preempt_delay_us = r->p.preempt_delay_us,
                .witness = r->p.witness,
                .list = r->p.list,
        };
        int k;

        if (getrandom(&p.seed, sizeof p.seed, 0) != sizeof p.seed)
                return -errno;
        if (!(r->lease = calloc(1, sizeof *r->lease)))
                return -ENOMEM;
        if ((k = vrrp_lease_init(r->lease, &p)) < 0)
                return k;
        if (!h->guard && (k = vrrp_guard_new(&h->guard)) < 0)
                return k;
        return vrrp_guard_slot_new(h->guard, r->p.vips, r->p.n_vips, &r->guard);
}

/* Updates the guard (lease rule 13). It is armed before a VIP can be on the interface, and disarmed only
 * after all VIPs are removed. */
static void guard(struct vrrp_router *r) {
        r->until_us = r->lease->guard_us;
        vrrp_guard_set(r->guard, r->carrier->now.ifindex, r->until_us);
}

/* Returns true if the list counts as stored already, because the caller does not persist lists. */
static bool store(struct vrrp_router *r, const struct vrrp_list *list) {
        int k = r->ops.store_list ? r->ops.store_list(r->userdata, list) : 0;

        if (k < 0)
                vrrp_router_notice(r, VRRP_NOTICE_LIST, &r->self, "failed to store the member list: %s",
                                   strerror(-k));
        return !r->ops.store_list;
}

/* Performs the actions. Returns a list that the lease can adopt now, or NULL. */
static const struct vrrp_list *perform(struct vrrp_router *r, const struct vrrp_lease_actions *out) {
        const struct vrrp_list *stored = NULL;

        for (size_t i = 0; i < out->n; i++)
                switch (out->v[i].what) {
                case VRRP_LEASE_SEND:
                        vrrp_router_sealed_lease(r, out->v[i].dst, &out->v[i].msg);
                        break;
                case VRRP_LEASE_ADD:
                        vrrp_router_claim(r);
                        break;
                case VRRP_LEASE_REMOVE:
                        vrrp_router_release(r);
                        break;
                case VRRP_LEASE_ANNOUNCE:
                        vrrp_router_announce(r);
                        break;
                case VRRP_LEASE_STORE:
                        stored = store(r, out->list) ? out->list : NULL;
                        break;
                }
        return stored;
}

static enum vrrp_state state_of(const struct vrrp_router *r) {
        if (!r->started || !r->usable)
                return VRRP_INIT;
        return r->lease->state == VRRP_LEASE_ACTIVE ? VRRP_ACTIVE : VRRP_BACKUP;
}

/* Passes a newly adopted list on to the transport. */
static void list_changed(struct vrrp_router *r, uint64_t gen) {
        int k;

        if (r->lease->p.list.gen == gen)
                return;
        if ((k = vrrp_router_sealed_members(r)) < 0)
                vrrp_router_notice(r, VRRP_NOTICE_LIST, &r->self,
                                   "failed to open sockets for the new members: %s", strerror(-k));
}

/* Feeds one event to the lease, and performs the actions. */
static void feed(struct vrrp_router *r, struct vrrp_lease_event ev) {
        const enum vrrp_lease_state was = r->lease->state;
        const uint64_t gen = r->lease->p.list.gen;
        const struct vrrp_list *stored;
        struct vrrp_lease_actions out;
        const char *reason;

        vrrp_lease_step(r->lease, &ev, &out);
        reason = out.reason;
        guard(r);
        stored = perform(r, &out);
        list_changed(r, gen);
        /* The reason reported for becoming Active is the reason for becoming a Candidate. */
        if (was == VRRP_LEASE_BACKUP && r->lease->state != VRRP_LEASE_BACKUP)
                r->stood_for = reason;
        if (r->lease->state == VRRP_LEASE_ACTIVE && r->stood_for)
                reason = r->stood_for;
        r->active_id = r->lease->active_id;
        if (r->active_id)
                vrrp_router_abort_connections(r);
        vrrp_router_set_state(r, state_of(r), reason ? reason : ev.reason);
        vrrp_router_schedule(r);
        if (stored)
                vrrp_router_lease_list(r, stored);
}

static void feed_rank(struct vrrp_router *r, const char *reason) {
        feed(r, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_RANK,
                                           .now_us = vrrp_now_us(),
                                           .rank = rank_of(r),
                                           .reason = reason });
}

/* Uses the worst class for a while, so that a node that cannot add the VIP does not keep others from
 * holding it. */
static void back_off(struct vrrp_router *r) {
        r->refresh_us = vrrp_router_refused_until(r);
        feed_rank(r, "failed to add the VIP");
}

static void feed_type(struct vrrp_router *r, enum vrrp_lease_ev type, bool on, const char *reason) {
        feed(r, (struct vrrp_lease_event){ .type = type,
                                           .now_us = vrrp_now_us(),
                                           .boot = vrrp_sealed_boot(r->p.sealed),
                                           .on = on,
                                           .reason = reason });
}

static void start(struct vrrp_router *r) {
        if (!r->usable)
                feed_type(r, VRRP_LEASE_EV_LINK, false, NULL);
        feed_type(r, VRRP_LEASE_EV_START, false, NULL);
}

static void stop(struct vrrp_router *r, const char *reason) {
        feed_type(r, VRRP_LEASE_EV_STOP, false, reason);
}

static void link_changed(struct vrrp_router *r, bool usable, const char *reason) {
        feed_type(r, VRRP_LEASE_EV_LINK, usable, reason);
}

static void timer(struct vrrp_router *r) {
        /* A queued acknowledgment or another member's claim may have arrived in time. An Active that only
         * has to send its next claim does not need to read them first. */
        if (r->lease->state != VRRP_LEASE_ACTIVE || r->lease->guard_us <= vrrp_now_us())
                vrrp_router_drain(r);
        feed_type(r, VRRP_LEASE_EV_TIMER, false, NULL);
}

static void check(struct vrrp_router *r) {
        feed_type(r, VRRP_LEASE_EV_TIMER, false, NULL);
}

static void gap(struct vrrp_router *r, uint64_t late_us) {
        if (late_us > r->p.interval_us)
                feed_type(r, VRRP_LEASE_EV_GAP, vrrp_router_any_present(r), NULL);
        else
                check(r);
}

static void restart(struct vrrp_router *r) {
        if (r->started)
                feed_type(r, VRRP_LEASE_EV_START, false, NULL);
}

static void rank(struct vrrp_router *r, bool give_up, const char *reason) {
        (void)give_up; /* the lease gives up by itself if there is a better member */
        (void)reason;  /* not static text; kept in r->why */
        feed_rank(r, NULL);
}

static int give_up(struct vrrp_router *r, uint64_t succ, const char *reason) {
        (void)reason;
        feed(r, (struct vrrp_lease_event){
                        .type = VRRP_LEASE_EV_GIVE_UP, .now_us = vrrp_now_us(), .succ = succ });
        return 0;
}

static void standby(struct vrrp_router *r) {
        feed_type(r, VRRP_LEASE_EV_STANDBY, r->standby, NULL);
}

/* The clock is read after the kernel's reply (lease rule 13). */
static void added(struct vrrp_router *r, int error) {
        const bool was_refused = error < 0 && error != -ETIME;

        if (was_refused)
                vrrp_router_notice(r, VRRP_NOTICE_ADDRESS, &r->p.vips[0], "failed to add the VIP: %s",
                                   strerror(-error));
        feed(r, (struct vrrp_lease_event){
                        .type = VRRP_LEASE_EV_ADDED, .now_us = vrrp_now_us(), .error = error });
        if (was_refused)
                back_off(r); /* the lease has given up; this delays the next candidacy */
}

/* Checks whether the VIP outlasted the lease because the kernel was slow. An agent that asked too late is
 * another case (vrrp_router_late()). */
static bool removal_was_late(const struct vrrp_router *r, uint64_t waited_us) {
        const struct vrrp_lease *l = r->lease;
        const uint64_t cleared_us = vrrp_guard_cleared_us(r->guard);
        const bool guard_was_in_time = cleared_us >= l->guard_us && cleared_us <= l->lease_us;

        if (l->state != VRRP_LEASE_LEAVING || l->p.list.n == 1 || guard_was_in_time)
                return false;
        return r->change.finished_us > l->lease_us && waited_us > l->p.removal_us;
}

static void removed(struct vrrp_router *r, int error) {
        const uint64_t waited_us = r->change.finished_us - r->change.asked_us[VRRP_CHANGE_RELEASE];
        const uint64_t late_us =
                removal_was_late(r, waited_us) ? r->change.finished_us - r->lease->lease_us : 0;

        if (r->lease->removing && error < 0)
                r->refresh_us = vrrp_now_us() + REMOVE_AGAIN_US;
        feed_type(r, r->lease->removing && error == 0 ? VRRP_LEASE_EV_REMOVED : VRRP_LEASE_EV_TIMER, false,
                  NULL);
        if (late_us == 0 || error < 0)
                return;
        r->host->late_removals++;
        vrrp_router_notice(
                r, VRRP_NOTICE_KERNEL, &r->self,
                "the kernel took %llu ms to remove the VIP, so this node kept it for %llu ms after its "
                "lease had expired. " VRRP_RTNL_CAUSE,
                (unsigned long long)waited_us / 1000, (unsigned long long)late_us / 1000);
}

static void refused(struct vrrp_router *r, int error) {
        vrrp_router_notice(r, VRRP_NOTICE_ADDRESS, &r->p.vips[0], "failed to add the VIP: %s",
                           strerror(-error));
        give_up(r, 0, NULL);
        back_off(r);
}

static void again(struct vrrp_router *r) {
        if (r->lease->removing)
                vrrp_router_release(r);
        if (vrrp_router_clear_refusal(r))
                feed_rank(r, NULL);
}

static void peer_status(const struct vrrp_router *r, size_t i, struct vrrp_peer *ret) {
        const struct vrrp_list_member *m = &r->lease->p.list.v[i];
        const struct vrrp_lease_peer *p = &r->lease->peers[i];

        *ret = (struct vrrp_peer){ .address = m->address,
                                   .id = m->id,
                                   .priority = p->rank.priority,
                                   .class = (enum vrrp_class)p->rank.class,
                                   .gen = p->gen,
                                   .last_us = p->seen ? p->last_us : 0 };
}

static void status(const struct vrrp_router *r, struct vrrp_router_status *ret) {
        const struct vrrp_lease *l = r->lease;
        const struct vrrp_list_member *active = vrrp_list_find(&l->p.list, r->active_id);

        if (ret->state != VRRP_INIT)
                ret->state_text = vrrp_lease_state_name(l->state);
        ret->priority = vrrp_class_priority(l->rank.priority, (enum vrrp_class)l->rank.class);
        ret->active = r->state == VRRP_ACTIVE ? r->self : active ? active->address : (struct vrrp_ip){ 0 };
        ret->active_id = r->state == VRRP_ACTIVE ? r->p.member : r->active_id;
        ret->lease_us = l->lease_us;
        ret->promise_to = l->promise.src;
        ret->promise_us = l->promise.until_us;
        ret->gen = l->p.list.gen;
        ret->n_members = (unsigned)l->p.list.n;
        ret->majority = vrrp_lease_majority(&l->p.list);
        ret->guard_fired = vrrp_guard_fired(r->guard);
        ret->lease = l->counters;
        ret->n_peers = 0;
        for (size_t i = 0; i < l->p.list.n; i++)
                if (l->p.list.v[i].id != r->p.member)
                        peer_status(r, i, &ret->peers[ret->n_peers++]);
}

static uint64_t deadline(const struct vrrp_router *r) {
        return r->lease->deadline_us;
}

const struct vrrp_election_ops vrrp_election_by_majority = VRRP_ELECTION_OPS;

void vrrp_router_lease_message(struct vrrp_router *r, const struct vrrp_lease_msg *m, uint64_t now_us) {
        r->counters.received++;
        feed(r, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_MESSAGE, .now_us = now_us, .msg = m });
}

void vrrp_router_lease_list(struct vrrp_router *r, const struct vrrp_list *list) {
        feed(r,
             (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_LIST, .now_us = vrrp_now_us(), .list = list });
}

void vrrp_router_lease_lost(struct vrrp_router *r, bool any) {
        feed_type(r, VRRP_LEASE_EV_LOST, any, NULL);
}
