/* A child process that puts a hard time limit on work that can block forever, such as on a disk or a network
 * share. Apart from shared memory, only its success or failure reaches the parent. */
#ifndef AGENT_BASE_CHILD_H
#define AGENT_BASE_CHILD_H

#include "agent/base/common/wait.h"
#include <sys/types.h>

typedef bool (*child_fn)(const void *userdata); /* returns true for success */

enum child_result { CHILD_SUCCEEDED, CHILD_FAILED, CHILD_TIMED_OUT };

/* Calls `work` in a child process. Returns its PID, or the negative errno of fork(). */
pid_t child_start(child_fn work, const void *userdata);
/* Waits for a result of child_start(), and kills the child at the limit. It then returns at once, because the
 * child may hang in the kernel. A child that did not start has failed. */
enum child_result child_await(pid_t child, const struct waiting *limit);
/* Does both, and gives a killed child 200 ms to exit. */
enum child_result child_run(child_fn work, const void *userdata, uint64_t limit_us);

#endif
