/* The facts of the subjects that the agent checks (subjects.h). Pure.
 *
 * Services restart, and clocks are stepped, so a good result stays valid for FACTS_LIMIT_S after its source
 * has failed. A bad result gets no such time, because its loss would look like a recovery. */
#ifndef AGENT_STATUS_REPORT_FACTS_H
#define AGENT_STATUS_REPORT_FACTS_H

#include "agent/failover/status/report.h"

enum { FACTS_LIMIT_S = 45 };

struct facts_tracker { /* starts zeroed */
        struct facts now;
        bool observed; /* `now` is valid */
        struct facts_history {
                enum fact_state last; /* of the last result */
                uint64_t at_us;       /* its time, or since when the first one is due */
        } history[SUBJECTS];
};

/* Updates t->now. Call it about once a second. Ignores r->facts. */
void facts_track(struct facts_tracker *t, const struct report *r);
/* Returns r->facts, or what applies before the first observation. */
struct facts report_facts(const struct report *r);
void report_facts_metrics(FILE *f, const struct report *r);

#endif
