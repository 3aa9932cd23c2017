/* The peer URLs in the files of a stopped etcd member: in its database, its Raft snapshots, and the
 * configuration changes in its WAL. Nothing else changes. Every member keeps its ID, its vote and its log, so
 * Raft preserves each acknowledged write as it does after any restart, even one that no database has yet.
 *
 * All members must stage before any starts with its new files. Otherwise one could receive a mapped entry,
 * and map it again. Functions return 0, or a negative errno with *e. */
#ifndef AGENT_READDRESS_MEMBER_H
#define AGENT_READDRESS_MEMBER_H

#include "agent/lifecycle/readdress/mapping.h"

struct member_dirs {
        char data[PATH_MAX], wal[PATH_MAX];
};

/* Stages the new files (staged.h). Drops a torn write at the end of the WAL, as etcd does. Returns -EBADMSG
 * for any other damage. */
[[nodiscard]] int member_stage(const struct member_dirs *dirs, const struct mapping *m, struct error *e);
[[nodiscard]] int member_commit(const struct member_dirs *dirs, struct error *e);
[[nodiscard]] int member_discard(const struct member_dirs *dirs, struct error *e);

#endif
