/* A snapshot of the cluster: etcd's data as one member has it, with what it is of no use without: keys,
 * certificates, configuration. docs/operating.md has it for people, pack.h the format. */
#ifndef AGENT_SNAPSHOT_SAVE_H
#define AGENT_SNAPSHOT_SAVE_H

#include "agent/config/settings.h"
#include "agent/snapshot/check.h"
#include "agent/snapshot/files.h"

struct snapshot_job {
        const char *root;
        const struct config *config;
        struct snapshot_to to;
        snapshot_warn_fn warn; /* what lies there and is left out */
};
/* 0: the file is whole and on the disk; what *ret says is missing, the machine has not. Negative with *e:
 * nothing was left behind. */
int snapshot_save(const struct snapshot_job *job, struct snapshot_verdict *ret, struct error *e);

#endif
