/* The rule for a joining machine whose name a Node already has. The name gives access to the Secrets of that
 * Node's pods, so a worker token must not take it from a worker that may return. Pure. */
#ifndef AGENT_ENROLL_NAME_CLAIM_H
#define AGENT_ENROLL_NAME_CLAIM_H

#include "agent/base/common/jread.h"

/* `triarch reset` sets this reason in a worker's Ready condition, and the annotation to the time of that
 * heartbeat. The node controller soon overwrites the reason, but keeps the time. */
#define RESET_REASON "TriarchReset"
#define RESET_MARK   "triarch.dev/reset-at"
/* Checks whether a Node has that mark, and no kubelet has reported since. */
bool node_was_reset(const json_t *node);

enum name_claim {
        NAME_FREE,
        NAME_IN_USE,      /* by a master, or by a Ready node elsewhere */
        NAME_STILL_READY, /* a worker was reinstalled so quickly that its Node has not timed out yet */
        NAME_RESERVED,    /* for a worker that is not Ready, and had another address */
};
/* Tells whether a Node, which may be NULL, is a master's or is Ready. */
bool node_is_in_use(const json_t *node);
/* Decides for a worker that connects from `address`. `record` is that of approver/addresses.h, or NULL. */
enum name_claim name_claim_decide(const json_t *node, const json_t *record, const char *address);

#endif
