#include "agent/failover/health/reads.h"
#include <sys/param.h>

enum {
        /* A client that gives up after a second must find the holder's connections diverted. */
        HOLDER_US = 500000,
        ROUTINE_US = 1000000,
        WAITING_STEP_US = 100000,
        REFUSED_PAUSE_US = 10000000,
};
constexpr uint32_t LONG_WAIT_US = 1000000;

bool reads_are_late(const struct reads *r, uint64_t now_us) {
        return r->waiting_us && now_us >= r->waiting_us + r->late_us;
}

bool reads_are_refused(const struct reads *r) {
        return r->paused_until_us && !r->quick_us && !r->slow;
}

enum takeover_reads reads_state(const struct reads *r, uint64_t now_us) {
        if (r->slow || reads_are_late(r, now_us))
                return TAKEOVER_READS_STALL;
        return r->asked_us && r->quick_us >= r->asked_us ? TAKEOVER_READS_QUICK : TAKEOVER_READS_NONE;
}

bool reads_are_quick_on(const struct takeover *t, size_t node) {
        return t->members[node].reachable && t->members[node].report.roles.reads == TAKEOVER_READS_QUICK;
}

static bool another_stalls(const struct takeover *t, size_t self) {
        for (size_t i = 0; i < t->list.n; i++)
                if (i != self && t->members[i].reachable &&
                    t->members[i].report.roles.reads == TAKEOVER_READS_STALL)
                        return true;
        return false;
}

static void note_long_wait(struct reads *r, uint64_t now_us) {
        if (r->waiting_us && now_us >= r->waiting_us + MAX(LONG_WAIT_US, 2 * r->late_us))
                r->long_wait_us = now_us;
}

static uint64_t due_us(const struct reads *r, bool holds) {
        const bool owes_answer = r->started_us < r->asked_us || (r->asked_us && r->slow);

        if (owes_answer && !r->waiting_us)
                return r->paused_until_us;
        return MAX(r->paused_until_us, r->started_us + (holds && !r->waiting_us ? HOLDER_US : ROUTINE_US));
}

struct reads_actions reads_step(struct reads *r, const struct takeover *t, size_t self, uint64_t now_us) {
        const bool holds = t->list.v[self].id == t->holder;
        bool start;

        if (!another_stalls(t, self))
                r->asked_us = 0;
        else if (!r->asked_us)
                r->asked_us = now_us;
        note_long_wait(r, now_us);
        start = now_us >= due_us(r, holds);
        if (start) {
                r->started_us = now_us;
                r->waiting_us = r->waiting_us ? r->waiting_us : now_us;
        }
        if (!r->waiting_us)
                return (struct reads_actions){ start, due_us(r, holds) };
        return (struct reads_actions){ start, MAX(r->waiting_us + r->late_us, now_us + WAITING_STEP_US) };
}

void reads_result(struct reads *r, enum read_result result, uint64_t started_us, uint64_t now_us) {
        if (result == READ_FAILED)
                return;
        if (result != READ_COMPLETED) {
                *r = (struct reads){ .late_us = r->late_us,
                                     .started_us = r->started_us,
                                     .asked_us = r->asked_us,
                                     .paused_until_us =
                                             result == READ_REFUSED ? now_us + REFUSED_PAUSE_US : 0 };
                return;
        }
        note_long_wait(r, now_us);
        r->waiting_us = 0;
        r->slow = now_us >= started_us + r->late_us;
        if (!r->slow)
                r->quick_us = started_us;
}
