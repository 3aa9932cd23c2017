/* `triarch adopt --finish`, which switches all masters of an adopted cluster from plain VRRP to the lease.
 * The command only starts the switch and reports on it. On each master, triarch-watch.service starts
 * triarch-adopt.service, which does the work. finish_record.h has the rules. All functions block. */
#ifndef AGENT_ADOPT_FINISH_H
#define AGENT_ADOPT_FINISH_H

#include "agent/base/common/paths.h"
#include "agent/state/members/reconcile.h"

/* The configuration for a rollback. It exists while this master is switching. */
#define FINISH_VRRP_CONFIG TRIARCH_STATE_DIR "/adopt-vrrp.yaml"

/* finish.c: runs the command. If a master is not ready, returns an error with EXIT_PREFLIGHT. */
[[nodiscard]] int finish_run(bool dry_run, struct error *e);
/* finish_service.c: runs the service until the record no longer exists. */
[[nodiscard]] int finish_serve(struct error *e);

/* finish_node.c: the actions on this master. Each may be repeated after an interruption. */

/* Changes every VIP group to the settings that init would choose. Keeps the addresses, the interface, the
 * virtual router ID and the settings that do not belong to the election. Pure; may return -ENOMEM. */
int finish_convert(struct config *c, bool standby);
/* Checks that this master can switch. *ret_owner says whether it holds the control plane's VIP. */
[[nodiscard]] int finish_node_check(const struct config *c, bool *ret_owner, struct error *e);
/* Stores the member list, and publishes the public key for which the VIP key will be encrypted. */
[[nodiscard]] int finish_node_list(struct reconcile *x, const struct vrrp_list *list, struct error *e);
/* Fetches the VIP key from etcd, or creates and publishes it. Returns 1 if this master has the key. */
[[nodiscard]] int finish_node_key(struct reconcile *x, bool create, struct error *e);
/* Saves the configuration for a rollback, unless `c` is already the one for the lease. */
[[nodiscard]] int finish_node_save(const struct config *c, struct error *e);
/* Writes the configuration for the lease. */
[[nodiscard]] int finish_node_configure(const struct config *c, bool standby, struct error *e);
/* Makes an agent that runs VRRP release its VIPs. Returns true if it is known to have done so, or if it
 * already runs the lease. */
bool finish_node_release(const struct config *c);
/* Restarts the agent unless it already runs the wanted protocol, and waits until its groups are running. */
[[nodiscard]] int finish_node_restart(const struct config *c, bool lease, struct error *e);
/* Starts triarch-reconcile.service, without which no master can be removed from the member list. */
[[nodiscard]] int finish_node_start_reconcile(struct error *e);
/* Ends the standby, starts the lease's services, updates the generations in etcd, and removes VRRP's
 * passwords. */
[[nodiscard]] int finish_node_resume(struct reconcile *x, struct error *e);
/* Returns to VRRP, and removes the member list and the VIP key. */
[[nodiscard]] int finish_node_roll_back(const struct config *c, struct error *e);

#endif
