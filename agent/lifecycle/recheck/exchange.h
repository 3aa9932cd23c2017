/* The exchange of findings through the Nodes. That works for workers and without a VIP, and while this
 * master's own pods are down, and a removed node leaves nothing behind. A cluster without findings writes
 * only each node's stamp. Calls block for a few seconds at most, and what fails is tried again by a later
 * call. */
#ifndef AGENT_RECHECK_EXCHANGE_H
#define AGENT_RECHECK_EXCHANGE_H

#include "agent/base/clients/kube.h"
#include "agent/base/common/node_findings.h"
#include "agent/lifecycle/recheck/approvals.h"
#include "agent/lifecycle/recheck/deleted.h"
#include "agent/lifecycle/recheck/lease_clocks.h"
#include "agent/lifecycle/recheck/reserve.h"
#include "agent/lifecycle/recheck/silence.h"

struct findings_exchange { /* starts as zeros, except `worker`; all pointers are owned */
        bool worker;
        char node[NODE_NAME_SIZE]; /* "" before the first round */
        bool genuine;              /* a clone must not speak for the original */
        struct node_findings own, others;
        struct node_findings from_api; /* also its own, from the last round in which the API answered */
        struct deleted deleted;
        struct approvals approvals;
        enum node_scheduling scheduling; /* of this node, if it lacks a memory reserve */
        char *published, *stored;        /* the last texts for the Node and for the file */
        int64_t publish_us;              /* when the stamp on the Node is renewed */
        bool publish_failed;
        int64_t checked_s, checked_us; /* the end of the last round, by both clocks */
        struct silence silence;
        struct node_findings releases; /* the workers whose triarch is too old, from the same listing */
        struct lease_clocks clocks;
        int64_t clocks_us;  /* when the Leases are listed again */
        int64_t listing_us; /* when all Nodes are listed again */
        int64_t collected_us;
        struct kube *kube;
        int64_t opened_us;
};
void findings_exchange_done(struct findings_exchange *x);

/* Empties `own` for a new round. */
void findings_exchange_begin(struct findings_exchange *x, const struct config *c);
/* Records that a round has ended. */
void findings_exchange_stamp(struct findings_exchange *x);
/* Updates `from_api`, `deleted` and `approvals` on a master. */
void findings_exchange_check_api(struct findings_exchange *x, const struct config *master, bool in_rollout);
/* Writes NODE_FINDINGS_FILE. */
void findings_exchange_store(struct findings_exchange *x);
/* Puts `own` on this node's Node. `master` is NULL on a worker. */
void findings_exchange_publish(struct findings_exchange *x, const struct config *master);
/* Reads `scheduling`, `approvals` and `others`, and stores them, unless `master` is NULL. */
void findings_exchange_collect(struct findings_exchange *x, const struct config *master);

#endif
