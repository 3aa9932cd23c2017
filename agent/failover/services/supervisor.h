/* triarch-services.service: the part of the allocator (allocator.h) that needs root. It keeps the cluster's
 * objects up to date (objects.h), requests a token for each run of the allocator, and stores the allocator's
 * table for the agent. It never reads a Service.
 *
 * A token needs no certificate that must be issued, renewed, copied to new masters and restored. */
#ifndef AGENT_SERVICES_SUPERVISOR_H
#define AGENT_SERVICES_SUPERVISOR_H

#include "agent/base/common/error.h"

/* Runs until the process is killed. Returns 0 on a witness and without a pool, after deleting what an earlier
 * pool has left. Returns a negative errno with *e if the configuration cannot be read. */
[[nodiscard]] int supervisor_run(struct error *e);

#endif
