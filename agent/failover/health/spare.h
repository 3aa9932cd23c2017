/* Spare copies of the API server check's certificate files. The agent is unprivileged, and hardening guides
 * make the originals or their directory private to root. It then reads the first of these that exists:
 *
 *  1. the copy that triarch-watch.service publishes, which follows a renewal or a CA rotation;
 *  2. its own copy in stateDir of what it read last, which is there before that service has started.
 *
 * All functions may block on a disk. */
#ifndef AGENT_HEALTH_SPARE_H
#define AGENT_HEALTH_SPARE_H

#include "agent/base/config/settings.h"

#define SPARE_PUBLISHED_DIR "/run/triarch-watch"

/* Publishes the check's certificates for all users. Omits a file that also contains a key. For root. */
void spare_publish(const struct http_check *check);
/* Stores the agent's own copy, unless the text has a key of the operator's. Failures are ignored. */
void spare_keep(const char *state_dir, const char *original, const char *text);
/* Writes the path of the first readable copy, and returns false if there is none. state_dir may be NULL. */
bool spare_find(const char *state_dir, const char *original, char ret[PATH_MAX]);

#endif
