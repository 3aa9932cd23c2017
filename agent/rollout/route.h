/* The generations from the proven one to a goal: more than one where the masters must all have something
 * before any of them goes on. *ret is a JSON array, numbered from d->last + 1. Pure. */
#ifndef AGENT_ROLLOUT_ROUTE_H
#define AGENT_ROLLOUT_ROUTE_H

#include "agent/rollout/desired.h"
#include "agent/rollout/finding.h"

/* Empty where nothing differs. A new address or endpoint is served and named in all certificates before any
 * client gets it, and the old one stays: w->config gains it. */
int route_to_config(const struct declared *d, const struct config *own, struct desired *w, json_t **ret,
                    json_t *findings, struct error *e);

/* "1.34.3" and "v1.34.3"; "1.34" is its newest patch release that is known. EXIT_INPUT. */
enum { ROUTE_VERSION = 80 };
int route_version(const char *given, char out[ROUTE_VERSION], struct error *e);
/* Over etcd's bridges. bridge: NULL, or a tag in the place of the table's for that minor. */
int route_to_version(const struct declared *d, const struct config *own, const char *version,
                     const char *bridge, json_t **ret, json_t *findings, struct error *e);

#endif
