/* How one member of etcd is by its own word, and whether it is in step with the others. Blocking, as
 * agent/clients/etcd.h. */
#ifndef AGENT_CLIENTS_ETCD_STATUS_H
#define AGENT_CLIENTS_ETCD_STATUS_H

#include "agent/clients/etcd.h"

struct etcd_status {
        uint64_t id, leader;         /* leader 0: it knows none */
        uint64_t committed, applied; /* of the log, as far as it knows */
        bool learner;
        bool full;         /* the alarm NOSPACE, of whichever member: it still votes and answers reads */
        char problem[160]; /* its first other error or alarm; "": none */
};
/* Of the member at the client's endpoint, with or without a quorum. Errors as in agent/clients/etcd.h. */
int etcd_status(const struct etcd_client *c, struct etcd_status *ret, struct error *e);

/* Pure: the reply to maintenance/status. */
int etcd_status_parse(const char *body, size_t size, struct etcd_status *ret, struct error *e);
/* Pure: would the quorum be kept by this member at once if another one stopped now? It votes, follows the
 * same leader, has no problem, and has applied the log but for what is on its way. `leader` and `committed`
 * are of the member that knows most. Why not: into `why`, "" where it is. */
enum { ETCD_STATUS_WHY = 200 };
bool etcd_status_in_sync(const struct etcd_status *s, uint64_t leader, uint64_t committed,
                         char why[ETCD_STATUS_WHY]);

#endif
