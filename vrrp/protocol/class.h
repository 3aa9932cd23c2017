/* The classes (health statuses) of a node, from best to worst, and their encoding in a VRRP priority.
 * Pure. */
#ifndef VRRP_PROTOCOL_CLASS_H
#define VRRP_PROTOCOL_CLASS_H

#include <stdint.h>

enum vrrp_class { VRRP_HEALTHY, VRRP_DEGRADED, VRRP_FAILED };
enum vrrp_preempt { VRRP_PREEMPT_ALWAYS, VRRP_PREEMPT_NEVER, VRRP_PREEMPT_HEALTH };

/* Returns the effective priority for protocols that also transmit the class (lease.h): half of the
 * configured priority (at least 2) while degraded, and 1 while failed. */
uint8_t vrrp_class_priority(uint8_t configured, enum vrrp_class c);

/* vrrp_priority_advertised() returns the priority to advertise when the priority alone must convey the class.
 * While degraded it is at most VRRP_DEGRADED_MAX, which is below the healthy priorities in use, and it
 * keeps the order of the configured priorities. While failed it is 1. */
enum { VRRP_DEGRADED_MAX = 33 };
uint8_t vrrp_priority_advertised(uint8_t configured, enum vrrp_class c);
/* Derives the class from a received priority, for a router whose configured priority is `own`.
 * vrrp_class_advertised() reports only what is certain. vrrp_class_of_priority() also understands older
 * releases, which halve the priority: if `own` is 128 or more, a priority below 128 means degraded. */
enum vrrp_class vrrp_class_advertised(uint8_t own, uint8_t theirs);
enum vrrp_class vrrp_class_of_priority(uint8_t own, uint8_t theirs);
uint32_t vrrp_skew_us(uint8_t priority, uint32_t interval_us); /* RFC 9568 section 6.1 */

#endif
