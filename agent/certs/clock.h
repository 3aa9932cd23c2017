/* May this machine's clock be signed by? It must be that of most masters that are heard, within five minutes.
 * Where none is heard, it must not be known to be wrong. Asks the agent and chronyd of this machine. */
#ifndef AGENT_CERTS_CLOCK_H
#define AGENT_CERTS_CLOCK_H

#include "agent/base/error.h"
#include "agent/config/settings.h"

/* 0, or negative with *e: what is wrong. Under a root nobody is heard. *ret_back_s: how far this clock must
 * go back to be believed; 0 or less. */
int clock_may_sign(const char *root, const struct config *c, double *ret_back_s, struct error *e);

#endif
