/* Concurrent requests to the API server, for work that grows with the cluster. A write spends most of its
 * time waiting for etcd, which commits concurrent writes together. */
#ifndef AGENT_CLIENTS_KUBE_PARALLEL_H
#define AGENT_CLIENTS_KUBE_PARALLEL_H

#include "agent/base/clients/kube.h"

/* Three masters together stay below half of the API server's default limit of 200 mutating requests. */
enum { KUBE_PARALLEL_MIN = 4, KUBE_PARALLEL_MAX = 32 };

/* Processes one item with the client `k`. Returns false if no further item should begin. */
typedef bool (*kube_item_fn)(struct kube *k, size_t index, void *userdata);

/* Begins the items 0 to n - 1 in order, on up to KUBE_PARALLEL_MAX connections with the identity and limits
 * of `k`, and waits for them. Cannot fail: without memory or threads, it uses fewer connections.
 *
 * It uses more than KUBE_PARALLEL_MIN only while the responses are fast. Otherwise, the queue of a slow
 * webhook or API server would make every request time out.
 *
 * Only one `fn` runs at a time, and the others continue only while it waits for a request. So they share data
 * without a lock, but each needs its own struct error. `fn` must not call this function. */
void kube_parallel(struct kube *k, size_t n, kube_item_fn fn, void *userdata);

#endif
