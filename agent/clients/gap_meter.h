/* How long an address goes without an answer: questions through it at a fixed rhythm, from a thread of their
 * own. */
#ifndef AGENT_CLIENTS_GAP_METER_H
#define AGENT_CLIENTS_GAP_METER_H

#include "agent/base/error.h"
#include <stdint.h>

struct gap_meter;
struct gap_meter_question {
        const char *url, *ca_file; /* borrowed until gap_meter_free() */
        unsigned rhythm_ms, timeout_ms;
};
struct gap_meter_measure {
        unsigned asked, answered; /* those answered may have been asked before the measure began */
        int64_t gap_us;           /* longest time without an answer, the one still open included */
        char problem[256];        /* of the last that failed; "" */
};
/* A connection each `rhythm_ms`, new and verified every time, however many are under way. An answer is any
 * HTTP status below 500: whether anonymous questions are allowed is another matter. curl_global_init() was
 * called. */
int gap_meter_new(const struct gap_meter_question *q, struct gap_meter **ret, struct error *e);
/* What was measured since the last call or the beginning; begins anew. */
void gap_meter_take(struct gap_meter *p, struct gap_meter_measure *ret);
void gap_meter_free(struct gap_meter *p);
DEFINE_CLEANUP(struct gap_meter *, gap_meter_free)

#endif
