/* The messages on a worker's Node: the worker's report, and the masters' signal to apply a spec.
 *
 *      NODE_REPORT   {"release": "0.7.0", "applied": ID, "generation": 3, "spec": ID, "state": "prepared",
 *                     "attempt": 0, "packaging": "apt", "why": TEXT, "ca": RECORD, "cgroups": "v2",
 *                     "tokens": {"complete": true, "files": [{"path": PATH, "signer": KEY ID}]}}
 *      NODE_SIGNAL   ID/ATTEMPT
 *
 * A kubelet can write anything on its own Node. The reader therefore accepts any input, bounds and cleans
 * every text, and takes no command from it. Pure. */
#ifndef AGENT_NODE_REPORT_H
#define AGENT_NODE_REPORT_H

#include "agent/base/common/node_name.h"
#include "agent/lifecycle/node/package.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/state/keys/token_files.h"

#define NODE_REPORT "triarch.dev/sync"  /* annotation */
#define NODE_SIGNAL "triarch.dev/apply" /* annotation */
/* With this label, the masters find the workers that need them without listing all Nodes. */
#define NODE_LABEL         "triarch.dev/sync"
#define NODE_LABEL_SYNCED  "synced"
#define NODE_LABEL_PENDING "pending"

enum { NODE_WHY = 512 };

enum sync_state {
        SYNC_IDLE,      /* no spec is published, or the rollout is paused */
        SYNC_PREPARING, /* fetching programs or images */
        SYNC_BLOCKED,   /* cannot prepare, and retries every minute */
        SYNC_PACKAGE,   /* prepared, except that the operator must install the kubelet package */
        SYNC_PREPARED,  /* waits for the signal */
        SYNC_APPLYING,
        SYNC_FAILED, /* has restored its old files */
        SYNC_DONE,
        SYNC_STATES,
};
/* With CGROUPS_V1_ALLOWED, the worker's own files let any kubelet start on cgroup v1. */
enum node_cgroups { CGROUPS_UNKNOWN, CGROUPS_V1, CGROUPS_V1_ALLOWED, CGROUPS_V2, CGROUPS_KINDS };
struct node_report {
        char release[48];
        char applied[NODE_SPEC_ID]; /* the spec that the worker has, or "" */
        int64_t generation;         /* in which it got that spec; 0: unknown */
        char spec[NODE_SPEC_ID];    /* the spec that `state` is about */
        enum sync_state state;
        int64_t attempt; /* SYNC_APPLYING, SYNC_FAILED: from the signal */
        enum package_manager packaging;
        char why[NODE_WHY]; /* for SYNC_DONE, the values that the worker keeps */
        struct rotation ca; /* the spec's record, once the worker's files match it completely */
        struct token_files tokens;
        enum node_cgroups cgroups;
};
const char *sync_state_word(enum sync_state s);
/* Returns the merge patch that puts the report on a Node, or removes it if `r` is NULL. */
json_t *node_report_patch(const struct node_report *r);
/* Returns the merge patch that sets the signal, or removes it if `spec` is NULL. */
json_t *node_signal_patch(const char *spec, int64_t attempt);

enum node_role { NODE_WORKER, NODE_MASTER, NODE_WITNESS };
/* What triarch needs from a Node object. */
struct node_info {
        char name[NODE_NAME_SIZE], address[NODE_IP], kubelet[KUBELET_VERSION], runtime[64];
        char machine_id[33];
        enum node_role role; /* from labels that a kubelet may not set */
        bool ready, cordoned;
        bool syncs; /* a worker with a report, which is SYNC_IDLE if it is invalid */
        struct node_report report;
        char signal_spec[NODE_SPEC_ID]; /* "": no signal */
        int64_t signal_attempt;
};
void node_info_read(const json_t *node, struct node_info *ret);

#endif
