/* The end of a cluster shutdown: automatic after the machines have restarted, or on request. All masters run
 * it at the same time, because each write is conditional. Calls block. */
#ifndef AGENT_SHUTDOWN_RESUME_H
#define AGENT_SHUTDOWN_RESUME_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/record.h"

/* How long the first node that is back waits for the others. Without a wait, it would get all pods. */
enum { SHUTDOWN_WAIT_S = 120 };

struct shutdown_watch {       /* initially zero */
        int64_t first_us;     /* when this process first saw a restarted node; 0: not yet */
        uint64_t revision;    /* of the record at that time */
        int64_t general_us;   /* when it first saw a restarted general node; 0: not yet */
        size_t restored_late; /* the number of late nodes when it last restored all other pods; 0: unknown */
        size_t nodes;         /* in its last list */
        bool canceled;        /* by this process, so no node waits for another */
        bool swept;           /* it has looked for taints whose record a recovery has dropped */
};

/* Decides whether a cluster that is stopping or stopped resumes now. now_us is monotonic. Pure. */
bool shutdown_resume_is_due(struct shutdown_watch *w, const struct shutdown_record *record,
                            struct shutdown_census census, int64_t now_us);

/* Decides whether the general nodes keep their taints although the cluster resumes. They have a wait of their
 * own, because the masters, which usually run no applications, may be back much earlier. Pure. */
bool shutdown_general_nodes_wait(struct shutdown_watch *w, struct shutdown_census census, int64_t now_us);

/* Does what is due, and prints it for the journal. Returns the milliseconds until it should run again, or
 * UINT_MAX if it only has to run when the record changes. */
unsigned shutdown_watch_step(struct shutdown_watch *w, const struct config *c,
                             const struct etcd_client *etcd);

/* Resumes now. Returns the number of nodes that stay tainted until they are ready, or a negative errno with
 * *e. */
[[nodiscard]] int shutdown_resume(struct kube *k, const struct etcd_client *etcd, struct error *e);

#endif
