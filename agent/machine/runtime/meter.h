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

/* The position in a series of transfers. */
struct meter_item {
        const char *kind;     /* such as "image"; NULL if the items are not counted */
        size_t number, count; /* the first is 1 */
        uint64_t done, total; /* bytes; a total of 0 is unknown */
};
enum { METER_TEXT = 256 };
/* Formats "for image 3/9, 12.0 of 80.5 MiB: etcd:3.6". The name comes last, because a narrow terminal cuts
 * the end. Returns out. */
const char *meter_describe(const struct meter_item *item, const char *name, char out[METER_TEXT]);

#endif
