/* The log server, which answers one request of another master (wire.h). triarch-logs.socket starts one
 * process for each connection. The server only reads, and needs neither the API server, etcd nor the agent.
 */
#ifndef AGENT_LOGS_SERVER_H
#define AGENT_LOGS_SERVER_H

#include "agent/base/common/error.h"

/* Writes this machine's report to `out` as ITEM frames. Returns the number of items that could not be
 * collected, or a negative errno with *e. */
typedef int (*log_report_fn)(const char *root, unsigned lines, FILE *out, struct error *e);

/* Serves the connected socket `fd`, and prints a line about the request. Returns 0, or a negative errno with
 * *e. The caller must ignore SIGPIPE. */
[[nodiscard]] int log_serve(const char *root, int fd, log_report_fn report, struct error *e);

#endif
