/* Copies in memory of the certificate and key files that the loop's HTTP client uses. libcurl opens these
 * files for each new connection, and the loop must not wait for a disk. A copy is a memfd with a constant
 * path in /proc, so every libcurl version treats it like the original. While the copies are in use, the
 * worker updates them once a second. If the disk hangs, they stay as they are. A file that the agent may
 * not read comes from agent/failover/health/spare.h. */
#ifndef AGENT_DAEMON_COPIES_H
#define AGENT_DAEMON_COPIES_H

#include "agent/failover/daemon/thread.h"
#include "agent/failover/health/http.h"

struct copies;
/* The worker and state_dir, which may be NULL, are borrowed. Returns 0 or -ENOMEM. */
int copies_new(struct worker *w, const char *state_dir, struct copies **ret);
void copies_free(struct copies *c); /* after the worker has stopped; accepts NULL */
/* Reads a file now, for the time before the loop runs. Any other file is read after its first use, which
 * therefore fails with HTTP_LOCAL_FILES. Accepts a NULL path. */
void copies_preload(struct copies *c, const char *path);
/* Returns the argument for http_use_copies(). */
struct http_copies copies_for_http(struct copies *c);

#endif
