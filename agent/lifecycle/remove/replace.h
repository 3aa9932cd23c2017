/* The removal of the master that a join token replaces (`replace` in struct join).
 *
 * A dead master is removed just before the new member is added. If it were removed earlier, it could not
 * return should the new machine prove unsuitable; if later, etcd would reject the new member. A running
 * master is removed once the new one is serving. */
#ifndef AGENT_REMOVE_REPLACE_H
#define AGENT_REMOVE_REPLACE_H

#include "agent/setup/join/context.h"

[[nodiscard]] int replace_master(struct join *j, const struct master_ref *old, bool joined, struct error *e);

#endif
