/* Why a static pod does not run, in its own words or the kubelet's. All give one line for people; "": nothing
 * is known. */
#ifndef AGENT_RUNTIME_LOG_TAIL_H
#define AGENT_RUNTIME_LOG_TAIL_H

#include <stddef.h>
#include <time.h>

enum { LOG_TAIL_SIZE = 400 };

/* Pure. Of a container's log in the runtime's format: the last fatal line, which stacks and usage may follow,
 * or else the last line. */
void log_tail_pick(const char *log, size_t size, char out[LOG_TAIL_SIZE]);
/* Of the newest log of the static pod `name`, unless that is older than `since`. */
void log_tail_of_pod(const char *root, const char *name, time_t since, char out[LOG_TAIL_SIZE]);
/* Returns the kubelet's last line since then, or the panic before a stack trace. */
void log_tail_of_kubelet(time_t since, char out[LOG_TAIL_SIZE]);

#endif
