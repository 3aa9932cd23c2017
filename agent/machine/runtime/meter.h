/* Progress output for a pass over a large file, in the form of agent/base/common/progress.h. */
#ifndef AGENT_RUNTIME_METER_H
#define AGENT_RUNTIME_METER_H

#include "agent/base/common/progress.h"

struct meter { /* all zeros: silent */
        struct progress progress;
        struct waiting since;
        const char *what;
        uint64_t done, total, shown;
};

/* `what` completes "waiting ...". `total` is in bytes, or 0 if it is unknown. */
struct meter meter_begin(const char *phase, const char *what, uint64_t total);
void meter_add(struct meter *m, uint64_t bytes);
/* Erases the progress line. Call it before any other output. */
void meter_end(struct meter *m);

#endif
