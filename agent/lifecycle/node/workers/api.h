/* The coordinator's requests to this master's API server. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_WORKERS_API_H
#define AGENT_WORKERS_API_H

#include "agent/base/clients/kube_watch.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/node/workers/batch.h"
#include "pki/kubeconfig.h"

/* All Nodes, sorted by name. Only their views are kept, so memory grows by a kilobyte for each. */
struct node_cache {
        struct node_info *v;
        size_t n, room;
};
void node_cache_done(struct node_cache *all);
/* A kube_object_fn whose userdata is a struct node_cache. */
int node_cache_update(void *all, const json_t *node, bool deleted);

struct workers_api { /* must be zero-initialized, and must not be moved */
        struct pki_kubeconfig admin;
        char server[CONFIG_URL_SIZE];
        struct kube_identity who;
        struct kube *kube;
        struct kube_watch *watch; /* NULL: not open */
        struct node_cache nodes;
        char *published; /* the ConfigMap's text, as this process last wrote it */
        size_t next;     /* the member whose turn it is to be drained */
        struct sequence_memory memory;
        int64_t left; /* the attempt whose batch has passed sequence_leave() */
};
/* Closes it, so that it can be opened again. */
void workers_api_done(struct workers_api *a);
/* Lists the Nodes and starts to watch them. */
[[nodiscard]] int workers_api_open(struct workers_api *a, const struct config *own, struct error *e);
/* Updates a->nodes for that long. */
[[nodiscard]] int workers_api_wait(struct workers_api *a, unsigned ms, struct error *e);
/* Returns the ConfigMap with that text, and the Role with which kubelets read it. NULL: out of memory. Pure.
 */
json_t *workers_api_objects(const char *text);
/* Writes those objects. */
[[nodiscard]] int workers_api_publish(struct workers_api *a, const struct node_desired *d, struct error *e);

struct workers_action {
        const struct etcd_client *etcd;
        int64_t timeout_us; /* as in struct sequence */
        bool no_eviction, moves_dns;
};
/* Performs the members' steps for a few seconds at most. A failure becomes the member's `why`. */
void workers_api_act(struct workers_api *a, struct workers_record *r, const struct workers_action *how);

#endif
