/* The guard: a dedicated thread that removes VIPs at their deadline, regardless of what the event loop is
 * doing (lease rule 13). All groups of an agent share one guard. It takes no lock that the event loop
 * holds, allocates no memory once it runs, and has its own netlink socket. */
#ifndef VRRP_ROUTER_GUARD_H
#define VRRP_ROUTER_GUARD_H

#include "vrrp/protocol/ip.h"

struct vrrp_guard;
struct vrrp_guard_slot; /* the state of one group */

/* Starts the thread with all signals blocked. If the caller has a real-time priority, the thread uses
 * SCHED_RR with a priority one higher. Returns 0 or a negative errno. */
int vrrp_guard_new(struct vrrp_guard **ret);
/* Stops the thread. All slots must have been freed. Accepts NULL. */
void vrrp_guard_free(struct vrrp_guard *g);

/* Creates a slot with a copy of vips. Returns -ENOSPC if all slots are in use. */
int vrrp_guard_slot_new(struct vrrp_guard *g, const struct vrrp_ip *vips, size_t n,
                        struct vrrp_guard_slot **ret);
/* Frees a slot. Blocks while the thread waits for the kernel. Callable from any thread; accepts NULL. */
void vrrp_guard_slot_free(struct vrrp_guard_slot *s);
/* Makes the guard remove the VIPs from ifindex when vrrp_now_us() reaches until_us. VRRP_NEVER disarms the
 * slot, and a later time extends the deadline. The thread is woken only if it would sleep too long.
 * Wait-free, and callable from any thread. */
void vrrp_guard_set(struct vrrp_guard_slot *s, unsigned ifindex, uint64_t until_us);
/* Returns how many times the guard had to remove a VIP. */
uint64_t vrrp_guard_fired(const struct vrrp_guard_slot *s);
/* Returns when the guard completed its first removal for a deadline that has passed, or 0 if it never did. */
uint64_t vrrp_guard_cleared_us(const struct vrrp_guard_slot *s);

#endif
