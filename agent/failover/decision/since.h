/* The times of conditions and events, for the pure rules. A time is 0 while its condition does not hold, or
 * before its event. */
#ifndef AGENT_DECISION_SINCE_H
#define AGENT_DECISION_SINCE_H

#include <assert.h>
#include <stdint.h>

enum { RECENT_US = 5000000, PENALTY_US = 30000000 };

static inline void track(uint64_t *since_us, bool is_true, uint64_t now_us) {
        assert(now_us > 0);
        if (!is_true)
                *since_us = 0;
        else if (!*since_us)
                *since_us = now_us;
}

static inline bool has_lasted(uint64_t since_us, uint64_t duration_us, uint64_t now_us) {
        return since_us && now_us - since_us >= duration_us;
}

static inline bool is_within(uint64_t at_us, uint64_t duration_us, uint64_t now_us) {
        return at_us && now_us - at_us < duration_us;
}

/* Returns a wait that is four times as long after each of the first three repetitions. */
static inline uint64_t backoff_us(uint64_t first_us, unsigned repetitions) {
        return first_us << 2 * (repetitions < 3 ? repetitions : 3);
}

#endif
