/* The removal of stale sandboxes and containers (stale_rules.h), which keep pods from starting after the
 * clock was set back. It needs only the container runtime, and takes its settings from the kubelet's files.
 * It acts only with a trusted clock, and only where the kubelet would restart the containers anyway. */
#ifndef AGENT_RUNTIME_STALE_H
#define AGENT_RUNTIME_STALE_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"

/* Runs one round, which begins no removal after ten seconds, and logs what it does. */
void stale_remove_once(void);

/* A thread that repeats the round: every minute, or every five seconds while an instance is from the future.
 */
struct stale_remover;
[[nodiscard]] int stale_remover_start(struct stale_remover **ret, struct error *e);
void stale_remover_stop(struct stale_remover *s); /* waits for the round; accepts NULL */
DEFINE_CLEANUP(struct stale_remover *, stale_remover_stop)

/* The repeated check, which names the pods that have a stale instance. It changes nothing. */
void stale_verify(const struct phase_ctx *ctx, struct node_findings *out);

#endif
