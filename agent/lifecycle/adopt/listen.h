/* The comparison of an imported vrrp_instance with the advertisements on its interface. It finds what the
 * file does not show, or what triarch has misread, before the agent can become a second holder of the VIP. It
 * sends nothing, and also sees the advertisements of this machine's keepalived. */
#ifndef AGENT_ADOPT_LISTEN_H
#define AGENT_ADOPT_LISTEN_H

#include "agent/lifecycle/adopt/keepalived_conf.h"

struct adopt_advertisement {
        struct vrrp_ip sender; /* none: no router advertises this VRID */
        enum vrrp_reject verdict;
};
/* Waits for an advertisement that the agent would accept, for a little more than two intervals. Without one,
 * *ret has the last one that it would reject. Needs CAP_NET_RAW. Returns 0 or a negative errno. */
int adopt_listen(const struct keepalived_instance *instance, struct adopt_advertisement *ret);

#endif
