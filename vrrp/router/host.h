/* The resources that all virtual routers of one agent share: the netlink sockets (one scan per batch of
 * events, for any number of groups), one timer, raw sockets that dispatch by VRID, the sealed transports,
 * the guard thread, and the check for a late wake-up that precedes all other work (lease rules 1 and 14).
 * Everything runs in one thread with an sd-event loop, except the calls that can wait for the kernel
 * (link/queue.h). Apart from its system calls, an advertisement costs
 * little more than the loop's own overhead. */
#ifndef VRRP_ROUTER_HOST_H
#define VRRP_ROUTER_HOST_H

#include "vrrp/link/queue.h"
#include "vrrp/router/sealed.h"
#include <systemd/sd-event.h>

struct vrrp_host;
/* Creates a host and subscribes to the kernel's link and address events. Needs no privileges. Returns 0 or
 * a negative errno. */
int vrrp_host_new(sd_event *loop, struct vrrp_host **ret);
/* Frees the host. All routers must have been freed. Accepts NULL. */
void vrrp_host_free(struct vrrp_host *h);
/* Returns the kernel queue, which the owner of the host may use too. */
struct vrrp_queue *vrrp_host_queue(struct vrrp_host *h);

/* Creates the sealed transport of an interface, for its routers and for the agents' own exchange (group
 * 0). The host owns the transport, and also the keyring if the call succeeds. Set the members with
 * vrrp_sealed_set_list(). */
int vrrp_host_sealed(struct vrrp_host *h, const struct vrrp_sealed_params *p, struct vrrp_keyring *ring,
                     struct vrrp_sealed **ret);

#endif
