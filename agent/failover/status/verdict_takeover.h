/* The problems of the takeover checks in plain words. One fault fails many checks, so they are grouped by the
 * member that is most likely at fault. Pure. */
#ifndef AGENT_HEALTH_VERDICT_TAKEOVER_H
#define AGENT_HEALTH_VERDICT_TAKEOVER_H

#include "agent/failover/status/verdict.h"

struct takeover_finding {
        const struct takeover_problem *first;
        const char *member;
        bool is_known; /* the member's health status already shows the cause */
        char text[STATUS_LINE_SIZE / 4], advice[STATUS_LINE_SIZE / 4];
};
/* Describes the group that begins with the problem at this index. Returns false if no group begins there. */
bool takeover_finding_at(const struct status_cluster *c, size_t index, struct takeover_finding *ret);

#endif
