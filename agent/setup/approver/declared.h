/* The rule for the node IPs that a machine declares at its join, such as the second one of a dual-stack node.
 * Only the source address of the join is proven, so a declaration never takes an address from an existing
 * node. */
#ifndef AGENT_APPROVER_DECLARED_H
#define AGENT_APPROVER_DECLARED_H

#include "agent/setup/approver/review.h"

struct declarer {
        const char *name;
        const char *source; /* the node that had this address has been replaced */
        bool master;
};
struct declared_refusal {
        char text[PKI_SERVING_NAME_SIZE + 64]; /* completes "ADDRESS ..."; "" if the node may have it */
};
/* Decides on the master whose configuration is `c`. `record` (addresses.h) is from before the join, and
 * `nodes` is from node_claims_list_nodes(). */
struct declared_refusal declared_review(const struct config *c, const json_t *record, const json_t *nodes,
                                        const struct declarer *who, const char *address);

#endif
