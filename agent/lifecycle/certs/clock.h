/* The clock check before certificates are signed. This machine's clock must agree, within five minutes,
 * with a majority of the reachable masters. If no other master is reachable, the clock must not be known
 * to be wrong. It queries the local agent and chronyd. */
#ifndef AGENT_CERTS_CLOCK_H
#define AGENT_CERTS_CLOCK_H

#include "agent/base/common/error.h"
#include "agent/base/config/settings.h"

/* Returns 0 if signing is allowed, or a negative errno with the reason in *e. With an alternate root, no
 * master counts as reachable. *ret_back_s (0 or negative) is the correction that makes this clock
 * trustworthy. */
int clock_may_sign(const char *root, const struct config *c, double *ret_back_s, struct error *e);

#endif
