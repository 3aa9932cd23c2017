/* The output of a command that follows the rollout over the workers. */
#ifndef AGENT_CLI_CHANGE_WORKERS_FOLLOW_H
#define AGENT_CLI_CHANGE_WORKERS_FOLLOW_H

#include "agent/cli/common/reporter.h"
#include "agent/lifecycle/node/workers/feature.h"

/* Follows it until it stops. Returns 0, or a negative errno with *e if it has failed. */
[[nodiscard]] int workers_follow(struct session *s, struct reporter *r, struct error *e);
/* Warns if the request adds --disable-eviction to a rollout, which then shows no preview. */
void workers_warn_of_request(const struct workers_request *q, struct reporter *r);
/* Continues it with these options, and follows it unless `no_wait` is set. */
[[nodiscard]] int workers_continue_and_follow(struct session *s, const struct workers_request *q,
                                              bool no_wait, struct reporter *r, struct error *e);

#endif
