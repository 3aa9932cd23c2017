/* How etcd keeps its keys in the bucket "key". */
#ifndef AGENT_RECOVER_DATABASE_PRIV_H
#define AGENT_RECOVER_DATABASE_PRIV_H

#include "agent/clients/pb.h"
#include "agent/recover/database.h"

/* The revision, '_', and the place within its transaction, both big-endian; of a deletion a 't' follows. */
enum { REVISION_SIZE = 17 };
/* Fields of mvccpb.KeyValue. */
enum { KV_KEY = 1, KV_CREATED, KV_CHANGED, KV_VERSION, KV_VALUE };
/* Term and index of the one entry that a new log has. */
enum { FIRST = 1 };

/* Splits an entry of the bucket "key". -EBADMSG. */
int database_key_parse(struct span revision, struct span record, struct database_key *ret);
/* Fills in `live` and `n_keys`. Tracks at most max_names key names in one pass over the file. */
int database_find_live(struct database *d, size_t max_names);

static inline bool span_is(struct span s, const char *text) {
        return span_compare(s, span_of(text)) == 0;
}

#endif
