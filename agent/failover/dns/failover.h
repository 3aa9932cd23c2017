/* Removal of a failed machine's CoreDNS pods from all Services that select them, such as kube-dns and the
 * kube-dns-upstream of NodeLocal DNSCache.
 *
 * Kubernetes needs about 50 s for this. A resolver retries after 5 s from the same port, so conntrack sends
 * the retry to the same dead pod unless kube-proxy has dropped the endpoint by then. The EndpointSlices are
 * changed directly, because the leading controller-manager may have run on the failed machine. The pods are
 * marked as not ready, or the next leader would restore the endpoints. A kubelet that is still alive, or
 * returns, corrects the pods' status within 10 s. */
#ifndef AGENT_DNS_FAILOVER_H
#define AGENT_DNS_FAILOVER_H

#include "agent/failover/dns/pods.h"

/* Builds the JSON patch that marks the node's CoreDNS endpoints in one of `slices` as not ready. It applies
 * only to the version that was read. Pure. Returns 0, with *ret NULL if the slice needs no change; -ENODATA
 * if no other node has a ready endpoint of that Service and address family; -ENOMEM. */
int dns_slice_patch(const struct dns_pods *pods, const json_t *slices, const json_t *slice, const char *node,
                    json_t **ret);

/* Checks the agent's status report (may be NULL) for evidence against a failover: the agent on that machine
 * is reachable, or this master is in a minority partition. Pure. */
bool dns_agent_vetoes(const json_t *report, const char *node);

struct dns_changes {
        char services[256]; /* those that lost an endpoint, separated by blanks */
        bool pods_marked;
};
/* Withdraws the node's pods, and adds what it has changed to *changes, also after an error. Returns 0, or
 * -ENODATA as above, or an error of kube.h; all set *e. The call may be repeated, also by several masters at
 * once. */
int dns_failover(struct kube *k, const struct dns_pods *pods, const char *node, struct dns_changes *changes,
                 struct error *e);

#endif
