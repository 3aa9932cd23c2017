/* The status that one etcd member reports, and whether it is in sync with the others. Calls block, as in
 * agent/base/clients/etcd.h. */
#ifndef AGENT_CLIENTS_ETCD_STATUS_H
#define AGENT_CLIENTS_ETCD_STATUS_H

#include "agent/base/clients/etcd.h"

struct etcd_status {
        uint64_t id, leader;         /* leader 0: no known leader */
        uint64_t committed, applied; /* raft log indexes, as known to this member */
        bool learner;
        bool full;         /* NOSPACE is raised on some member; this one still votes and serves reads */
        char problem[160]; /* the first other error or alarm, or "" */
};
/* Queries the member at the client's endpoint. Needs no quorum. Errors are as in agent/base/clients/etcd.h.
 */
[[nodiscard]] int etcd_status(const struct etcd_client *c, struct etcd_status *ret, struct error *e);

/* Parses the response to maintenance/status. Pure. */
[[nodiscard]] int etcd_status_parse(const void *body, size_t size, struct etcd_status *ret, struct error *e);
/* Tests whether this member would immediately count toward the quorum if another member stopped now: it is
 * a voter, follows the same leader, reports no problem, and has applied the log except for entries in
 * flight. `leader` and `committed` come from the most up-to-date member. `why` receives the reason if the
 * member is not in sync, and "" otherwise. Pure. */
enum { ETCD_STATUS_WHY = 200 };
bool etcd_status_in_sync(const struct etcd_status *s, uint64_t leader, uint64_t committed,
                         char why[ETCD_STATUS_WHY]);

#endif
