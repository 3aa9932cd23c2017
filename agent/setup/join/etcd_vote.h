/* The steps that take this machine's etcd from a learner to a voter that serves clients. */
#ifndef AGENT_JOIN_ETCD_VOTE_H
#define AGENT_JOIN_ETCD_VOTE_H

#include "agent/setup/join/context.h"

/* Waits until the voters have seen the learner start. */
[[nodiscard]] int join_etcd_started(struct join *join, struct error *e);
/* Waits until the learner has the data and responds to clients. */
[[nodiscard]] int join_etcd_responds(struct join *join, struct error *e);
/* Makes the learner a voter. With an external etcd, registers this master there instead. */
[[nodiscard]] int join_etcd_promote(struct join *join, struct error *e);
/* Waits until this machine's etcd serves clients. */
[[nodiscard]] int join_etcd_serves(struct join *join, struct error *e);

#endif
