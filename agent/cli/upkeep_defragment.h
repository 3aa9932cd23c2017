/* `triarch upkeep defragment`: this machine's member of etcd, in its turn. */
#ifndef AGENT_CLI_UPKEEP_DEFRAGMENT_H
#define AGENT_CLI_UPKEEP_DEFRAGMENT_H

#include "agent/config/settings.h"

/* force: a full etcd does not wait for members that are down. */
int upkeep_defragment(const struct config *c, bool force, struct error *e);

#endif
