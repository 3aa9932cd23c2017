/* Checks that a component would start with its rendered files. Unlike the checks in agent/base/config, these
 * see the default arguments and the patches, too. Each returns 0, or a negative errno with *e filled. */
#ifndef AGENT_RENDER_STARTABLE_H
#define AGENT_RENDER_STARTABLE_H

#include "agent/state/render/values.h"

int startable_pod(const struct config *c, const char *name, const struct static_pod *pod, struct error *e);
int startable_kubelet(const struct config *c, const struct ynode *configuration, struct error *e);
/* Applies the patches of the add-ons, which init would otherwise try only in its last phase. */
int startable_addons(const struct config *c, const struct render_values *v, struct error *e);

#endif
