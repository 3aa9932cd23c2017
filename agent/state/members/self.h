/* The decision whether this machine is the node that its files describe. A clone or an old copy of a disk has
 * the node's name and keys, and would otherwise act in the place of the real node.
 *
 * The host name and the machine ID prove nothing: a real node may change them, and a clone may keep them. The
 * evidence is the node IP, which only one machine can use, and the ID of a master's etcd member. Nothing is
 * recorded for this purpose, so the decision also works on nodes that an older release has set up. */
#ifndef AGENT_MEMBERS_SELF_H
#define AGENT_MEMBERS_SELF_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"

struct self_facts {
        const char *name;          /* borrowed; NULL: unknown */
        struct vrrp_ip node_ip;    /* none: unknown */
        struct vrrp_ip private_ip; /* behind NAT, the kubelet's address; otherwise none */
        bool worker;
        bool node_ip_floats; /* a worker without --node-ip, whose kubelet follows a change of address */
        bool node_ip_missing;
        bool original_answers;              /* a kubelet with this name runs at the missing node IP */
        bool node_ip_shared;                /* another host has the node IP too */
        uint64_t id;                        /* of the master's member, as stored on disk; 0: unknown */
        const struct etcd_members *masters; /* borrowed; NULL: unknown */
};

enum self_verdict {
        SELF_GENUINE,
        SELF_NO_NODE_IP, /* its address has changed, or it is a clone that cannot reach the original */
        SELF_CLONE,
        SELF_SHARED_NODE_IP, /* it is either the original or its clone */
        SELF_REPLACED,       /* another member has its name or its node IP now */
};
/* Decides, and explains any verdict but SELF_GENUINE in *why, without a remedy. `why` may be NULL. Pure. */
[[nodiscard]] enum self_verdict self_decide(const struct self_facts *f, struct error *why);
/* Fails with the reason and a harmless remedy unless the verdict is SELF_GENUINE. Pure. */
[[nodiscard]] int self_refuse(const struct self_facts *f, struct error *e);

/* Looks for the node IP on this machine's interfaces. Both arguments may be NULL. Sends no packet. */
struct self_facts self_facts_of(const char *name, const char *node_ip);
/* Does the same for a master, which also has its node IP if 1:1 NAT leads it here (translation.h). Sends
 * packets only if that is the last possibility, and then blocks for up to a second. */
struct self_facts self_facts_of_master(const char *root, const struct config *c);
/* Asks for the original if the node IP is missing. If this machine itself answers, the node IP is not
 * missing. Blocks for up to 1.3 s. */
void self_probe_original(struct self_facts *f);
/* Asks whether another host has the node IP. Needs CAP_NET_RAW. Blocks for up to 1.3 s. Returns a negative
 * errno if the question could not be asked, and 0 otherwise, also on a link without ARP. */
int self_probe_shared(struct self_facts *f);
/* Returns the stored ID of this master's member, or 0. */
uint64_t self_stored_id(const char *root);

/* Fails unless this master has its node IP. It is cheap, so a service can call it in every round. */
[[nodiscard]] int self_require(const struct config *c, struct error *e);
/* Also fails if self_probe_shared() finds another host with that address, but not if that probe fails. */
[[nodiscard]] int self_require_unique(const struct config *c, struct error *e);

#endif
