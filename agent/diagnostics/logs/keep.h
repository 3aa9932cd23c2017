/* Copies of the logs of containers that failed during a rollout. A rollback replaces the static pod, and the
 * kubelet then deletes the log that explains the failure. The copies are in TRIARCH_FAILED_LOGS_DIR, in the
 * CRI format, and are named NAME-TIME.log after the pod and the first timestamp in nanoseconds. */
#ifndef AGENT_LOGS_KEEP_H
#define AGENT_LOGS_KEEP_H

#include <stdint.h>

enum { LOG_KEEP_BYTES = 1 << 20, LOG_KEEP_FILES = 10 /* for each pod */ };

/* Copies the end of each log of the static pod `name` that began at or after since_us (wall clock), and
 * removes the oldest copies. Repeating the call is harmless. A failure is printed and not returned, because
 * it must not prevent the rollback. */
void log_keep_failed(const char *root, const char *name, int64_t since_us);

#endif
