/* The state of the plan for a master's lost files. */
#ifndef AGENT_RECOVER_FILES_PRIV_H
#define AGENT_RECOVER_FILES_PRIV_H

#include "agent/lifecycle/recheck/missing_files.h"
#include "agent/lifecycle/recover/priv.h"

struct files_plan {
        struct recover *x;
        struct config *config; /* this machine's, or else the donor's */
        bool has_config;       /* on disk */
        struct missing_files lacks;
        struct source *own; /* the local etcd data, if it is intact and could be read */
        bool own_is_busy;   /* etcd runs, and changes its file faster than it can be copied */

        const struct source *donor; /* may be NULL */
        bool same_node, same_config, same_cas;
        struct error *e;
};

/* files_donor.c: fills in x->missing with the help of `donor`, which may be NULL. Fails if a required file is
 * not available, or if the donor's CA does not fit the data. */
[[nodiscard]] int files_plan_with(struct files_plan *p, const struct source *donor, struct error *e);

#endif
