/* The node that is installed on the running machine, in any role, as an input of agent/state/members/self.h.
 * A master has its configuration, and a worker has its kubelet's flags and its join journal. */
#ifndef AGENT_JOURNAL_INSTALLED_H
#define AGENT_JOURNAL_INSTALLED_H

#include "agent/state/members/self.h"

enum { INSTALLED_NODE_IPS = 2 * INET6_ADDRSTRLEN };
/* Reads the last value of --node-ip in an environment file of the kubelet. Returns false if there is none. */
bool installed_node_ips(const char *file, char out[INSTALLED_NODE_IPS]);
/* Returns the configured node IP, or none if a worker's kubelet chooses it. `c` is NULL on a worker. */
struct vrrp_ip installed_node_ip(const struct config *c);
/* Returns the configuration in the join journal, which the caller frees, or NULL. */
struct config *installed_join_config(const char *root);

struct installed_node {
        struct config *config; /* owns the name; may be NULL */
        struct self_facts facts;
};
/* Reads the files, and calls self_probe_original(). On a machine that is not a node, all facts are unknown.
 */
void installed_node_read(const char *config_file, struct installed_node *ret);
void installed_node_done(struct installed_node *node);

/* Fails only if this machine is a clone of a running node. It is for work that a real node must still do
 * after its address has changed. At boot, `wait_s` gives a machine without its node IP time to get a network.
 */
[[nodiscard]] int installed_refuse_clone(unsigned wait_s, struct error *e);

#endif
