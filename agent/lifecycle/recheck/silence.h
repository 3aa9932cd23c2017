/* The detection of nodes that no longer renew their stamp (agent/base/common/node_findings.h). Only the
 * observer's monotonic clock counts, so neither a node's clock nor its downtime gives a false warning. Pure.
 */
#ifndef AGENT_RECHECK_SILENCE_H
#define AGENT_RECHECK_SILENCE_H

#include "agent/base/common/node_findings.h"

struct silence { /* one listing of the Nodes; starts as zeros, except the time */
        int64_t at_us;
        struct silence_entry {
                struct node_stamp stamp;
                int64_t first_seen_us;
        } *v;
        size_t n;
};
void silence_done(struct silence *s);

/* Adds a ready node with its annotation, which may be NULL. A node without a stamp is not observed. */
void silence_observe(struct silence *now, const struct silence *before, const char *node, const char *text);
/* Adds a finding for each master, or for each worker, whose stamp has expired. */
void silence_report(const struct silence *s, bool workers, struct node_findings *out);

#endif
