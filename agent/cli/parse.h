/* The parser for one command's arguments. The command tree (tree.h) defines the options; a command only says
 * where their values go. */
#ifndef AGENT_CLI_PARSE_H
#define AGENT_CLI_PARSE_H

#include "agent/base/common/opt.h"

struct binding {
        const char *name; /* an option of the command or of one of its subcommands */
        void *target;     /* bool * for a flag, otherwise const char ** */
};

/* Parses argv[1..] for the command `path`, such as "config images", and overwrites *c. `table` ends with a
 * NULL name, and may be NULL. --yes is accepted even without a binding. Subcommands stay in c->args. Returns
 * 0; 1 if help was printed and the program should exit with 0; or -EINVAL with *e (EXIT_INPUT) for an invalid
 * option, or for a missing or unknown subcommand. */
[[nodiscard]] int command_parse(int argc, char **argv, const char *path, const struct binding *table,
                                struct common *c, struct error *e);

/* Works like command_parse(), but rejects positional arguments and the common options in c->without, which
 * the caller sets first. */
[[nodiscard]] int command_parse_only(int argc, char **argv, const char *path, const struct binding *table,
                                     struct common *c, struct error *e);

/* Rejects the options that the tree does not list for the subcommand in c->args[0]. The targets in `table`
 * must have been false or NULL before command_parse(). With a NULL table, checks only -o and --root. */
[[nodiscard]] int command_check_options(const char *path, const struct binding *table, const struct common *c,
                                        struct error *e);
/* Calls command_parse() and command_check_options(), and rejects any argument after the subcommand. */
[[nodiscard]] int command_parse_verb(int argc, char **argv, const char *path, const struct binding *table,
                                     struct common *c, struct error *e);

/* Warns about an option that the subcommand accepts, for the sake of existing scripts, but does not use. */
void command_warn_unused(const char *command, const char *verb, const char *option);

#endif
