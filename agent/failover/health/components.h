/* The state of a master's kube-controller-manager and kube-scheduler, and of its Node. It changes the
 * verdict, but never the health status, because clients of the VIP need none of them.
 *
 * The agent may read neither manifests nor the API. triarch-watch.service therefore checks the components
 * (component_probe.h) and writes COMPONENTS_FILE, and triarch-dns.service reports on the Node
 * (agent/failover/nodes/state.h). The values of the enumerations are part of the INFO message. */
#ifndef AGENT_HEALTH_COMPONENTS_H
#define AGENT_HEALTH_COMPONENTS_H

#include "agent/state/render/component.h"
#include <jansson.h>

#define COMPONENTS_FILE "/run/triarch-watch/components.json"

enum component_state {
        COMPONENT_UNKNOWN, /* not checked, or it may be restarting */
        COMPONENT_HEALTHY,
        /* The faults: */
        COMPONENT_NO_MANIFEST,
        COMPONENT_NOT_RUNNING, /* its liveness probe gets no connection */
        COMPONENT_UNHEALTHY,   /* that probe gets an error or times out */
        COMPONENT_NO_ACCESS,   /* its kubeconfig does not work, so it cannot become the leader */
        COMPONENT_STATES,
};
/* Whether the component has a leader anywhere in the cluster, as one master sees its Lease. */
enum leader_state { LEADER_UNKNOWN, LEADER_ELECTED, LEADER_NONE, LEADER_STATES };
struct component_status {
        enum component_state state;
        enum leader_state leader;
};
struct components {
        struct component_status v[COMPONENTS];
};

enum node_registration {
        REGISTRATION_UNKNOWN,
        REGISTRATION_COMPLETE,
        /* The faults: */
        REGISTRATION_NO_NODE,
        REGISTRATION_NO_LABEL, /* a missing taint alone is no fault, because the operator may remove it */
        REGISTRATION_STATES,
};

static inline bool component_is_faulty(enum component_state s) {
        return s >= COMPONENT_NO_MANIFEST;
}
static inline bool registration_is_faulty(enum node_registration r) {
        return r >= REGISTRATION_NO_NODE;
}

/* The stable words of the JSON output and the metrics. */
extern const char *const component_state_words[COMPONENT_STATES];
extern const char *const registration_words[REGISTRATION_STATES];

/* Returns the list that docs/reference/json.md describes as `components`, or NULL if out of memory. Pure. */
json_t *components_json(const struct components *c);
/* These read whatever is missing, malformed or from a newer release as unknown. Pure. */
struct components components_read(const json_t *list);
enum node_registration registration_read(const char *word);

int components_store(const struct components *c);
/* Reads the published state. Returns false, with every state unknown, if it is missing or too old. */
bool components_load(struct components *ret);

#endif
