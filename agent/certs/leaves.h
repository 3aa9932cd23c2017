/* This master's leaves by today's configuration: where they are, and when they are due. */
#ifndef AGENT_CERTS_LEAVES_H
#define AGENT_CERTS_LEAVES_H

#include "agent/certs/due.h"
#include "agent/config/settings.h"

/* Borrows from both; the time is now. */
struct pki_params leaves_params(const char *root, const struct config *c);
struct due leaves_due(const char *root, const struct config *c);

#endif
