/* What both steps of a handover need. */
#ifndef AGENT_MAINTENANCE_HANDOVER_PRIV_H
#define AGENT_MAINTENANCE_HANDOVER_PRIV_H

#include "agent/base/common/progress.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/maintenance/handover.h"

enum { HANDOVER_CALL_MS = 2000 };

#define handover_print(h, format, ...) progress_print("%s" format, (h)->prefix ?: "", __VA_ARGS__)

/* Returns the timeout for a request: HANDOVER_CALL_MS, or what is left of the step, but never 0. */
unsigned handover_timeout_ms(const struct waiting *step);
/* Lists the masters into *ret_members, and probes and assesses them. */
[[nodiscard]] int handover_survey(const struct config *c, struct etcd_client client, uint64_t from,
                                  const struct waiting *step, struct etcd_members *ret_members,
                                  struct handover_masters *ret, struct error *e);

#endif
