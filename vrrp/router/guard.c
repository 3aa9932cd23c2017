#include "vrrp/router/guard.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/clock.h"
#include "vrrp/link/netlink.h"
#include "vrrp/link/thread.h"

#include <errno.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>

enum {
        SLOTS = 512, /* 255 groups of two families on one interface; more interfaces are rare */
        VIPS = 32,
        STACK = 64 * 1024, /* all of it is locked in memory; arm64 requires at least twice as much */
        NEAR_US = 1000,
        AGAIN_MIN_US = 5000,
        AGAIN_MAX_US = 1000000,
        US = 1000000,
};

struct vrrp_guard_slot {
        struct vrrp_guard *guard;
        size_t n, place;
        struct vrrp_ip vips[VIPS];
        atomic_uint ifindex;
        atomic_uint_fast64_t until_us, fired, cleared_us;
        /* used only by the thread */
        uint64_t done_us, again_us, gap_us; /* the deadline that was handled; next retry; retry interval */
};

struct vrrp_guard {
        struct vrrp_thread thread;
        struct vrrp_netlink netlink;
        atomic_bool stop;
        _Atomic uint32_t wake_seq; /* the futex; changes when the thread must check the slots again */
        atomic_uint_fast64_t sleeps_until_us;
        atomic_uint_fast64_t passes; /* odd while the thread is checking the slots */
        _Atomic(struct vrrp_guard_slot *) slots[SLOTS];
};

/* Sleeps until shortly before the deadline, so that the caller reads the clock again. Deadlines use
 * CLOCK_MONOTONIC_RAW, but the futex's clock may be slewed by up to 8 %. */
static void sleep_until(struct vrrp_guard *g, uint32_t wake_seq, uint64_t until_us) {
        uint64_t now = vrrp_now_us(), left = until_us > now ? until_us - now : 0;
        struct timespec t;

        if (left == 0)
                return;
        if (left > NEAR_US)
                left -= left / 8;
        t = (struct timespec){ .tv_sec = (time_t)(left / US), .tv_nsec = (long)(left % US) * 1000 };
        syscall(SYS_futex, &g->wake_seq, FUTEX_WAIT_PRIVATE, wake_seq, until_us == VRRP_NEVER ? NULL : &t,
                NULL, 0);
}

static void wake(struct vrrp_guard *g) {
        atomic_fetch_add(&g->wake_seq, 1);
        syscall(SYS_futex, &g->wake_seq, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

static void remove_all(struct vrrp_guard *g, struct vrrp_guard_slot *s) {
        unsigned ifindex = atomic_load(&s->ifindex);
        bool removed = false;

        for (size_t i = 0; i < s->n; i++) {
                struct vrrp_nl_address a = { ifindex, s->vips[i], vrrp_ip_bits(&s->vips[i]), 0 };

                removed |= vrrp_netlink_delete(&g->netlink, &a) == 0;
        }
        if (removed)
                atomic_fetch_add(&s->fired, 1);
}

/* Removes the slot's VIPs if they are due, and returns the time of its next check. The removal is repeated
 * until the slot is disarmed, because an event loop that was preempted between reading the clock and its
 * add may have added the VIP again. */
static uint64_t check_slot(struct vrrp_guard *g, struct vrrp_guard_slot *s) {
        uint64_t until = atomic_load(&s->until_us);

        if (until == VRRP_NEVER)
                return VRRP_NEVER;
        if (until != s->done_us) {
                if (vrrp_now_us() < until)
                        return until;
                s->done_us = until;
                s->gap_us = AGAIN_MIN_US;
        } else if (vrrp_now_us() < s->again_us) {
                return s->again_us;
        }
        remove_all(g, s);
        if (s->gap_us == AGAIN_MIN_US)
                atomic_store(&s->cleared_us, vrrp_now_us());
        s->again_us = vrrp_now_us() + s->gap_us;
        s->gap_us = s->gap_us < AGAIN_MAX_US ? 2 * s->gap_us : s->gap_us;
        return s->again_us;
}

static uint64_t pass(struct vrrp_guard *g) {
        uint64_t first = VRRP_NEVER;

        atomic_fetch_add(&g->passes, 1);
        for (size_t i = 0; i < SLOTS; i++) {
                struct vrrp_guard_slot *s = atomic_load(&g->slots[i]);
                uint64_t at = s ? check_slot(g, s) : VRRP_NEVER;

                first = at < first ? at : first;
        }
        atomic_fetch_add(&g->passes, 1);
        return first;
}

static void run(void *arg) {
        struct vrrp_guard *g = arg;

        while (!atomic_load(&g->stop)) {
                uint32_t wake_seq = atomic_load(&g->wake_seq);
                uint64_t first = pass(g);

                /* A thread that sets an earlier deadline after this line sees that the guard would sleep
                 * too long, and wakes it. The second pass sees any deadline that was set before this line. */
                atomic_store(&g->sleeps_until_us, first);
                if (pass(g) >= first)
                        sleep_until(g, wake_seq, first);
                atomic_store(&g->sleeps_until_us, 0);
        }
}

int vrrp_guard_new(struct vrrp_guard **ret) {
        CLEANUP(freep) struct vrrp_guard *g = calloc(1, sizeof *g);
        int r;

        if (!g)
                return -ENOMEM;
        if ((r = vrrp_netlink_open(&g->netlink)) < 0)
                return r;
        g->thread = (struct vrrp_thread){
                .name = "triarch-guard", .stack = STACK, .boost = 1, .run = run, .arg = g
        };
        if ((r = vrrp_thread_start(&g->thread)) < 0) {
                vrrp_netlink_close(&g->netlink);
                return r;
        }
        *ret = TAKE_PTR(g);
        return 0;
}

void vrrp_guard_free(struct vrrp_guard *g) {
        if (!g)
                return;
        atomic_store(&g->stop, true);
        wake(g);
        pthread_join(g->thread.id, NULL);
        vrrp_netlink_close(&g->netlink);
        free(g);
}

int vrrp_guard_slot_new(struct vrrp_guard *g, const struct vrrp_ip *vips, size_t n,
                        struct vrrp_guard_slot **ret) {
        CLEANUP(freep) struct vrrp_guard_slot *s = NULL;
        size_t place = 0;

        if (n > VIPS)
                return -EINVAL;
        while (place < SLOTS && atomic_load(&g->slots[place]))
                place++;
        if (place == SLOTS)
                return -ENOSPC;
        if (!(s = calloc(1, sizeof *s)))
                return -ENOMEM;
        s->guard = g;
        s->place = place;
        s->n = n;
        memcpy(s->vips, vips, n * sizeof *vips);
        atomic_store(&s->until_us, VRRP_NEVER);
        s->done_us = VRRP_NEVER;
        atomic_store(&g->slots[place], s);
        *ret = TAKE_PTR(s);
        return 0;
}

/* Frees a slot, after waiting for the end of any pass that may have seen it. */
void vrrp_guard_slot_free(struct vrrp_guard_slot *s) {
        struct timespec moment = { .tv_nsec = 20000 };
        uint64_t seen;

        if (!s)
                return;
        atomic_store(&s->guard->slots[s->place], NULL);
        seen = atomic_load(&s->guard->passes);
        while (seen % 2 == 1 && atomic_load(&s->guard->passes) == seen)
                nanosleep(&moment, NULL);
        free(s);
}

void vrrp_guard_set(struct vrrp_guard_slot *s, unsigned ifindex, uint64_t until_us) {
        atomic_store(&s->ifindex, ifindex);
        atomic_store(&s->until_us, until_us);
        if (until_us < atomic_load(&s->guard->sleeps_until_us))
                wake(s->guard);
}

uint64_t vrrp_guard_fired(const struct vrrp_guard_slot *s) {
        return atomic_load(&s->fired);
}

uint64_t vrrp_guard_cleared_us(const struct vrrp_guard_slot *s) {
        return atomic_load(&s->cleared_us);
}
