/* The comparison of this machine's clock with the API server's, by the Date header (RFC 9110, 6.6.1). */
#ifndef AGENT_CLIENTS_KUBE_CLOCK_H
#define AGENT_CLIENTS_KUBE_CLOCK_H

#include "agent/base/clients/kube.h"

/* Returns true if several new connections agree that the clocks differ by more than the limit. *ret_ahead_s
 * is then the local clock minus the server's. The server's certificate is verified except for its dates, so
 * do not use the client for other requests. Blocks for a few seconds at most. */
bool kube_clock_differs(struct kube *k, double limit_s, double *ret_ahead_s);

#endif
