/* The rules that make a pod wait for other pods, or exempt it because of them. They set `waits` and
 * `exemption`, and need no memory of earlier rounds, so any master can continue a shutdown. Pure. */
#ifndef AGENT_SHUTDOWN_ORDER_H
#define AGENT_SHUTDOWN_ORDER_H

#include "agent/lifecycle/shutdown/pods.h"

#define SHUTDOWN_SET_FIELDS "metadata{namespace name uid} spec{replicas ordinals podManagementPolicy}"

enum shutdown_set_state {
        SHUTDOWN_SET_SETTLED, /* no replacement is outstanding */
        SHUTDOWN_SET_TERMINATING,
        SHUTDOWN_SET_INCOMPLETE, /* a pod is missing */
};
/* Orders the pods of a StatefulSet. With the policy OrderedReady, Kubernetes creates a pod only while all
 * lower ones are ready, so pods that need each other would never return from a deletion of all. They stop
 * from the highest down, each after the last one has a pending replacement. At most one is therefore ever
 * missing. `patient` says whether to keep waiting for a replacement. `all` must be sorted. */
enum shutdown_set_state shutdown_order_set(struct shutdown_pods all, const json_t *object, bool patient);

/* Keeps the pods that may be an unrecognized storage system running for as long as their possible clients
 * run. Call it last. */
void shutdown_order_volumes(struct shutdown_pods pods);

#endif
