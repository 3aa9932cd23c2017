/* The context of a command that deals with changes: this master's configuration, its etcd, the record, and
 * the member list. */
#ifndef AGENT_ROLLOUT_SESSION_H
#define AGENT_ROLLOUT_SESSION_H

#include "agent/lifecycle/maintenance/facts.h"
#include "agent/state/generation/progress.h"

struct session { /* must be zero-initialized, and must not be moved */
        struct config *own;
        struct facts_etcd etcd;
        struct kept_connection connection; /* of `etcd` */
        struct record record;
        json_t *listed; /* names of the voters */
        bool joining;   /* there is also a learner */
};
void session_done(struct session *s);

/* Opens the session; s->own must be set. If etcd has no record, this master's configuration is the current
 * generation. */
[[nodiscard]] int session_open(struct session *s, struct error *e);
/* Reads the record and the member list again. */
[[nodiscard]] int session_refresh(struct session *s, struct error *e);
[[nodiscard]] int session_list(struct session *s, struct error *e);
/* Stores the record, unless it was modified since it was read. */
[[nodiscard]] int session_store(struct session *s, struct error *e);

#define SESSION_ADOPTION_KEY RECORD_PREFIX "adoption" /* agent/lifecycle/adopt/finish_record.h */
/* Returns -EBUSY while `adopt --finish` rewrites the masters' configuration, or an error of etcd. */
[[nodiscard]] int session_check_adoption(const struct etcd_client *c, struct error *e);

#endif
