/* The systemd units of the programs that triarch installs. The host journal records them, so `triarch reset`
 * removes them. */
#ifndef AGENT_BUNDLE_UNITS_H
#define AGENT_BUNDLE_UNITS_H

#include "agent/base/config/context.h"

/* Tests whether a unit has a file in one of systemd's usual directories below `root`. */
bool units_exist(const char *root, const char *unit);
/* Writes the units for an installed kubelet or containerd, unless the machine has its own. Neither is started
 * here. */
[[nodiscard]] int units_install(struct phase_ctx *ctx, bool kubelet, bool containerd, struct error *e);

#endif
