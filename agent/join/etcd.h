/* What the steps of a join share that ask the voters of etcd until something is so. */
#ifndef AGENT_JOIN_ETCD_H
#define AGENT_JOIN_ETCD_H

#include "agent/base/wait.h"
#include "agent/join/run.h"

enum { JOIN_ETCD_CALL_MS = 9000 };

struct join_etcd {
        struct join *join;
        char peer_url[256], client_url[256]; /* of this machine */
        struct etcd_files files;
        struct etcd_client client;     /* of the voter that answered last */
        struct etcd_members members;   /* its answer */
        const struct etcd_member *own; /* among them; NULL: not there */

        const char *what; /* is waited for */
        int64_t limit_us;
        struct waiting waiting;
        struct error why; /* not yet */
        char told[32];    /* how that began when it was last said */
};

/* The administrator's etcd has the members that it has. */
static inline bool join_etcd_is_external(const struct join *j) {
        return j->config->etcd_external.endpoints.n > 0;
}

int join_etcd_begin(struct join_etcd *x, struct join *j, const char *what, int64_t limit_us, struct error *e);
/* The members anew, from any voter. False with x->why: none answers. */
bool join_etcd_list(struct join_etcd *x);
/* Says x->why when it changes, and every ten seconds, and pauses. -ETIMEDOUT at the limit. */
int join_etcd_pause(struct join_etcd *x, struct error *e);
/* Things have moved: the limit counts from now. */
void join_etcd_moved(struct join_etcd *x);

#endif
