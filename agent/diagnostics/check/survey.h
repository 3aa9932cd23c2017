/* The data of one `triarch check`: the chosen nodes, their pods, and the probes of each pod. Pure. */
#ifndef AGENT_CHECK_SURVEY_H
#define AGENT_CHECK_SURVEY_H

#include "agent/base/config/settings.h"
#include "agent/diagnostics/check/probe.h"
#include <jansson.h>

/* The limits keep a pod's readings within the 4096 bytes of a termination message. */
enum { CHECK_WORKERS = 12, CHECK_UNREADY_WORKERS = 4 };
enum { CHECK_NODES = CONFIG_MAX_MEMBERS + CHECK_WORKERS + CHECK_UNREADY_WORKERS };
enum { CHECK_FAMILIES = 2, CHECK_REASON_SIZE = 600 };

enum check_role {
        CHECK_SERVER,   /* the target of probes, and a backend of the Service */
        CHECK_ISOLATED, /* a server that the check's NetworkPolicy selects */
        CHECK_CLIENT,   /* probes from the pod network */
        CHECK_HOST,     /* probes from a master's own network */
        CHECK_ROLES,
};
static inline bool check_role_serves(enum check_role role) {
        return role == CHECK_SERVER || role == CHECK_ISOLATED;
}

/* What the cluster's settings and objects say about NetworkPolicies. */
enum check_policies {
        CHECK_POLICIES_NONE,    /* it has neither triarch's controller nor a policy, so they are not tested */
        CHECK_POLICIES_OVERLAP, /* a policy of the operator may admit the test's connection; not tested */
        CHECK_POLICIES_EXPECTED, /* it has one of the two */
        CHECK_POLICIES_REQUIRED, /* it has both */
};

enum check_pod_state {
        CHECK_POD_ABSENT,
        CHECK_POD_PENDING,
        CHECK_POD_RUNNING,
        CHECK_POD_COMPLETED,
        CHECK_POD_NO_PROGRAM, /* triarch is missing, too old, or not allowed to run */
        CHECK_POD_NO_IMAGE,
        CHECK_POD_REJECTED, /* by a policy or for lack of room, which is not a fault of the cluster */
        CHECK_POD_FAILED,
};

struct check_addresses {
        char v[CHECK_FAMILIES][INET6_ADDRSTRLEN];
        size_t n;
};

struct check_pod {
        enum check_pod_state state;
        char reason[CHECK_REASON_SIZE];
        struct check_addresses ips; /* only while a container runs */
        struct check_probe probes[CHECK_POD_PROBES];
        uint8_t peers[CHECK_POD_PROBES]; /* the node that each probe is about */
        size_t n_probes;
};

/* The paths of the dynamic loader and its libraries on one architecture. */
struct check_platform {
        const char *architecture, *loader, *multiarch, *lib64;
};

struct check_node {
        char name[254], image[512];
        char kubelet_ip[INET6_ADDRSTRLEN], master_ip[INET6_ADDRSTRLEN];
        uint16_t kubelet_port, api_port;
        bool master, witness; /* a witness also counts as a master */
        bool ready;
        bool address_unused;                   /* no host has its node IP; tested only if its logs fail */
        const struct check_platform *platform; /* NULL: not supported */
        struct check_pod pods[CHECK_ROLES];
        enum check_outcome logs;
        char logs_error[CHECK_REASON_SIZE];
};

struct check_survey { /* too large for the stack */
        const struct config *config;
        char name[32]; /* of the Job, the Service and the ServiceAccount */
        struct check_addresses service;
        enum check_policies policies;
        bool no_dns; /* the add-on is disabled, and the operator has installed no replacement */
        struct check_node nodes[CHECK_NODES];
        size_t n_nodes, cluster_nodes, unready_nodes;
};

/* Chooses all masters and some workers from an array of Nodes: those in `names` ("a,b"), or if it is NULL,
 * a sample that depends on the seed. Returns -EINVAL for an unknown name or too many names. */
[[nodiscard]] int check_choose_nodes(struct check_survey *s, const json_t *nodes, const char *names,
                                     unsigned seed, struct error *e);
/* Takes each master's address from the control plane's mirror pods, because it may not be the kubelet's. */
void check_read_mirror_pods(struct check_survey *s, const json_t *pods);
/* Sets s->policies from an array of NetworkPolicies. */
void check_read_policies(struct check_survey *s, const json_t *policies);
/* Returns `preferred`, or a pause image that the Node reports instead, from the same repository or from
 * registry.k8s.io. A Node lists only its 50 largest images. */
const char *check_pause_image(const json_t *node, const char *preferred);
/* Reads an array of strings, or of objects with the key "ip". */
struct check_addresses check_read_addresses(const json_t *array);
/* Updates the state and the readings from the Pod object. */
void check_read_pod(struct check_pod *p, const json_t *pod);
/* Lists the probes of all client and host pods, after the server pods have started. */
void check_plan(struct check_survey *s);

#endif
