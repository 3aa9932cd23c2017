/* The bundle service, which sends the files of this master's store to one node (wire.h).
 * triarch-bundle.socket starts a process for each connection, and limits their number. The process becomes
 * the user nobody before it reads from the network, so it cannot read the CA key. */
#ifndef AGENT_BUNDLE_SERVE_H
#define AGENT_BUNDLE_SERVE_H

#include "agent/base/common/error.h"

/* Serves the connected socket `fd` until the client closes it. Returns 0, or a negative errno with *e. */
[[nodiscard]] int bundle_serve(const char *root, int fd, struct error *e);

#endif
