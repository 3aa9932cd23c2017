/* triarch-workers.service: the coordinator of the rollout over the workers. It runs on every master while
 * there is work. One master acts, and renews its claim in the record; another one takes over when the record
 * has not changed for 15 seconds. The batch is in the record before any Node changes, so the successor
 * continues it. */
#ifndef AGENT_WORKERS_RUN_H
#define AGENT_WORKERS_RUN_H

#include "agent/lifecycle/rollout/core/session.h"

/* Runs until nothing is left to do, or until etcd or the API server has failed for a minute. s->own must be
 * set. */
[[nodiscard]] int workers_run(struct session *s, struct error *e);

#endif
