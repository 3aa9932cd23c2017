/* The layout of etcd's bucket "key". */
#ifndef AGENT_RECOVER_DATABASE_PRIV_H
#define AGENT_RECOVER_DATABASE_PRIV_H

#include "agent/base/clients/pb.h"
#include "agent/lifecycle/recover/database.h"

/* A key in the bucket is the revision, '_', and the position within its transaction, both big-endian. A
 * deletion has a trailing 't'. */
enum { REVISION_SIZE = 17 };
/* Fields of mvccpb.KeyValue. */
enum { KV_KEY = 1, KV_CREATED, KV_CHANGED, KV_VERSION, KV_VALUE };
/* Term and index of the only entry in a new log. */
enum { FIRST = 1 };

/* Fills in `live` and `n_keys`. Tracks at most max_names key names in one scan of the file. */
int database_find_live(struct database *d, size_t max_names);

#endif
