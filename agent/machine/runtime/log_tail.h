/* Log excerpts that explain why a static pod is not running, from its own log or the kubelet's. Each
 * function produces one human-readable line, or "" if nothing is known. */
#ifndef AGENT_RUNTIME_LOG_TAIL_H
#define AGENT_RUNTIME_LOG_TAIL_H

#include <stddef.h>
#include <time.h>

enum { LOG_TAIL_SIZE = 400 };

/* Picks a line from a container log in the CRI log format: the last fatal line, which may be followed by a
 * stack trace or usage text, or otherwise the last line. Returns true for a fatal line. Pure. */
bool log_tail_pick(const char *log, size_t size, char out[LOG_TAIL_SIZE]);
/* Returns the end of the newest log that the static pod `name` wrote in that period (malloc'ed), or NULL. */
char *log_tail_read(const char *root, const char *name, time_t since, time_t until, size_t *ret_size);
/* Picks a line from the newest log of the static pod `name`, unless that log is older than `since`. */
void log_tail_of_pod(const char *root, const char *name, time_t since, char out[LOG_TAIL_SIZE]);
/* Returns the kubelet's last log line after `since`, or the panic message before a stack trace. */
void log_tail_of_kubelet(time_t since, char out[LOG_TAIL_SIZE]);

#endif
