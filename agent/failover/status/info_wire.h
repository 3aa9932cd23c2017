/* The INFO message, a health message (agent/failover/health/exchange_wire.h) that each agent sends to all
 * masters every few seconds, and when it acquires or releases a VIP. It never moves a VIP. Pure.
 * A text is one byte of length, followed by printable ASCII. Times are seconds
 * since 1970.
 *
 *   1     version: 1
 *   1     type: EXCHANGE_INFO
 *   8     nonce: 0
 *   text  triarch's version
 *   text  the configured Kubernetes version, or empty
 *   text  name of the certificate that expires first; empty: unknown
 *   5     its expiry; 0: the certificate is unreadable
 *   1     flags: 1 this node takes daily snapshots
 *   5     time of the newest one; 0: none
 *   1     number of VIP groups, at most INFO_GROUPS; then for each:
 *   1     - virtual router ID
 *   1     - flags: 1 the sender holds the VIP; otherwise it has just released it
 *   5     - milliseconds since then
 *   text  - the reason
 *   1     enum node_registration. The message may end before this field
 *   2     kube-controller-manager: enum component_state, enum leader_state
 *   2     kube-scheduler: the same
 *   1     number of address conflicts, at most INFO_CONFLICTS. The message may end before it; then for each:
 *   1     - flags: 1 IPv6, 2 a Service address
 *   4, 16 - the address
 *   6     - the other host's MAC address
 *   1     the subjects that the sender cannot check, as bits (subjects.h). The message may end before it
 *
 * Further bytes and unknown flags are ignored. An unknown value of an enumeration reads as 0, unknown. */
#ifndef AGENT_STATUS_INFO_WIRE_H
#define AGENT_STATUS_INFO_WIRE_H

#include "agent/failover/health/components.h"
#include "agent/failover/health/conflict.h"
#include <stddef.h>
#include <stdint.h>

enum {
        INFO_WORD = 48,
        INFO_REASON = 144,
        INFO_GROUPS = 6,    /* the datagram stays below the minimum MTU of IPv6 */
        INFO_CONFLICTS = 2, /* likewise */
        INFO_MESSAGE_MAX = 22 + 3 * INFO_WORD + INFO_GROUPS * (7 + INFO_REASON) + 1 + 2 * COMPONENTS + 1 +
                           INFO_CONFLICTS * 23 + 1,
};

struct info_group {
        uint8_t vrid;
        bool holds;
        uint64_t age_ms;
        char reason[INFO_REASON];
};
struct member_info {
        char version[INFO_WORD], kubernetes[INFO_WORD], certificate[INFO_WORD];
        int64_t certificate_ends_s, snapshot_s;
        bool takes_snapshots;
        struct info_group groups[INFO_GROUPS];
        size_t n_groups;
        enum node_registration registration;
        struct components components;
        struct conflicts conflicts; /* that the member has found; only the first ones are sent */
        uint8_t missing;            /* a bit for each subject below SUBJECTS_SHARED */
        uint64_t at_us;             /* not sent: the local time to which the ages refer, by vrrp_now_us() */
};

/* Returns the length of the message. Numbers are limited to 5 bytes, and other characters become '?'. */
size_t info_encode(const struct member_info *info, uint8_t buf[INFO_MESSAGE_MAX]);
/* Returns false for a message of another type or version, and for a malformed one. Truncates longer texts. */
bool info_decode(const uint8_t *body, size_t size, struct member_info *ret);
/* Returns the entry of a group, or NULL. `info` may be NULL. */
const struct info_group *info_group(const struct member_info *info, uint8_t vrid);

#endif
