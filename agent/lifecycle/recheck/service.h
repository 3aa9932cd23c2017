/* The thread that repeats the checks (checks.h) every minute, in triarch-watch.service or, on a worker, in
 * triarch-node-images.service. It publishes the findings on this node's Node. On a master, it also collects
 * those of all nodes (agent/base/common/node_findings.h). A check that hangs on a disk delays nothing else.
 */
#ifndef AGENT_RECHECK_SERVICE_H
#define AGENT_RECHECK_SERVICE_H

#include "agent/base/common/error.h"
#include <stdint.h>

struct record;
struct recheck;
enum recheck_role { RECHECK_MASTER, RECHECK_WORKER };

[[nodiscard]] int recheck_start(enum recheck_role role, struct recheck **ret, struct error *e);
/* Waits for one last round, so that the other masters learn of an invalid configuration. Accepts NULL. */
void recheck_stop(struct recheck *r);
DEFINE_CLEANUP(struct recheck *, recheck_stop)
/* Passes on the state of the rollouts. */
void recheck_set_record(struct recheck *r, const struct record *rec);

/* A command's request that this master's thread run the checks now. It has no effect without root. */
struct recheck_request {
        int fd;
        int64_t deadline_us;
};
struct recheck_request recheck_request(void);
/* Waits until NODE_FINDINGS_FILE has the result, but no longer than a second after the request. Frees it. */
void recheck_await(struct recheck_request *q);

#endif
