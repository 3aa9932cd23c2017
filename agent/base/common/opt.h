/* The command line parser, based on getopt_long. The caller supplies a table of options and prints the help.
 */
#ifndef AGENT_BASE_OPT_H
#define AGENT_BASE_OPT_H

#include "agent/base/common/error.h"

enum opt_type {
        OPT_FLAG,   /* bool */
        OPT_STRING, /* const char *, borrowed from argv; if repeated, the last one wins (opt_dropped) */
        OPT_LIST,   /* the same, "a,b"; repeated values are joined in struct common */
        OPT_LEVEL,  /* like OPT_STRING, but the value is an optional number; "1" without it */
};

struct opt {
        const char *name; /* without "--" */
        char short_name;  /* 0: none */
        enum opt_type type;
        void *target;  /* bool * or const char ** */
        bool unlisted; /* accepted, but never suggested for a misspelled option */
};

/* A value that a later, different value of the same option has replaced. The strings are borrowed. */
struct opt_dropped {
        const char *name, *value;
};

/* The options that all commands share. A command's own option with the same name replaces the common one,
 * including its short name. */
enum opt_without { OPT_NO_JSON = 1, OPT_NO_ROOT = 2 };
struct common {
        char root[PATH_MAX]; /* "" or the DIR of --root / --rootfs: absolute, resolved, no trailing slash */
        bool json;           /* -o json */
        unsigned verbose;    /* -v N; 1 for a bare -v or --verbose */
        char lists[16384];   /* storage for the joined values of repeated OPT_LIST options */
        size_t lists_used;
        struct opt_dropped dropped[8]; /* the first ones, for the caller's warnings */
        size_t n_dropped;
        char **args; /* the positional arguments, in order; borrowed from argv */
        int n_args;
        unsigned without; /* for command_parse_only(): the enum opt_without flags of the command */
        /* Set by command_parse(), for needs_check(): */
        const char *path;
        bool other_files;
};

/* Parses argv[1..] with `table` (terminated by a NULL name) and the common options, and overwrites *c.
 * Abbreviated names are rejected. A flag may also be written as --NAME=true or --NAME=false. `command` is
 * the command's name in messages. Returns 0; 1 for --help, in which case only c->args and c->n_args are set;
 * or -EINVAL with *e (EXIT_INPUT) for an unknown option or a missing value. */
[[nodiscard]] int opt_parse(int argc, char **argv, const char *command, const struct opt *table,
                            struct common *c, struct error *e);

/* Rejects the common options in *c that the command `name` does not support. Returns 0, or -EINVAL with *e
 * (EXIT_INPUT). */
[[nodiscard]] int opt_refuse(const struct common *c, unsigned without, const char *name, struct error *e);

/* Tells whether `word`, which follows an OPT_LEVEL option, is its value and not an argument. */
bool opt_is_level(const char *word);

#endif
