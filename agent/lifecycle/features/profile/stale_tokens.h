/* The API server's count of requests with a pod's token that is older than an hour. Such a pod does not read
 * its token file again. */
#ifndef AGENT_PROFILE_STALE_TOKENS_H
#define AGENT_PROFILE_STALE_TOKENS_H

#include "agent/base/config/settings.h"
#include <jansson.h>

/* Tells whether the API server at a node IP has counted such a request since it started. Returns false if it
 * does not respond. */
bool stale_tokens_seen(const struct config *own, const char *address);
/* Warns about these pods if the change makes their tokens expire. */
void stale_tokens_check(const struct config *own, const struct config *from, const struct config *to,
                        json_t *findings);

#endif
