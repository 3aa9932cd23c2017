/* What a command about changes works with: this master, its etcd, the record, and who the masters are. */
#ifndef AGENT_ROLLOUT_SESSION_H
#define AGENT_ROLLOUT_SESSION_H

#include "agent/generation/progress.h"
#include "agent/maintenance/facts.h"

struct session { /* starts as zeros, and stays where it is */
        struct config *own;
        struct upkeep_etcd etcd;
        struct declared declared;
        json_t *listed; /* names of those that vote */
        bool joining;   /* there is a learner beside them */
};
void session_done(struct session *s);

/* s->own is set. Where etcd has no record, this master's configuration is the proven generation. */
int session_open(struct session *s, struct error *e);
/* The record and the list, once more. */
int session_refresh(struct session *s, struct error *e);
int session_list(struct session *s, struct error *e);
/* The record, if nobody has written it since it was read. */
int session_store(struct session *s, struct error *e);

#endif
