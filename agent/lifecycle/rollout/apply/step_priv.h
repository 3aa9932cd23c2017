/* Declarations shared by step.c and step_verify.c. */
#ifndef AGENT_ROLLOUT_STEP_PRIV_H
#define AGENT_ROLLOUT_STEP_PRIV_H

#include "agent/base/clients/unit.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include <time.h>

/* Returns the direction of a rollback. Past the point of no return the new file stays, and is verified as
 * the old one would be. */
static inline enum plan_direction step_rollback_direction(const struct step *s) {
        return s->all_upgraded ? PLAN_NEW : plan_other_direction(s->way);
}

/* Returns the position of a pod's bits in `baseline`. The leading pod has the first ones. */
static inline unsigned step_baseline_shift(enum plan_part lead, enum plan_part p) {
        return 4 * (unsigned)(p - lead);
}

static inline int64_t step_microseconds(struct timespec t) {
        return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static inline int64_t step_wall_us(void) {
        struct timespec t;

        clock_gettime(CLOCK_REALTIME, &t);
        return step_microseconds(t);
}

/* Writes the state file that step_load() reads. */
[[nodiscard]] int step_store(const struct step *s, struct error *e);
/* Sets unit_us and failures in *s from systemd. */
[[nodiscard]] int step_read_unit(struct unit_bus *b, const char *unit, struct step *s, struct error *e);

#endif
