/* The removal of an old provider from etcd's data, in the close stage of agent/state/keys/rules.h. One master
 * rewrites the Secrets and compacts etcd. Each member is then defragmented, because its database file still
 * contains the old values in free pages. */
#ifndef AGENT_ENCRYPTION_PURGE_H
#define AGENT_ENCRYPTION_PURGE_H

#include "agent/state/generation/record.h"
#include "agent/state/keys/secrets.h"
#include <errno.h>

struct purge { /* this process's progress; it starts zeroed */
        int64_t id, round, generation;
        struct secrets_rewrite rewrite;
        uint64_t clean_us; /* when the rewrite completed (CLOCK_BOOTTIME) */
};
enum purge_result {
        PURGE_DONE,              /* rec->compacted is set */
        PURGE_WORKING,           /* call again at once; *e has the progress */
        PURGE_WAITING = -EAGAIN, /* *e has the reason */
};
/* Works for a few seconds. */
[[nodiscard]] enum purge_result purge_step(const struct config *own, const struct etcd_client *etcd,
                                           struct record *rec, struct purge *p, struct error *e);
/* Returns true if this master's etcd member has yet to be defragmented. A failure becomes a note in *rec. */
bool purge_needs_defragment(const struct config *own, struct record *rec);

/* Formats the prefix of the Secrets' keys in etcd, from this master's API server or its configuration. */
void purge_prefix(const struct config *own, char out[SECRETS_PREFIX]);
/* Calls secrets_each() with that prefix. If the API server responds, it must confirm an empty result. */
[[nodiscard]] int purge_scan(const struct config *own, const struct etcd_client *etcd, secrets_fn fn,
                             void *userdata, struct error *e);

#endif
