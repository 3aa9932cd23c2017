/* The times of conditions and events, for the pure rules. A time is 0 while its condition does not hold, or
 * before its event. */
#ifndef AGENT_DECISION_SINCE_H
#define AGENT_DECISION_SINCE_H

#include <assert.h>
#include <stdint.h>

enum { PENALTY_US = 30000000 };
constexpr uint64_t RECENT_US = 5000000;
constexpr uint64_t FORGET_US = 3600000000;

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

struct backoff {           /* of an action that may only have moved the load to another member */
        uint64_t until_us; /* the end of the pause */
        unsigned count;    /* the actions that failed or were in vain; each lengthens the pause */
};

/* Starts a pause, which grows with each action that was in vain. */
static inline void back_off(struct backoff *b, bool in_vain, uint64_t first_us, uint64_t now_us) {
        if (now_us >= b->until_us + FORGET_US)
                b->count = 0;
        b->count += in_vain;
        b->until_us = now_us + backoff_us(first_us, b->count);
}

#endif
