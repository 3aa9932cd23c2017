/* A generation's changes to other programs' files on a master or a worker, and their rollback. The phases of
 * init make the changes. The caller holds phase_lock(). Calls return 0, or a negative errno with *e. */
#ifndef AGENT_NODE_HOST_CHANGE_H
#define AGENT_NODE_HOST_CHANGE_H

#include "agent/base/config/context.h"

enum host_part { HOST_NAMES, HOST_TIME, HOST_RUNTIME, HOST_PARTS }; /* /etc/hosts, chrony, containerd */

struct host_change {
        struct phase_ctx ctx;       /* with the configuration that the node is to have */
        const struct config *other; /* the configuration that the node leaves */
        bool parts[HOST_PARTS];
        bool programs; /* the runtime gets the programs of the bundle in config->bundle.id */
};

/* Returns a unit that someone has stopped, and that a change needs or would start: containerd, or chrony if
 * the change sets other time servers (`time`). Returns NULL if there is none. */
const char *host_change_stopped_unit(const struct config *c, bool time);
/* Makes the current files the state that a rollback restores. */
[[nodiscard]] int host_change_begin(const char *root, struct error *e);
[[nodiscard]] int host_change_apply(const struct host_change *c, struct error *e);
/* Restores the files, and restarts their programs unless those are stopped. A program whose files were edited
 * after the change gets the previous settings instead, which keeps the edit. An error in one part does not
 * stop the others. */
[[nodiscard]] int host_change_roll_back(const struct host_change *c, struct error *e);

#endif
