/* Detection of a pending system shutdown. It queries systemd over its private socket, because the system
 * bus may be among the first services to stop. Requires root, and blocks briefly. */
#ifndef AGENT_CLIENTS_SHUTDOWN_H
#define AGENT_CLIENTS_SHUTDOWN_H

#include "agent/base/common/error.h"

/* Returns 1 if a halt, reboot or kexec has begun or a shutdown is scheduled, 0 if not, or a negative errno
 * with *e if systemd does not respond. */
[[nodiscard]] int shutdown_pending(struct error *e);
/* Does the same, but returns 1 only if systemd is already stopping the units. */
[[nodiscard]] int shutdown_in_progress(struct error *e);

struct shutdown_schedule {
        char text[80]; /* "reboot at 2027-01-05 02:00 CET" */
};
/* Returns true, and describes it, if logind has a scheduled shutdown, as after `shutdown -r 02:00`. */
bool shutdown_scheduled(struct shutdown_schedule *ret);

enum { BOOT_ID_SIZE = 37 };
/* Reads the boot ID, which changes on every boot. Returns 0 or a negative errno. */
int boot_id(char out[BOOT_ID_SIZE]);

#endif
