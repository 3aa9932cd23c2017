/* What a master's own etcd database says about the cluster. It is read without a quorum. */
#ifndef AGENT_READDRESS_INVENTORY_H
#define AGENT_READDRESS_INVENTORY_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"
#include "agent/lifecycle/recover/source.h"

enum inventory_source { INVENTORY_NODE, INVENTORY_MEMBER, INVENTORY_CONFIG };
struct inventory_address {
        struct vrrp_ip ip;
        enum inventory_source source;
        char owner[96]; /* "the VIP", "the node IP of worker1" */
};
struct readdress_inventory {
        struct etcd_members members;
        struct inventory_address *v; /* sorted by source; an address may have several */
        size_t n;
        bool has_nodes; /* false if Nodes are encrypted */
        bool in_rollout;
        char *generation; /* the configuration of the current generation, or NULL */
        struct source *source;
        char prefix[256]; /* of the API server's keys */
};
void readdress_inventory_done(struct readdress_inventory *inv);

/* Fills a zeroed *ret. Returns 0, or a negative errno with *e. */
[[nodiscard]] int inventory_read(const struct config *c, const char *data_dir,
                                 struct readdress_inventory *ret, struct error *e);
const struct inventory_address *inventory_find(const struct readdress_inventory *inv,
                                               const struct vrrp_ip *ip);

#endif
