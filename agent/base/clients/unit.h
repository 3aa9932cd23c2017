/* A blocking systemd client that uses the system bus (sd-bus, org.freedesktop.systemd1) instead of
 * systemctl. All calls return 0, or a negative errno with *e (e may be NULL). A call waits up to 30 seconds
 * for a systemd that has left the bus, as in `systemctl daemon-reexec`. Nothing here is called under --root.
 */
#ifndef AGENT_CLIENTS_UNIT_H
#define AGENT_CLIENTS_UNIT_H

#include "agent/base/common/error.h"
#include <stdint.h>

#define UNIT_AGENT           "triarch-agent.service"
#define UNIT_RECONCILE       "triarch-reconcile.service"
#define UNIT_REPAIR          "triarch-repair.service"
#define UNIT_ETCD_GUARD      "triarch-etcd-guard.service"
#define UNIT_READDRESS       "triarch-readdress.service"
#define UNIT_RETIRE          "triarch-retire.service"
#define UNIT_ENROLL          "triarch-enroll.service"
#define UNIT_ENROLL_SOCKET   "triarch-enroll.socket"
#define UNIT_BUNDLE_SOCKET   "triarch-bundle.socket"
#define UNIT_LOGS_SOCKET     "triarch-logs.socket"
#define UNIT_UPKEEP          "triarch-upkeep.service"
#define UNIT_WATCH           "triarch-watch.service"
#define UNIT_CERTS           "triarch-certs.service"
#define UNIT_CONTENT         "triarch-content.service"
#define UNIT_WORKERS         "triarch-workers.service"
#define UNIT_NODE_SYNC       "triarch-node-sync.service"
#define UNIT_NODE_SYNC_TIMER "triarch-node-sync.timer"
#define UNIT_KUBELET         "kubelet.service"

struct unit_bus;
[[nodiscard]] int unit_bus_open(struct unit_bus **ret, struct error *e);
void unit_bus_free(struct unit_bus *b);
[[nodiscard]] int unit_daemon_reload(struct unit_bus *b, struct error *e);
/* Enable or disable a unit, and reload the unit files if a link was created or removed. */
[[nodiscard]] int unit_enable(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e);
[[nodiscard]] int unit_disable(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e);
/* Enables a unit without the slow reload, so that the caller can reload once for several units. */
[[nodiscard]] int unit_link(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e);
/* Start, restart or stop a unit, and wait for the job to complete. A failed job is an error that names the
 * job's result. */
[[nodiscard]] int unit_start(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e);
[[nodiscard]] int unit_restart(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e);
[[nodiscard]] int unit_stop(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e);
/* Starts a unit over a connection of its own, and ignores any failure. */
void unit_wake(const char *unit, unsigned wait_s);
/* unit_start_all() starts or restarts several units concurrently. It reports the first failure, and the
 * other jobs continue. */
struct unit_order {
        const char *unit;
        bool restart;
};
[[nodiscard]] int unit_start_all(struct unit_bus *b, const struct unit_order *v, size_t n, unsigned timeout_s,
                                 struct error *e);
/* Masks a unit so that it cannot be started. A running unit keeps running. A unit whose file is in /etc
 * cannot be masked and is disabled instead. Unmasking a unit that is not masked is not an error. */
[[nodiscard]] int unit_mask(struct unit_bus *b, const char *unit, struct error *e);
[[nodiscard]] int unit_unmask(struct unit_bus *b, const char *unit, struct error *e);
/* Adds an IP address to the unit's IPAddressAllow=, effective immediately and until the next boot. */
[[nodiscard]] int unit_allow_address(struct unit_bus *b, const char *unit, const char *address,
                                     struct error *e);
/* Sends a signal to all processes of the unit. */
[[nodiscard]] int unit_kill(struct unit_bus *b, const char *unit, int signal, struct error *e);
/* Reads the state: "active", "inactive", "failed", ..., or "not-found" if the unit file does not exist. */
[[nodiscard]] int unit_state(struct unit_bus *b, const char *unit, char out[32], struct error *e);
/* Reads when the unit last became active, in wall-clock microseconds, or 0 if it never did. Comparing this
 * with a file's modification time shows whether the running process can have read that file. */
[[nodiscard]] int unit_active_since(struct unit_bus *b, const char *unit, uint64_t *ret_us, struct error *e);
/* Counts how often a service has exited and been restarted automatically by systemd. A manual restart is
 * not counted, and may reset the count to 0. */
[[nodiscard]] int unit_failures(struct unit_bus *b, const char *unit, unsigned *ret, struct error *e);
/* Tests whether a job is queued that starts or restarts the unit. Returns false after an error. */
bool unit_will_start(struct unit_bus *b, const char *unit);
/* Reads What= of a mount unit. */
int unit_mount_source(struct unit_bus *b, const char *unit, char *out, size_t size);
/* Tests whether the unit is enabled. *ret is also false if the unit file does not exist. */
[[nodiscard]] int unit_enabled(struct unit_bus *b, const char *unit, bool *ret, struct error *e);
DEFINE_CLEANUP(struct unit_bus *, unit_bus_free)

#endif
