/* The nodes that are lost or not ready, as triarch-dns.service publishes them for the status. The agent has
 * no access to the API, so it reads them from a world-readable file on a tmpfs. They are for display only,
 * except for `departing`. */
#ifndef AGENT_NODES_STATE_H
#define AGENT_NODES_STATE_H

#include "agent/base/common/error.h"
#include "agent/base/common/node_name.h"
#include "agent/base/config/settings.h"
#include "agent/failover/health/components.h"
#include <jansson.h>
#include <time.h>

#define LOSS_STATE_FILE "/run/triarch-dns/nodes.json"

#define OUT_OF_SERVICE_TAINT "node.kubernetes.io/out-of-service"

enum loss_action {
        LOSS_NONE,      /* no verdict; the node is listed because it is not ready or out of service */
        LOSS_REPORTED,  /* unreachable, but the mode allows only the failover of CoreDNS */
        LOSS_TOO_MANY,  /* unreachable, but left to Kubernetes: too many nodes are unreachable */
        LOSS_HELD_DOWN, /* unreachable, but left to Kubernetes for now: it has only just returned */
        LOSS_BLOCKED,   /* unreachable, but some requests of the withdrawal keep failing */
        LOSS_WITHDRAWN, /* its endpoints are removed from the Services */
        LOSS_NOT_READY, /* the Node is marked as not ready, too */
};

struct loss_entry {
        char name[NODE_NAME_SIZE];
        bool ready, out_of_service; /* from the Node */
        enum loss_action action;
        time_t since;     /* of the silence; with LOSS_NONE, the last change of the Ready condition */
        unsigned votes;   /* members that got no answer from it */
        bool lease_stale; /* its kubelet has missed a renewal of its Lease */
};

enum { LOSS_STATE_NODES = 64, LOSS_STATE_REFRESH_S = 30, LOSS_STATE_STALE_S = 2 * LOSS_STATE_REFRESH_S };
enum { LOSS_STATE_NAMES = 8 };
struct loss_names { /* the first few */
        char v[LOSS_STATE_NAMES][NODE_NAME_SIZE];
        size_t n;
};
/* Adds a name, if there is room. Pure. */
void loss_names_add(struct loss_names *names, const char *name);

struct loss_state {
        time_t updated; /* at least every LOSS_STATE_REFRESH_S while the service reaches an API server */
        enum node_failover
                mode; /* a change does not restart the agent, so its own configuration may be old */
        unsigned members, nodes, not_ready, unreachable; /* totals; unreachable: action is not LOSS_NONE */
        bool too_large; /* the cluster exceeds a limit, so some or all Services do not fail over */
        enum node_registration registration;   /* of this member's own Node */
        struct loss_entry v[LOSS_STATE_NODES]; /* those with an action first, then by name */
        size_t n;
        struct loss_names pressured;     /* the ready nodes with DiskPressure */
        struct loss_names not_answering; /* the workers that stay Ready, but are silent at their node IP */
        struct loss_names departing;     /* the members that have announced their shutdown (departure.h) */
};

/* The stable words of the JSON output and the metrics. */
enum { LOSS_MODES = NODE_FAILOVER_DISABLED + 1, LOSS_ACTIONS = LOSS_NOT_READY + 1 };
extern const char *const loss_mode_words[LOSS_MODES], *const loss_action_words[LOSS_ACTIONS];

/* Returns the object that docs/reference/json.md describes as `nodes`, or NULL if out of memory. Pure. */
json_t *loss_state_json(const struct loss_state *s);
/* Reads that object, which may be NULL. Returns 0, -EBADMSG, or -EPROTO for a newer format. Pure. */
int loss_state_read(const json_t *o, struct loss_state *ret);

/* Publishes the state atomically. */
[[nodiscard]] int loss_state_store(const struct loss_state *s, struct error *e);
/* Reads the published state. Returns 0, -ESTALE if it is no longer refreshed, or another negative errno. */
int loss_state_load(struct loss_state *ret);

#endif
