/* The reuse of a dead node's address, as by DHCP. An answer to a probe then says nothing about that node. */
#ifndef AGENT_NODES_SUCCESSOR_H
#define AGENT_NODES_SUCCESSOR_H

#include "agent/base/clients/kube.h"
#include "vrrp/protocol/ip.h"

/* Checks whether the kubelet of this Node is silent, and that of another reports `ip` as its node IP. Returns
 * false in doubt. */
bool node_address_is_reused(struct kube *k, const json_t *node, const struct vrrp_ip *ip);

#endif
