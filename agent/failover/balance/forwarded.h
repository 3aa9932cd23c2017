/* The connections that the rules of rules.h forward to other masters. They have a conntrack entry on this
 * machine, but no socket. The functions need CAP_NET_ADMIN and CAP_NET_RAW, and block while the kernel
 * searches its table. */
#ifndef AGENT_BALANCE_FORWARDED_H
#define AGENT_BALANCE_FORWARDED_H

#include "vrrp/link/tickle.h"
#include "vrrp/protocol/list.h"

struct forwarded {
        bool diverted;                            /* by a diversion, not by load balancing */
        struct vrrp_ip failed[VRRP_LIST_MEMBERS]; /* the targets whose connections must be reset */
        size_t n_failed;
        size_t resets; /* result: grows with each reset */
};

/* Resets the server's connections that go to a failed target, and lists the clients of the others. Returns
 * their number, at most `max`, or a negative errno. */
int forwarded_sweep(struct forwarded *f, const struct vrrp_endpoint *server, struct vrrp_endpoint *clients,
                    size_t max);
/* Returns a negative errno if the kernel does not support that. */
int forwarded_check(void);

#endif
