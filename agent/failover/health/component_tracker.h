/* The rules that turn the probes of one component into its status (components.h). Pure.
 *
 * A fault counts after COMPONENT_GRACE_S, so a restart is no alarm. That time only runs while this master's
 * API server answers, because the components exit without it. A leader is recognized as client-go's election
 * does it: by changes of the Lease, and not by its timestamps, which come from another clock. */
#ifndef AGENT_HEALTH_COMPONENT_TRACKER_H
#define AGENT_HEALTH_COMPONENT_TRACKER_H

#include "agent/failover/health/components.h"

enum { COMPONENT_GRACE_S = 15, LEASE_RENEWAL_SIZE = 48 };

struct component_sample {
        enum component_state state; /* at this moment */
        bool api_answers;
        bool elects;                      /* leader election is enabled */
        char renewal[LEASE_RENEWAL_SIZE]; /* the Lease's renewTime; "": no Lease or no holder */
        unsigned lease_s;                 /* its duration */
};

struct component_tracker { /* starts zeroed */
        struct component_status status;
        bool failing, watching; /* whether the next two times are valid */
        int64_t failing_since_s, renewed_s;
        char renewal[LEASE_RENEWAL_SIZE];
};

/* Updates t->status. `now_s` is monotonic. Returns true if the next sample should follow soon, because the
 * status is a fault or may be about to change. */
bool component_track(struct component_tracker *t, const struct component_sample *sample, int64_t now_s);

#endif
