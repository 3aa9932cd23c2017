/* Failure detection for the machines that run CoreDNS, masters and workers alike.
 *
 * Each round opens a TCP connection to one ready pod of each node. If the pod is silent, the next rounds also
 * try the kubelet, etcd and API server ports of the node. A refused connection is an answer, too: the kernel
 * sends it. A machine is down only if it once answered and is now silent on all of these ports. So neither a
 * stopped process nor a firewall that always blocks the probes makes a machine count as down. */
#ifndef AGENT_DNS_MONITOR_H
#define AGENT_DNS_MONITOR_H

#include "agent/failover/dns/pods.h"

enum {
        DNS_MONITOR_NODES = 64,
        DNS_ROUND_MS = 300,    /* length of a round, and timeout of a probe */
        DNS_SILENT_ROUNDS = 4, /* until a machine counts as down */
        DNS_SKIP_ROUNDS = 30,  /* pause if only the node answers, because its servers log each probe */
        DNS_OWN_ROUNDS = 10,   /* between two probes of this master's own pod while all targets answer */
        DNS_NAME_SIZE = 254,
};

enum dns_answer { DNS_SILENT, DNS_NODE_ANSWERS, DNS_POD_ANSWERS };

struct dns_target {
        char node[DNS_NAME_SIZE];
        struct vrrp_ip pod_ip, node_ip;
        bool armed;      /* it has answered since it was added, or since its last failover */
        unsigned silent; /* consecutive rounds */
        unsigned skip;   /* rounds until the next probe */
};
struct dns_monitor {
        uint16_t api_port;
        const char *own_node; /* borrowed; may be NULL */
        unsigned round;
        struct dns_target v[DNS_MONITOR_NODES];
        size_t n;
};

/* Sets the targets to the nodes that have a ready pod, and keeps the state of those that remain. Pure. */
void dns_monitor_update(struct dns_monitor *m, const struct dns_pods *pods);
/* Records the result of one round. Pure. */
void dns_target_record(struct dns_target *t, enum dns_answer answer);
/* Returns a target that is down, or NULL. Also returns NULL while no other target answers: the fault is then
 * more likely on this master, and no pod could take over. Pure. */
struct dns_target *dns_monitor_down(struct dns_monitor *m);
/* Returns true if each target's pod answered its last probe. Pure. */
bool dns_monitor_is_calm(const struct dns_monitor *m);
/* Probes all targets in parallel and records the results. Takes DNS_ROUND_MS. */
void dns_monitor_round(struct dns_monitor *m);

#endif
