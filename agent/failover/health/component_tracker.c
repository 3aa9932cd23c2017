#include "agent/failover/health/component_tracker.h"
#include <string.h>

static void track_state(struct component_tracker *t, const struct component_sample *s, int64_t now_s) {
        const bool faulty = component_is_faulty(s->state);

        if (!faulty || !s->api_answers) {
                t->failing = false;
                t->status.state = faulty ? COMPONENT_UNKNOWN : s->state;
                return;
        }
        if (!t->failing)
                t->failing_since_s = now_s;
        t->failing = true;
        t->status.state = now_s - t->failing_since_s >= COMPONENT_GRACE_S ? s->state : COMPONENT_UNKNOWN;
}

/* Returns true if the Lease was renewed since the previous sample. */
static bool track_leader(struct component_tracker *t, const struct component_sample *s, int64_t now_s) {
        const bool renewed = t->watching && *s->renewal && strcmp(s->renewal, t->renewal) != 0;

        if (!s->api_answers || !s->elects) {
                t->watching = false;
                t->status.leader = LEADER_UNKNOWN;
                return false;
        }
        if (renewed || !t->watching)
                t->renewed_s = now_s;
        t->watching = true;
        memcpy(t->renewal, s->renewal, sizeof t->renewal);
        if (renewed)
                t->status.leader = LEADER_ELECTED;
        else if (now_s - t->renewed_s >= (int64_t)s->lease_s + COMPONENT_GRACE_S)
                t->status.leader = LEADER_NONE;
        return renewed;
}

bool component_track(struct component_tracker *t, const struct component_sample *sample, int64_t now_s) {
        const bool was_failing = t->failing;
        bool renewed;

        track_state(t, sample, now_s);
        /* A new process waits for a whole lease duration before it takes over. */
        if (was_failing && !t->failing)
                t->renewed_s = now_s;
        renewed = track_leader(t, sample, now_s);
        return t->failing || !sample->api_answers || (sample->elects && !renewed);
}
