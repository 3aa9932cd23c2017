/* Capture of another program's output, for the few facts that only that program can provide. It blocks and
 * uses no shell. Never call it from the agent's event loop. */
#ifndef AGENT_BASE_PROGRAM_H
#define AGENT_BASE_PROGRAM_H

#include <stddef.h>

/* Runs argv[0], found in PATH, and keeps the beginning of its standard output. All other output is
 * discarded. Returns 0 at the end of the output, whatever the exit status; -ETIMEDOUT; or -ENOENT or
 * another errno if the program cannot be run. The process never outlives the call. */
int program_output(const char *const argv[], unsigned timeout_ms, char *out, size_t size);
/* Does the same, but also keeps its standard error. */
int program_all_output(const char *const argv[], unsigned timeout_ms, char *out, size_t size);

#endif
