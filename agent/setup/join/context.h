/* The state of one run of `triarch join`: the operator's arguments, the journal and the configuration. The
 * steps share it. Only the runner (run.h) knows their order. */
#ifndef AGENT_JOIN_CONTEXT_H
#define AGENT_JOIN_CONTEXT_H

#include "agent/setup/enroll/client.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/journal/join.h"

struct join {
        const char *root;
        const char *host; /* NULL only when resuming after enrollment */
        uint16_t port;
        const char *token;         /* may be NULL, like host */
        struct tls_pins pins;      /* may be empty, like host */
        struct config_flags flags; /* this node's own values, and ignored checks */
        /* A JoinConfiguration without its discovery (agent/base/config/join.h), or NULL. */
        const char *overlay;
        bool worker; /* --worker, or the journal's role once it exists */
        unsigned verbose;
        const char *remedy; /* the advice after a failure, if another command uses the etcd steps; or NULL */
        /* Called if the token replaces a master: once before the new member is added, and once after this
         * machine has joined. */
        int (*replace)(struct join *join, const struct master_ref *old, bool joined, struct error *e);
        /* Called when a join is undone, to delete this machine's automatic maintenance state from etcd.
         * May be NULL. */
        int (*forget)(const struct etcd_client *c, const char *node, struct error *e);
        /* Called before the join of a voter is undone, and refuses if the cluster needs it. May be NULL. */
        int (*may_undo)(const struct join *join, struct error *e);

        struct join_state state;
        bool resumed;          /* an earlier run left a journal */
        struct config *config; /* owned; the cluster's configuration with this node's values */
        struct phase_ctx ctx;
};

#endif
