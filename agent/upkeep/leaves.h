/* This master's leaves by today's configuration: where they are, and when they are due. */
#ifndef AGENT_UPKEEP_LEAVES_H
#define AGENT_UPKEEP_LEAVES_H

#include "agent/config/settings.h"
#include "agent/upkeep/due.h"

/* Borrows from both; the time is now. */
struct pki_params leaves_params(const char *root, const struct config *c);
struct due leaves_due(const char *root, const struct config *c);

#endif
