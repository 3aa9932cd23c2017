/* The allocator, which assigns the pool's addresses to Services (plan.h). It reads objects that tenants
 * write, so it runs as a child process of the supervisor (supervisor.h) under its own user, with a
 * short-lived token and without access to any file of triarch. One allocator runs on every master; there is
 * no leader.
 *
 * The supervisor writes one JSON object to the allocator's standard input:
 *
 *      {"server": URL, "ca": PEM, "token": TOKEN, "node": NAME, "socket": PATH, "pool": "IP,IP",
 *       "classOnly": false}
 *
 * The allocator writes a table (table.h) to its standard output whenever the table changes. */
#ifndef AGENT_SERVICES_ALLOCATOR_H
#define AGENT_SERVICES_ALLOCATOR_H

#include "agent/base/common/error.h"

#define ALLOCATOR_USER "triarch-services"

enum { ALLOCATOR_TOKEN_S = 3600, ALLOCATOR_RUN_S = 2700 };
/* Also for the supervisor: the limit of a request; the pause after an error, and between two batches of
 * events. */
enum { ALLOCATOR_CALL_MS = 5000, ALLOCATOR_RETRY_MS = 1000 };

/* Drops root's privileges, and runs for ALLOCATOR_RUN_S. Returns 0 then, or earlier a negative errno with *e
 * if the supervisor must renew the token or the objects. It waits for an API server that is down. */
[[nodiscard]] int allocator_run(struct error *e);

#endif
