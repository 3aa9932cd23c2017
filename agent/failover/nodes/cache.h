/* The Nodes, EndpointSlices and Services of the cluster, reduced to the fields that a failover needs. Watches
 * keep them current, because a list at the time of a failure would be too slow in a large cluster. Pure. */
#ifndef AGENT_NODES_CACHE_H
#define AGENT_NODES_CACHE_H

#include "agent/base/clients/kube_watch.h"
#include "agent/failover/nodes/ip_set.h"
#include "agent/failover/nodes/verdict.h"

#define LOSS_REASON "NodeUnreachable" /* of the Ready conditions that triarch sets, in pods and Nodes */
/* The annotation of a Node whose pods may be marked. Any master can therefore restore them. */
#define LOSS_RECORD "triarch.dev/withdrawn"
/* The label or annotation with which a Node opts out. Any value but "enabled" does, so a typo is harmless. */
#define LOSS_OPT_OUT "triarch.dev/node-failover"
/* The annotation with which a node announces its shutdown (departure.h). */
#define LOSS_DEPARTURE "triarch.dev/shutting-down"
#define API_SLICE      "default/kubernetes"

enum { LOSS_MAX_NODES = 5000, LOSS_MAX_ENDPOINTS = 200000, LOSS_ID_SIZE = 40, LOSS_SLICE_PORTS = 8 };

enum loss_stage { LOSS_STAGE_NONE, LOSS_STAGE_SILENT, LOSS_STAGE_DEAD }; /* see notice.h */

struct cached_node {
        char *name;
        char uid[LOSS_ID_SIZE], boot_id[LOSS_ID_SIZE], record[LOSS_ID_SIZE], version[KUBE_VERSION_SIZE];
        struct vrrp_ip ip; /* the first InternalIP; may be unset */
        time_t ready_since;
        time_t departure; /* the value of LOSS_DEPARTURE, or 0 */
        bool member, ready, disk_pressure;
        bool marked; /* triarch has set the Ready condition */
        bool out_of_service, tainted_by_triarch;
        bool listed; /* since cache_forget() */

        /* The rest is this member's own state. */
        struct evidence evidence;
        struct ballot_age ballot;
        unsigned votes;
        bool runs_dns;
        struct loss_progress { /* of the current silence */
                enum loss_action action;
                time_t since;
                unsigned votes;
                int64_t blocked_ms; /* since when the withdrawal fails, or 0 */
                int64_t retry_ms;   /* when a failed withdrawal is repeated for a node that shuts down */
                bool confirmed;     /* by a missed renewal of the Lease, or by the node itself */
                bool departed;      /* its endpoints are withdrawn at its own request */
                bool slices_changed, recorded, pods_marked, has_master_lease;
        } progress;
        bool all_marked; /* even its last endpoints */
        enum loss_stage stage;
        struct ip_set addresses; /* its own and those of its pods, while it has a stage */
};

struct cached_endpoint {
        char *node, *pod; /* "" if missing. An API server has its address in place of the pod */
        bool ready, has_hostname;
        struct vrrp_ip ip; /* may be unset */
};
enum slice_owner { SLICE_OF_CONTROLLER, SLICE_OF_API_SERVERS, SLICE_FOREIGN };
struct cached_slice {
        char *key, *service; /* both NAMESPACE/NAME */
        char version[KUBE_VERSION_SIZE];
        enum slice_owner owner;
        bool ipv6;
        uint16_t ports[LOSS_SLICE_PORTS]; /* the first ones; 0: unused */
        size_t n;
        struct cached_endpoint v[];
};

/* Objects in the order of their first member, which is a string. */
struct cache_table {
        void **v;
        size_t n;
};
/* The part of one namespace in LOSS_MAX_ENDPOINTS. At that limit, the largest namespace is dropped, so that
 * one tenant cannot stop the failover of the others. kube-system and the API servers' slice always stay. */
struct cached_namespace {
        char *name;
        size_t endpoints;
        bool dropped; /* until the next list */
        bool logged;  /* for the caller */
};
struct cache {
        struct cache_table nodes, namespaces, slices;
        struct cache_table publishing; /* the Services with publishNotReadyAddresses */
        struct cache_table headless;   /* the Services without a cluster IP */
        size_t endpoints;              /* each entry of the last three tables counts as one more */
        size_t dropped;                /* namespaces */
        bool too_large;                /* a Node was dropped, because of LOSS_MAX_NODES */
        unsigned changes;
};
void cache_done(struct cache *c);

/* The fields that the next three functions read (kube_filter.h). */
extern const char cache_node_fields[], cache_slice_fields[], cache_service_fields[];
/* These are the kube_object_fn of the three watches. Their userdata is the cache. */
int cache_node(void *userdata, const json_t *object, bool deleted);
int cache_slice(void *userdata, const json_t *object, bool deleted);
int cache_service(void *userdata, const json_t *object, bool deleted);

/* Call these before and after a new list. The nodes that still exist keep their evidence. */
void cache_forget(struct cache *c);
void cache_prune(struct cache *c);

/* Returns the object with this key, or NULL. */
void *cache_find(const struct cache_table *t, const char *key);
const struct cached_node *cache_find_member(const struct cache *c, const struct vrrp_ip *ip);
bool cache_has_dropped(const struct cache *c, const char *namespace);

#endif
