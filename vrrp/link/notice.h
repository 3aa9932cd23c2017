/* The kinds of warnings that the router logs, and their rate limit. Pure. A warning of one kind is
 * repeated only after the state or the sender has changed, or after VRRP_NOTICE_AGAIN_US. If the sender
 * keeps changing, it is logged at most once per VRRP_NOTICE_GAP_US. */
#ifndef VRRP_LINK_NOTICE_H
#define VRRP_LINK_NOTICE_H

#include "vrrp/protocol/wire.h"

enum vrrp_notice {
        VRRP_NOTICE_REJECTED, /* + enum vrrp_reject */
        VRRP_NOTICE_SOURCE = VRRP_NOTICE_REJECTED + VRRP_N_REJECTS,
        VRRP_NOTICE_OTHER_ADDRESSES,
        VRRP_NOTICE_INTERVAL,
        VRRP_NOTICE_CONFLICT,
        VRRP_NOTICE_REPAIRED,
        VRRP_NOTICE_FOREIGN,
        VRRP_NOTICE_SEND,
        VRRP_NOTICE_ADDRESS,
        VRRP_NOTICE_NETLINK,
        VRRP_NOTICE_SOCKET,
        VRRP_NOTICE_LATE,
        VRRP_NOTICE_LIST,
        VRRP_NOTICE_SELF,
        VRRP_NOTICE_CONNECTIONS,
        VRRP_NOTICE_KERNEL,
        VRRP_N_NOTICES,
};
enum { VRRP_NOTICE_GAP_US = 10 * 1000 * 1000, VRRP_NOTICE_AGAIN_US = 600 * 1000 * 1000 };

struct vrrp_notices {
        struct {
                bool said;
                struct vrrp_ip who;
                uint64_t at_us;
        } v[VRRP_N_NOTICES];
};

/* Returns true if the warning should be logged now, and records that it was. */
bool vrrp_notice_due(struct vrrp_notices *n, unsigned kind, const struct vrrp_ip *who, uint64_t now_us);
/* Resets all rate limits after a state change. */
void vrrp_notice_reset(struct vrrp_notices *n);

#endif
