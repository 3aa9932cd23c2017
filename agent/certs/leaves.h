/* This master's leaf certificates according to the current configuration: their locations and their
 * renewal schedule. */
#ifndef AGENT_CERTS_LEAVES_H
#define AGENT_CERTS_LEAVES_H

#include "agent/certs/due.h"
#include "agent/config/settings.h"

/* Returns the PKI parameters for the current time. The result borrows from both arguments. */
struct pki_params leaves_params(const char *root, const struct config *c);
struct due leaves_due(const char *root, const struct config *c);

#endif
