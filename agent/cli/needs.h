/* The check of what a command needs (enum command_needs in tree.h). It refuses only what certainly cannot
 * work, so a damaged or half-installed master still gets the command's own diagnosis. */
#ifndef AGENT_CLI_NEEDS_H
#define AGENT_CLI_NEEDS_H

#include "agent/base/common/opt.h"

enum machine_role {
        MACHINE_NO_CLUSTER,
        MACHINE_WORKER,
        MACHINE_OTHER, /* a master, a witness or a standalone agent, or this user cannot tell */
};
/* Derives this machine's role from its files. */
enum machine_role needs_machine_role(void);

/* Fails, with the place to run the command in *e, if this machine or user lacks what it needs. A command
 * calls it after it has checked its arguments, so that a usage error is the same on every machine. */
[[nodiscard]] int needs_check(const struct common *parsed, struct error *e);
/* Returns the error for a machine without a cluster. `role` is "master" or "worker". */
[[nodiscard]] int needs_cluster(const char *path, const char *role, struct error *e);

#endif
