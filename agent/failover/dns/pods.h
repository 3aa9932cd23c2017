/* The CoreDNS pods and the nodes of the cluster, reduced to the fields that placement and failover need. */
#ifndef AGENT_DNS_PODS_H
#define AGENT_DNS_PODS_H

#include "agent/base/clients/kube.h"
#include <time.h>

#define DNS_NAMESPACE "kube-system"
#define DNS_HASH      "pod-template-hash" /* label by which a ReplicaSet recognizes its pods */
/* Annotations of a surge pod (move.h): the pod that it replaces, and the DNS_HASH that it gets then. */
#define DNS_REPLACES   "triarch.dev/replaces"
#define DNS_SURGE_HASH "triarch.dev/pod-template-hash"
#define DNS_FAILED     "triarch.dev/move-failed-at" /* annotation of a pod whose surge pod did not start */

/* Strings are borrowed from the pod's object, and are "" if the field is missing. */
struct dns_pod {
        const char *name, *uid, *node;
        const char *replica_set, *replica_set_uid; /* the owner; "" if triarch cannot move the pod */
        const char *replaces, *surge_hash;         /* set only until the ReplicaSet adopts a surge pod */
        const json_t *spec;
        bool ready;   /* false for a terminating pod */
        bool serving; /* the Ready condition, which a terminating pod keeps */
        bool terminating, unschedulable;
        time_t created, move_failed; /* move_failed 0: never */
        time_t deleted;              /* when a terminating pod began to terminate */
};
struct dns_pods {
        json_t *objects;
        struct dns_pod *v; /* sorted by name, so that all masters make the same choice */
        size_t n;
};
void dns_pods_done(struct dns_pods *p);

/* The fields that dns_pod_parse() and the plans read (kube_filter.h). */
extern const char dns_pod_fields[];
/* Parses one pod. Returns false if it is not a running or pending CoreDNS pod. A mirror pod never is, because
 * any kubelet can create one with CoreDNS's label. */
bool dns_pod_parse(const json_t *object, struct dns_pod *ret);
/* Replaces *p with the CoreDNS pods of an array, and keeps a reference to the array. 0 or -ENOMEM. */
int dns_pods_parse(json_t *objects, struct dns_pods *p);
/* Replaces *p with the pods in the API server's cache. Errors as in kube.h; *p is then unchanged. */
[[nodiscard]] int dns_pods_load(struct kube *k, struct dns_pods *p, struct error *e);

struct dns_node {
        const char *name;
        bool ready, cordoned;
        time_t ready_since;
};
/* Parses one Node. The name is borrowed. */
struct dns_node dns_node_parse(const json_t *object);
/* Lists the Node `name`, or all if that is NULL, reduced to what the plans for these pods need. Errors as in
 * kube.h. */
[[nodiscard]] int dns_nodes_load(struct kube *k, const struct dns_pods *pods, const char *name, json_t **ret,
                                 struct error *e);
/* Checks readiness, cordon, nodeSelector and taints. The scheduler has further rules, which it applies to the
 * surge pod. */
bool dns_node_accepts(const json_t *node, const struct dns_pod *pod);
bool dns_tolerates_cordon(const struct dns_pod *pod);

/* Formats a time as the API server does: RFC 3339 in whole seconds. Returns NULL if memory runs out. */
json_t *dns_timestamp(time_t t);

#endif
