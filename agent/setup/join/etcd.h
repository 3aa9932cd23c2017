/* Helpers for the join steps that poll etcd's voting members until a condition holds. */
#ifndef AGENT_JOIN_ETCD_H
#define AGENT_JOIN_ETCD_H

#include "agent/base/common/progress.h"
#include "agent/setup/join/context.h"

enum { JOIN_ETCD_CALL_MS = 9000 };

struct join_etcd {
        struct join *join;
        char peer_url[256], client_url[256]; /* of this machine */
        struct etcd_files files;
        struct etcd_client client;     /* for the voter that responded last */
        struct etcd_members members;   /* that voter's member list */
        const struct etcd_member *own; /* this machine's entry, or NULL */

        const char *what; /* completes "waiting ..." in messages */
        int64_t limit_us;
        struct waiting waiting;
        struct error why; /* why the condition does not hold yet */
        struct progress progress;
};

/* Returns true if etcd is external. A join does not change the membership of an external etcd. */
static inline bool join_etcd_is_external(const struct join *join) {
        return join->config->etcd_external.endpoints.n > 0;
}

[[nodiscard]] int join_etcd_begin(struct join_etcd *etcd, struct join *join, const char *what,
                                  int64_t limit_us, struct error *e);
/* Refreshes the member list from any voter. Returns false with etcd->why if no voter responds. */
bool join_etcd_list(struct join_etcd *etcd);
/* Shows progress with etcd->why as the reason, then pauses. Returns -ETIMEDOUT at the time limit. The caller
 * prints with progress_print() until progress_clear() has been called. */
[[nodiscard]] int join_etcd_pause(struct join_etcd *etcd, struct error *e);
/* Restarts the time limit, because there was progress. */
void join_etcd_moved(struct join_etcd *etcd);

#endif
