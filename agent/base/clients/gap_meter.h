/* The gap meter, which measures how long an endpoint is unavailable. A separate thread sends requests to
 * it at a short interval. */
#ifndef AGENT_CLIENTS_GAP_METER_H
#define AGENT_CLIENTS_GAP_METER_H

#include "agent/base/common/error.h"
#include <stdint.h>

struct gap_meter;
struct gap_meter_request {
        const char *url, *ca_file; /* borrowed until gap_meter_free() */
        unsigned interval_ms, timeout_ms;
};
struct gap_meter_measure {
        unsigned asked, answered; /* `answered` may include requests sent before this period began */
        int64_t gap_us;           /* longest time without a response, including the current gap */
        char problem[256];        /* error of the last failed request, or "" */
};
/* Starts the meter. It opens a new, verified TLS connection every `interval_ms`, even while earlier requests
 * are pending, and less often while the server takes longer than that to respond. Any HTTP status below
 * 500 counts as a response, because anonymous requests may be forbidden. curl_global_init() must have been
 * called. */
[[nodiscard]] int gap_meter_new(const struct gap_meter_request *q, struct gap_meter **ret, struct error *e);
/* Returns the measurements since the last call or the start, and resets them. */
void gap_meter_take(struct gap_meter *p, struct gap_meter_measure *ret);
void gap_meter_free(struct gap_meter *p);
DEFINE_CLEANUP(struct gap_meter *, gap_meter_free)

#endif
