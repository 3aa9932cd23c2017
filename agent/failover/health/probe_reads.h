/* The requests of reads.h: a GET of one Lease from the local API server, which has to ask etcd for it.
 * nodes/account.h creates the Lease, and the permission. The struct starts zeroed, and must not be moved. */
#ifndef AGENT_HEALTH_PROBE_READS_H
#define AGENT_HEALTH_PROBE_READS_H

#include "agent/failover/health/probe_takeover.h"
#include "agent/failover/health/reads.h"

struct reads_probe {
        /* The caller sets these. */
        void (*done)(void *userdata, enum read_result result, uint64_t started_us);
        void *userdata;

        char url[CONFIG_URL_SIZE + 128];
        struct http_request request;
        struct read_call {
                struct reads_probe *probe;
                struct http_call *call;
                uint64_t started_us;
        } calls[READS_PENDING];
        size_t next;
};
/* Starts a request, in place of the oldest one. Returns 0 or a negative errno. */
int reads_probe_start(struct reads_probe *p, struct http *http, const struct config *c, uint64_t now_us);
void reads_probe_reset(struct reads_probe *p); /* cancels the requests */

#endif
