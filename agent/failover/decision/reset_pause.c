#include "agent/failover/decision/reset_pause.h"
#include <sys/param.h>

#define SEC(n) ((uint64_t)(n) * 1000000)

struct others { /* what they report */
        unsigned faulty, relieved;
        uint64_t pause_us;
};

static struct others others_of(const struct takeover *t, size_t self) {
        struct others o = { 0 };

        for (size_t i = 0; i < t->list.n; i++) {
                const struct takeover_roles *roles = &t->members[i].report.roles;

                if (i == self || !t->members[i].reachable)
                        continue;
                o.faulty |= (unsigned)(roles->fault != ROLE_FAULT_NONE) << i;
                o.relieved |= (unsigned)roles->relieved << i;
                o.pause_us = MAX(o.pause_us, SEC(roles->pause_s));
        }
        return o;
}

uint64_t reset_pause_left_us(const struct reset_pause *p, uint64_t now_us) {
        return now_us < p->backoff.until_us ? p->backoff.until_us - now_us : 0;
}

void reset_pause_step(struct reset_pause *p, const struct takeover *t, size_t self, enum own_server state,
                      uint64_t now_us) {
        const struct others others = others_of(t, self);

        if (state == SERVER_WORKS) {
                p->earlier = others.faulty | others.relieved;
                p->follows = false;
        }
        p->follows |= (p->earlier & others.relieved) != 0;
        if (reset_pause_left_us(p, now_us))
                return;
        if (state == SERVER_RELIEVED)
                p->relieved_us = now_us;
        if (others.pause_us > RECENT_US) { /* less may be an old report of the pause that has just ended */
                back_off(&p->backoff, true, PENALTY_US, now_us);
                p->backoff.until_us = now_us + others.pause_us;
        } else if (state == SERVER_RELIEVED && p->follows) {
                back_off(&p->backoff, true, PENALTY_US, now_us);
        }
}

void reset_pause_report(const struct reset_pause *p, uint64_t now_us, struct takeover_roles *ret) {
        ret->relieved = is_within(p->relieved_us, PENALTY_US, now_us);
        ret->pause_s = (uint16_t)(reset_pause_left_us(p, now_us) / SEC(1));
}
