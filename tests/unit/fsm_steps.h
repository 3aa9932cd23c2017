/* One step of VRRP's state machine as a line: state after it, what the timer is set to, actions in order,
 * reason. */
#ifndef TESTS_FSM_STEPS_H
#define TESTS_FSM_STEPS_H

#include "vrrp/protocol/fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum {
        SECOND = 1000000,
        A = 100000,    /* advertisement interval, us */
        SINCE = 4 * A, /* when active() became it: later than any down interval of A */
};

static const uint8_t self_address[16] = { 10, 0, 0, 5 };
static const uint8_t smaller[16] = { 10, 0, 0, 4 };
static const uint8_t greater[16] = { 10, 0, 1, 1 };

static inline struct vrrp_fsm made(struct vrrp_fsm_params p) {
        struct vrrp_fsm f;

        memcpy(p.self, self_address, sizeof p.self);
        vrrp_fsm_init(&f, &p);
        return f;
}

static inline struct vrrp_fsm router(uint8_t priority, enum vrrp_preempt preempt) {
        return made((struct vrrp_fsm_params){ .priority = priority, .interval_us = A, .preempt = preempt });
}

/* RFC 9568 section 6.1; RFC 3768 takes a part of a second. */
static inline uint64_t skew_of(const struct vrrp_fsm *f) {
        return vrrp_skew_us(f->prio, f->version == 2 ? SECOND : f->active_interval_us);
}

/* To what the timer was set, by the names of the RFC's table; "shifted": by what a priority changes of the
 * skew. */
static inline const char *timer(const struct vrrp_fsm *f, const struct vrrp_fsm *before, uint64_t now_us) {
        uint64_t at = f->deadline_us, skew = skew_of(f);
        bool learned = f->active_interval_us != f->interval_us;

        if (at == VRRP_NEVER)
                return "off";
        if (at == before->deadline_us)
                return "runs on";
        if (f->state == VRRP_BACKUP && at == before->deadline_us + skew - skew_of(before))
                return "shifted";
        if (at == now_us + 3 * (uint64_t)f->active_interval_us + skew)
                return learned ? "learned down interval" : "down interval";
        if (at == now_us + skew)
                return learned ? "learned skew" : "skew";
        if (at == now_us + f->interval_us)
                return "interval";
        return at == now_us ? "now" : "?";
}

/* "state, timer: ACTION ... (reason)" */
static inline const char *describe(const struct vrrp_fsm *f, const struct vrrp_actions *out,
                                   const char *timer_is, char *buf, size_t size) {
        static const char *const names[] = { "advertise", "claim", "announce", "release" };
        size_t n = (size_t)snprintf(buf, size, "%s, %s", vrrp_fsm_state_name(f->state), timer_is);

        for (size_t i = 0; i < out->n; i++) {
                n += (size_t)snprintf(buf + n, size - n, "%s %s", i ? "" : ":", names[out->v[i]]);
                if (out->v[i] == VRRP_ACT_ADVERTISE)
                        n += (size_t)snprintf(buf + n, size - n, "=%u", out->prio[i]);
        }
        if (out->reason)
                snprintf(buf + n, size - n, " (%s)", out->reason);
        return buf;
}

static inline void expect(struct vrrp_fsm *f, struct vrrp_event ev, const char *wanted) {
        struct vrrp_actions out = { .n = 77 };
        struct vrrp_fsm before = *f;
        char got[256];

        vrrp_fsm_step(f, &ev, &out);
        assert_string_equal(describe(f, &out, timer(f, &before, ev.now_us), got, sizeof got), wanted);
        if (ev.type == VRRP_EV_ADVERT && f->active_interval_us != before.active_interval_us)
                assert_int_equal(f->active_interval_us,
                                 ev.interval_us < f->interval_max_us ? ev.interval_us : f->interval_max_us);
}

static inline struct vrrp_event ev(enum vrrp_ev type, uint64_t now_us) {
        return (struct vrrp_event){ .type = type, .now_us = now_us };
}

/* The timer fires. */
static inline struct vrrp_event due(const struct vrrp_fsm *f) {
        return ev(VRRP_EV_DEADLINE, f->deadline_us);
}

static inline struct vrrp_event ev_prio(enum vrrp_ev type, uint64_t now_us, uint8_t prio) {
        return (struct vrrp_event){ .type = type, .now_us = now_us, .prio = prio };
}

static inline struct vrrp_event advert(uint64_t now_us, uint8_t prio, uint32_t interval_us,
                                       const uint8_t *src) {
        struct vrrp_event e = { VRRP_EV_ADVERT, now_us, prio, interval_us, { 0 } };

        memcpy(e.src, src, sizeof e.src);
        return e;
}

static inline struct vrrp_fsm backup(enum vrrp_preempt preempt) {
        struct vrrp_fsm f = router(192, preempt);

        expect(&f, ev(VRRP_EV_START, 1000), "backup, down interval (started)");
        return f;
}

static inline struct vrrp_fsm active(enum vrrp_preempt preempt) {
        struct vrrp_fsm f = backup(preempt);

        expect(&f, ev(VRRP_EV_DEADLINE, SINCE),
               "active, interval: advertise=192 claim (no advertisement from an active router)");
        return f;
}

#endif
