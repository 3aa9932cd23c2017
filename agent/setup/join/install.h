/* The parts of a join that get the cluster's bundle from a master and install it. A master accepts
 * connections to its bundle service only if it has a bundle. Without one, they do nothing. */
#ifndef AGENT_JOIN_INSTALL_H
#define AGENT_JOIN_INSTALL_H

#include "agent/setup/join/context.h"

/* Sets join->ctx.gets to what this machine lacks, if the master on the command line serves a bundle. */
void join_install_expect(struct join *join);
/* Gets the cluster's bundle, if it has one, and installs the programs that this machine lacks. */
[[nodiscard]] int join_install(struct join *join, const struct enroll_payload *payload, struct error *e);
/* Loads a worker's images from that bundle. */
[[nodiscard]] int join_worker_images(struct join *join, struct error *e);

#endif
