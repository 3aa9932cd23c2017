/* The configuration of a joining machine, which is JOIN_CONFIG in the journal. */
#ifndef AGENT_JOIN_CONFIG_H
#define AGENT_JOIN_CONFIG_H

#include "agent/setup/join/context.h"

/* Stores the cluster's configuration, merged with this node's own values. */
[[nodiscard]] int join_store_config(struct join *join, const struct enroll_payload *payload, struct error *e);
/* Loads it into join->config. */
[[nodiscard]] int join_load_config(struct join *join, struct error *e);
/* Checks the node IP against the cluster in the payload, as enroll_check_family() does. */
[[nodiscard]] int join_check_family(const struct join *join, const struct enroll_payload *payload,
                                    struct error *e);
/* Returns the value for --cri-socket: the given or the detected one. NULL means that the configuration's
 * socket applies. `cluster_config` is the master's text, or NULL before the enrollment. */
const char *join_cri_socket(const struct join *join, const char *cluster_config);

#endif
