/* What a join does about the master that its token replaces: `replace` of struct join.
 *
 * A dead one is taken out just before the new member is added. Earlier, it could not come back if the new
 * machine turned out unfit; later, etcd would refuse the new member. A living one goes when the new one
 * serves. */
#ifndef AGENT_REMOVE_REPLACE_H
#define AGENT_REMOVE_REPLACE_H

#include "agent/join/run.h"

int replace_master(struct join *j, const struct leaver *old, bool joined, struct error *e);

#endif
