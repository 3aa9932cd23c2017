/* The rescue of the event loop from a CPU that the kernel does not release.
 *
 * A kernel without full preemption can run for seconds on one CPU, for example while it deletes many
 * interfaces. A real-time thread that wakes up there waits even if other CPUs are idle, because the scheduler
 * expects it to preempt at once. Two threads on different CPUs therefore sleep on a timer that the loop keeps
 * postponing. If it expires while the loop is runnable, a thread that gets to run binds the loop to its own
 * CPU for a few seconds. The threads never wake up while the loop runs on time. */
#ifndef AGENT_DAEMON_RESCUE_H
#define AGENT_DAEMON_RESCUE_H

#include <stdint.h>
#include <systemd/sd-event.h>

struct rescue;
/* Starts the threads. Call it from the loop's thread, once that has its real-time policy. The loop is
 * expected to wake up at least every period_us. *ret is NULL if there is only one CPU. Returns 0 or a
 * negative errno. */
int rescue_new(sd_event *loop, uint64_t period_us, struct rescue **ret);
void rescue_free(struct rescue *r); /* accepts NULL */

#endif
