/* The rule that a node joins over the cluster's address family, because the source of its connection becomes
 * its node IP. Both sides apply it. Pure. */
#ifndef AGENT_ENROLL_FAMILY_H
#define AGENT_ENROLL_FAMILY_H

#include "agent/base/config/settings.h"

/* Returns 0, or -EAFNOSUPPORT with advice in *e. */
[[nodiscard]] int enroll_check_family(const struct config *cluster, const char *node_ip, struct error *e);

#endif
