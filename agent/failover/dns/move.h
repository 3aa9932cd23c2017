/* Moves of CoreDNS pods that never reduce the number of ready pods.
 *
 * A move creates a surge pod: a pod from the ReplicaSet's template that must not run on the old node. It
 * lacks the label pod-template-hash, so the Service selects it but the ReplicaSet does not count it. Once it
 * is ready it gets that label. The ReplicaSet adopts it and deletes the old pod, which has the lowest
 * pod-deletion-cost. The Deployment is never changed, and a surge pod that does not start costs nothing.
 *
 * Several processes may run these functions at once. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_DNS_MOVE_H
#define AGENT_DNS_MOVE_H

#include "agent/failover/dns/plan.h"

enum { DNS_EVACUATE_S = 180 }; /* maximum time that planned work waits for CoreDNS */

/* Builds the surge pod for a DNS_SURGE plan. Pure. Returns NULL if memory runs out, or if the ReplicaSet
 * has no pod template. */
json_t *dns_surge_pod(const struct dns_pods *pods, const struct dns_plan *plan, const json_t *replica_set);

/* Performs one step of a plan. Returns 1 if it changed the cluster, else 0. In both cases e->message
 * describes the step for the operator. */
[[nodiscard]] int dns_perform(struct kube *k, const struct dns_pods *pods, const struct dns_plan *plan,
                              struct error *e);

/* Marks drained pods as not ready while they still answer. kube-proxy keeps the UDP conntrack entries of a
 * terminating pod for as long as it is ready, and the kubelet changes that only after the pod has exited. A
 * query that reuses a source port in between would be lost. Failures are ignored. */
void dns_withdraw_drained(struct kube *k, const struct dns_pods *pods);

/* Performs the next step that moves CoreDNS off a node, and returns its enum dns_action. The evacuation is
 * finished when that is DNS_DONE or DNS_STAYS. e->message describes every action except DNS_DONE. */
[[nodiscard]] int dns_evacuate_step(struct kube *k, const char *node, struct error *e);

/* Moves CoreDNS off a node that is about to leave the cluster, and cordons the node if a pod has to move.
 * Uses admin.conf, and blocks for DNS_EVACUATE_S at most. Prints its progress after `prefix`. A failure is
 * only a warning, because it must not prevent the removal. */
void dns_evacuate_removed(const char *node, const char *prefix);

/* Waits until a rolling update of CoreDNS has finished, for DNS_START_S at most. An error ends the wait. */
void dns_await_rollout(struct kube *k);

#endif
