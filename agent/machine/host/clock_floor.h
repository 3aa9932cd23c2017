/* A lower bound for the clock at boot, as in systemd-timesyncd. A machine without a battery for its clock
 * starts years in the past, where no certificate is valid yet, and a site may have no time server.
 *
 * The last known time is the modification time of a file, which contains the boot ID. */
#ifndef AGENT_HOST_CLOCK_FLOOR_H
#define AGENT_HOST_CLOCK_FLOOR_H

#include "agent/base/common/error.h"
#include <time.h>

#define CLOCK_STAMP_FILE "/var/lib/triarch-clock/stamp"

struct clock_floor {
        time_t now, saved;
        time_t not_before, not_after; /* of the kubelet's certificate; 0: unknown */
        bool same_boot;               /* as when the time was saved, so the clock was set back on purpose */
        bool synchronized;            /* with a time server */
};
/* Decides whether the clock must be advanced to the saved time. Pure. */
bool clock_floor_applies(const struct clock_floor *f);
/* Returns the time to save. A clock that is ahead must not become the lower bound of the next boot. Pure. */
struct clock_check;
time_t clock_floor_next(const struct clock_floor *f, const struct clock_check *check);

/* Advances the clock if necessary, and saves the time. Does nothing in a container, whose clock is the
 * host's. Returns the seconds that the clock was advanced in *ret_s, also after an error. */
[[nodiscard]] int clock_floor_update(time_t *ret_s, struct error *e);

#endif
