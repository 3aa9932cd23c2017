/* The dispatcher for a command whose subcommands parse their own options. */
#ifndef AGENT_CLI_VERBS_H
#define AGENT_CLI_VERBS_H

#include "agent/cli/command.h"

struct verb { /* a table ends with a NULL name */
        const char *name;
        command_fn run;
};

/* Runs the subcommand of `path`, which may appear anywhere among the options. Returns the exit status. */
int verbs_dispatch(const char *path, const struct verb *verbs, int argc, char **argv);

#endif
