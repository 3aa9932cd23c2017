/* The text of `triarch help` and --help. */
#ifndef AGENT_CLI_HELP_H
#define AGENT_CLI_HELP_H

#include "agent/cli/tree.h"

enum { HELP_LABEL_SIZE = 64 };

/* Prints the help of one command, or the most common commands for &tree_root. */
void help_print(FILE *f, const struct command *c);
/* Prints one line for each form of the command: `prefix`, then "triarch snapshot save FILE [OPTIONS]". */
void help_print_usage(FILE *f, const char *prefix, const struct command *c);
/* Formats an option as the help shows it: "-f, --file FILE". Returns `out`. */
const char *help_option_label(const struct command_option *o, char out[HELP_LABEL_SIZE]);

#endif
