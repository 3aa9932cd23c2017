#include "vrrp/protocol/fsm.h"

#include <assert.h>
#include <string.h>

enum { OWNER = 255, SECOND_US = 1000000, ANSWERS = 16 }; /* ANSWERS: maximum replies per interval */

static const char because_silent[] = "no advertisement from an active router";
static const char because_resigned[] = "the active router gave up (priority 0)";
static const char because_lower[] = "the active router has a lower priority";
static const char because_worse[] = "the active router has a worse health status";

/* Returns the skew time. RFC 3768 section 6.1 uses 256ths of a second, and RFC 9568 uses 256ths of the
 * interval. Microseconds preserve the order of priorities, which would be lost by rounding to
 * centiseconds. */
static uint64_t skew(const struct vrrp_fsm *f) {
        return vrrp_skew_us(f->prio, f->version == 2 ? SECOND_US : f->active_interval_us);
}

/* Returns Active_Down_Interval, the minimum time before a Backup replaces a lost Active. After priority 0,
 * a Backup waits only for the skew time. */
static uint64_t down_interval(const struct vrrp_fsm *f) {
        return 3 * (uint64_t)f->active_interval_us + skew(f);
}

/* Returns the default limit for learned intervals. A Backup does not time out if the Active's interval is
 * up to three times the limit, so legitimate routers with different settings still have one owner. A
 * forged interval of 40 s does not delay a failover that long. */
static uint32_t interval_bound(uint32_t interval_us) {
        uint32_t bound = interval_us > SECOND_US / 2 ? 2 * interval_us : SECOND_US;

        return bound < VRRP_INTERVAL_MAX_US ? bound : VRRP_INTERVAL_MAX_US;
}

const char *vrrp_fsm_state_name(enum vrrp_state s) {
        static const char *const names[] = {
                [VRRP_INIT] = "initialize",
                [VRRP_BACKUP] = "backup",
                [VRRP_ACTIVE] = "active",
        };

        return names[s];
}

void vrrp_fsm_init(struct vrrp_fsm *f, const struct vrrp_fsm_params *p) {
        *f = (struct vrrp_fsm){
                .prio_configured = p->priority,
                .prio = p->priority,
                .version = p->version == 2 ? 2 : 3,
                .interval_us = p->interval_us,
                .interval_max_us = p->interval_max_us ? p->interval_max_us : interval_bound(p->interval_us),
                .preempt = p->preempt,
                .preempt_delay_us = p->preempt_delay_us,
                .state = VRRP_INIT,
                .active_interval_us = p->interval_us,
                .deadline_us = VRRP_NEVER,
                .preempt_at_us = VRRP_NEVER,
        };
        memcpy(f->self, p->self, sizeof f->self);
}

static void act(struct vrrp_actions *out, enum vrrp_act what, uint8_t prio) {
        assert(out->n < VRRP_MAX_ACTIONS);
        out->v[out->n] = what;
        out->prio[out->n++] = prio;
}

static void advertise(struct vrrp_fsm *f, uint64_t now_us, struct vrrp_actions *out) {
        assert(f->state == VRRP_ACTIVE);
        f->sent_us = now_us;
        act(out, VRRP_ACT_ADVERTISE, f->prio);
}

static void become_active(struct vrrp_fsm *f, uint64_t now_us, const char *reason, struct vrrp_actions *out) {
        assert(f->state != VRRP_ACTIVE);
        f->state = VRRP_ACTIVE;
        f->doubted = f->asked = false;
        f->verified_us = 0;
        f->deadline_us = now_us + f->interval_us;
        out->reason = reason;
        /* Advertise first, so that an old Active drops its VIPs before this host answers for them. */
        advertise(f, now_us, out);
        act(out, VRRP_ACT_CLAIM, 0);
}

static void become_backup(struct vrrp_fsm *f, uint64_t now_us, const char *reason, struct vrrp_actions *out) {
        assert(f->state != VRRP_BACKUP);
        if (f->state == VRRP_ACTIVE)
                act(out, VRRP_ACT_RELEASE, 0);
        f->state = VRRP_BACKUP;
        f->deadline_us = now_us + down_interval(f);
        f->preempt_at_us = VRRP_NEVER;
        f->down_reason = because_silent;
        out->reason = reason;
}

static void learn_interval(struct vrrp_fsm *f, uint32_t interval_us) {
        uint32_t bound;

        if (interval_us == 0 || f->version == 2)
                return;
        if (f->asked)
                f->verified_us = interval_us;
        bound = f->verified_us > f->interval_max_us ? f->verified_us : f->interval_max_us;
        f->active_interval_us = interval_us < bound ? interval_us : bound;
        f->doubted = interval_us > bound;
        f->asked = false;
}

static bool priority_allowed(const struct vrrp_fsm *f, uint8_t prio) {
        return prio > 0 && (prio < OWNER || f->prio_configured == OWNER);
}

static void init_step(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        switch (ev->type) {
        case VRRP_EV_START:
                f->active_interval_us = f->interval_us;
                if (f->prio == OWNER)
                        become_active(f, ev->now_us, "started as the address owner (priority 255)", out);
                else
                        become_backup(f, ev->now_us, "started", out);
                break;
        case VRRP_EV_RESUME:
                f->active_interval_us = f->interval_us;
                become_active(f, ev->now_us, "took over the VIP from another program on this node", out);
                break;
        case VRRP_EV_PRIORITY:
        case VRRP_EV_GIVE_UP:
                if (priority_allowed(f, ev->prio))
                        f->prio = ev->prio;
                break;
        case VRRP_EV_DEADLINE:
        case VRRP_EV_ADVERT:
        case VRRP_EV_STOP:
                break;
        }
}

/* Applies Preempt_Mode, which only a Backup reads (section 6.4.2). An address owner preempts in every
 * mode. */
static bool would_preempt(const struct vrrp_fsm *f, uint8_t theirs) {
        if (theirs >= f->prio)
                return false;
        if (f->prio == OWNER)
                return true;
        switch (f->preempt) {
        case VRRP_PREEMPT_NEVER: /* never from a router that is equally healthy */
                return vrrp_class_advertised(f->prio_configured, theirs) >
                       vrrp_class_advertised(f->prio_configured, f->prio);
        case VRRP_PREEMPT_HEALTH:
                return vrrp_class_of_priority(f->prio_configured, theirs) >
                       vrrp_class_of_priority(f->prio_configured, f->prio);
        case VRRP_PREEMPT_ALWAYS:
                break;
        }
        return true;
}

/* Decides whether a Backup accepts the Active. The preempt delay starts with the first advertisement from
 * a worse Active, and an advertisement that is not worse cancels it. */
static bool backup_accepts(struct vrrp_fsm *f, uint8_t theirs, uint64_t now_us) {
        if (!would_preempt(f, theirs)) {
                f->preempt_at_us = VRRP_NEVER;
                return true;
        }
        if (f->preempt_at_us == VRRP_NEVER)
                f->preempt_at_us = now_us + (f->prio == OWNER ? 0 : f->preempt_delay_us);
        return now_us < f->preempt_at_us;
}

static void backup_advert(struct vrrp_fsm *f, const struct vrrp_event *ev) {
        assert(f->state == VRRP_BACKUP && ev->type == VRRP_EV_ADVERT);
        if (ev->prio == 0) {
                f->deadline_us = ev->now_us + skew(f);
                f->down_reason = because_resigned;
        } else if (backup_accepts(f, ev->prio, ev->now_us)) {
                learn_interval(f, ev->interval_us);
                f->deadline_us = ev->now_us + down_interval(f);
                f->down_reason = because_silent;
        } else {
                /* The timer keeps running, and its expiry causes the preemption. */
                f->down_reason = f->preempt == VRRP_PREEMPT_ALWAYS ? because_lower : because_worse;
        }
}

/* Changes a Backup's priority. The running timer moves by the difference between the skew times, so the
 * time already waited still counts. */
static void backup_priority(struct vrrp_fsm *f, uint8_t prio, uint64_t now_us) {
        uint64_t before = skew(f), moved;

        if (!priority_allowed(f, prio))
                return;
        f->prio = prio;
        moved = f->deadline_us + skew(f);
        f->deadline_us = moved > now_us + before ? moved - before : now_us;
}

/* Queries an Active that advertised a long interval, because its next advertisement may not be due yet.
 * The query uses the lowest priority, to which every Active replies and none yields. A dead Active does
 * not reply, and the Backup takes over one interval later. */
static bool backup_queries_active(struct vrrp_fsm *f, uint64_t now_us, struct vrrp_actions *out) {
        if (!f->doubted || f->asked || f->down_reason != because_silent)
                return false;
        f->asked = true;
        f->deadline_us = now_us + f->interval_us;
        act(out, VRRP_ACT_ADVERTISE, 1);
        return true;
}

static void backup_step(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        switch (ev->type) {
        case VRRP_EV_DEADLINE:
                if (ev->now_us >= f->deadline_us && !backup_queries_active(f, ev->now_us, out))
                        become_active(f, ev->now_us, f->down_reason, out);
                break;
        case VRRP_EV_ADVERT:
                backup_advert(f, ev);
                break;
        case VRRP_EV_PRIORITY:
        case VRRP_EV_GIVE_UP:
                backup_priority(f, ev->prio, ev->now_us);
                break;
        case VRRP_EV_STOP:
                f->state = VRRP_INIT;
                f->deadline_us = VRRP_NEVER;
                out->reason = "stopped";
                break;
        case VRRP_EV_START:
        case VRRP_EV_RESUME:
                break;
        }
}

/* Checks whether the Active is so late that a Backup may have taken over. The last advertisement was sent
 * one interval before the deadline, so that can happen two intervals (plus the skew time) after the
 * deadline. Under the RFC's rules alone, a router that wakes up late would compete for the VIP by rank. */
static bool active_overdue(const struct vrrp_fsm *f, uint64_t now_us) {
        return now_us > f->deadline_us && now_us - f->deadline_us >= 2 * (uint64_t)f->interval_us;
}

static const char *why_yield(const struct vrrp_fsm *f, uint8_t theirs) {
        if (theirs > f->prio)
                return "another router has a higher priority";
        return theirs == OWNER ? "another address owner (priority 255) has a higher IP address"
                               : "another router has the same priority and a higher IP address";
}

/* Replies to an advertisement that does not make the Active yield, so that a lower-priority Active yields
 * immediately and switches learn this host's port. Replies are rate-limited against floods. A router that
 * became Active despite the last advertisement receives the next one. */
static void active_answer(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        if (ev->now_us - f->sent_us >= f->interval_us / ANSWERS && (ev->prio == 0 || f->version > 2)) {
                if (ev->prio == 0)
                        f->deadline_us = ev->now_us + f->interval_us;
                advertise(f, ev->now_us, out);
        }
        act(out, VRRP_ACT_ANNOUNCE, 0);
}

static void active_advert(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        bool greater = memcmp(ev->src, f->self, sizeof f->self) > 0;

        if (ev->prio > f->prio || (ev->prio == f->prio && greater)) {
                learn_interval(f, ev->interval_us); /* before the down interval is computed from it */
                become_backup(f, ev->now_us, why_yield(f, ev->prio), out);
        } else if (ev->prio > 0 && active_overdue(f, ev->now_us)) {
                become_backup(f, ev->now_us, "woke up late, and another router had taken over", out);
                backup_advert(f, ev);
        } else {
                active_answer(f, ev, out);
        }
}

static void active_step(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        switch (ev->type) {
        case VRRP_EV_DEADLINE:
                if (ev->now_us < f->deadline_us)
                        break;
                f->deadline_us = ev->now_us + f->interval_us;
                advertise(f, ev->now_us, out);
                break;
        case VRRP_EV_ADVERT:
                active_advert(f, ev, out);
                break;
        case VRRP_EV_PRIORITY:
                if (priority_allowed(f, ev->prio))
                        f->prio = ev->prio;
                break;
        case VRRP_EV_GIVE_UP:
                if (priority_allowed(f, ev->prio))
                        f->prio = ev->prio;
                f->active_interval_us = f->interval_us;
                act(out, VRRP_ACT_ADVERTISE, 0);
                become_backup(f, ev->now_us, "gave up the VIP", out);
                break;
        case VRRP_EV_STOP:
                f->state = VRRP_INIT;
                f->deadline_us = VRRP_NEVER;
                out->reason = "stopped";
                act(out, VRRP_ACT_ADVERTISE, 0);
                act(out, VRRP_ACT_RELEASE, 0);
                break;
        case VRRP_EV_START:
        case VRRP_EV_RESUME:
                break;
        }
}

/* Checks whether an event must be ignored. In RFC 3768 section 7.1, an address owner discards all
 * advertisements. RFC 9568 lets two address owners elect one of them (erratum 8298). */
static bool is_ignored(const struct vrrp_fsm *f, const struct vrrp_event *ev) {
        return ev->type == VRRP_EV_ADVERT && f->version == 2 && f->prio == OWNER;
}

void vrrp_fsm_step(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out) {
        assert((f->state == VRRP_INIT) == (f->deadline_us == VRRP_NEVER));
        *out = (struct vrrp_actions){ 0 };
        if (is_ignored(f, ev))
                return;
        switch (f->state) {
        case VRRP_INIT:
                init_step(f, ev, out);
                break;
        case VRRP_BACKUP:
                backup_step(f, ev, out);
                break;
        case VRRP_ACTIVE:
                active_step(f, ev, out);
                break;
        }
}
