/* The command tree: every command with its options, description and examples. The parser, the help, shell
 * completion, triarch(8) and docs/reference/commands.md all read these tables. The tables are in the folder
 * tree/; tests/unit/cli/test_manual.c regenerates the documents. */
#ifndef AGENT_CLI_TREE_H
#define AGENT_CLI_TREE_H

#include "agent/base/common/opt.h"

struct command_option {
        const char *name; /* without "--" */
        char short_name;  /* 0: none */
        enum opt_type type;
        const char *arg; /* NULL for flags. FILE, PATH, DIR, DIRS and "a|b" also select the completion */
        const char *help;
};

enum command_args { ARGS_OTHER, ARGS_FILE, ARGS_PHASE, ARGS_COMMAND };

/* Where a command works, and for whom. The help states it, and needs_check() enforces it. */
enum command_needs {
        NEEDS_AS_ABOVE, /* the same as the command that it belongs to */
        NEEDS_NOTHING,
        NEEDS_ROOT, /* on any machine. Part of it works without root, so the command itself says what fails */
        NEEDS_AGENT,  /* a master or a standalone agent, whose socket decides what this user may do */
        NEEDS_MASTER, /* and root */
        NEEDS_WORKER, /* and root */
};

struct command {
        const char *path;  /* "config images load"; "" for triarch itself */
        const char *alias; /* another name for the last word, or NULL */
        const char
                *suggest_for; /* a path that is not a command, but for which this one is suggested; or NULL */
        int (*run)(int argc, char **argv); /* top-level commands only; argv[0] is the command's name */
        enum command_needs needs;
        const char *summary;
        const char *usage;       /* the forms after the path, one per line; NULL: requires a subcommand */
        const char *description; /* one paragraph per line, with literal text in backticks */
        const char *examples;    /* command lines, each after a line "# comment" */
        const struct command_option *options; /* only those that it uses; ends with a NULL name; or NULL */
        const char *const *common; /* in a long list, the options that come first; ends with NULL; or NULL */
        const char *unit_option;   /* an option that only a systemd unit passes, or NULL */
        enum command_args args;    /* how its arguments are completed */
        const char *choices;       /* the values of its first argument, "on|off"; or NULL */
        bool internal; /* for systemd units: unlisted. The reference has it only if it has a summary */
};

struct command_group {
        const char *title;
        const struct command *commands; /* each is followed by its subcommands; ends with a NULL path */
};

/* A section of the first help screen. */
struct command_selection {
        const char *title;
        const char *const *paths; /* ends with NULL */
};

extern const struct command tree_root;
extern const struct command_selection tree_overview[]; /* ends with a NULL title */
extern const struct command_group tree_groups[];       /* ends with a NULL title */
extern const struct command_option tree_common[];      /* the options that may precede any command */
extern const struct command_option tree_help_option;   /* every command has it */
extern const struct command_option tree_yes_option;    /* every command accepts it; those that ask list it */

/* Returns the command after `c` in the order of the help, or NULL. The sequence starts at &tree_root. */
const struct command *tree_next(const struct command *c);
const struct command *tree_find(const char *path);
const char *tree_name(const struct command *c); /* the last word of the path */
bool tree_is_child(const struct command *parent, const struct command *c);
/* Tests whether the help, completion and the reference list `c` under `parent`. */
bool tree_lists(const struct command *parent, const struct command *c);
/* Returns the direct subcommand with this name or alias, or NULL. */
const struct command *tree_child(const struct command *parent, const char *name);
/* Returns the needs of `c`, which are those of the command above it unless it states its own. */
enum command_needs tree_needs(const struct command *c);
/* Returns a sentence for the help, or "" if the command needs nothing. */
const char *tree_needs_text(enum command_needs needs);
/* Finds an option in one table, which may be NULL. */
const struct command_option *tree_option_in(const struct command_option *table, const char *name);
/* Finds an option of `c` or of any command below it. */
const struct command_option *tree_option(const struct command *c, const char *name);
/* Returns the i-th option of `c` in the order of the help, the common ones first, or NULL. */
const struct command_option *tree_option_at(const struct command *c, size_t i);
bool tree_option_is_common(const struct command *c, const char *name);
bool tree_option_is_hidden(const struct command *c, const char *name);
/* Fills *e (EXIT_INPUT) for an unknown subcommand, with a suggestion if one is similar, or for a missing one
 * if `word` is NULL. Returns -EINVAL. */
[[nodiscard]] int tree_unknown(const struct command *parent, const char *word, struct error *e);

/* The state after a partial or invalid command line. The strings are borrowed from the words. */
struct tree_position {
        const struct command *command;
        const struct command_option *pending; /* the last word is this option, and its value is missing */
        const char *first_arg;
        int n_args;          /* the words that are neither subcommands nor options */
        bool other_files;    /* an option such as --root or --socket replaces this machine's usual files */
        bool options_ended;  /* by "--" */
        bool unknown_option; /* before the first argument, which may therefore be that option's value */
};
/* Follows `words` down from `start`. Cannot fail. */
struct tree_position tree_walk(const struct command *start, char *const *words, int n);

#endif
