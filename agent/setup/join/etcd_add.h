/* The step that adds this machine to etcd as a learner, or adds it again after a removal. */
#ifndef AGENT_JOIN_ETCD_ADD_H
#define AGENT_JOIN_ETCD_ADD_H

#include "agent/setup/join/context.h"

/* Adds the learner, or reuses the member that an earlier run added. */
[[nodiscard]] int join_etcd_add(struct join *join, struct error *e);

enum {
        JOIN_ETCD_CONTINUE,
        JOIN_ETCD_ADD_AGAIN, /* the learner has been removed or cannot start: repeat the steps from etcd-add
                              */
};
/* Prepares this machine's etcd member for resuming a join. Returns one of the outcomes above, or a negative
 * errno. */
[[nodiscard]] int join_etcd_resume(struct join *join, struct error *e);
/* Builds "--initial-cluster" for the member at peer_url: NAME=URL for every member, using `name` for that
 * member. Pure. May return -E2BIG. */
int join_initial_cluster(const struct etcd_members *m, const char *name, const char *peer_url, char *out,
                         size_t size);

#endif
