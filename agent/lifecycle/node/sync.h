/* `triarch node sync`: a worker's part in a rollout. It reads the spec (spec.h) and its own Node with the
 * kubelet's credentials, and prepares. When the masters signal (report.h), it changes its files, restarts the
 * kubelet, and rolls the change back unless the node stays healthy.
 *
 * A worker that has the spec sends two requests, and writes nothing. With a `root`, the API is used, but no
 * program or image is installed and no service is restarted. Calls block, print to standard output, and
 * return 0 or a negative errno with *e. */
#ifndef AGENT_NODE_SYNC_H
#define AGENT_NODE_SYNC_H

#include "agent/base/common/error.h"
#include "agent/base/common/node_name.h"

enum sync_mode {
        SYNC_REPORT, /* only report the state */
        SYNC_ONCE,
        SYNC_WAIT, /* during a rollout, keep running until the signal comes */
};
/* Reads this worker's name, and the configuration of its join, which the caller owns and which may be NULL.
 */
struct config;
[[nodiscard]] int node_identity(char ret_name[NODE_NAME_SIZE], struct config **ret_joined, struct error *e);

/* Returns -EBUSY if another process is still running it after ten seconds. */
[[nodiscard]] int node_sync(const char *root, enum sync_mode mode, struct error *e);

/* Watches the cluster's list of images and its lost nodes, and follows each change at once. It outlasts
 * failed requests, and returns after about an hour, so that an upgraded triarch takes over. */
[[nodiscard]] int node_watch(const char *root, struct error *e);

/* Reports to the masters, then enables and starts the timer. */
[[nodiscard]] int node_sync_enable(struct error *e);
/* Stops the timer, and withdraws the report. */
[[nodiscard]] int node_sync_disable(struct error *e);

#endif
