#include "agent/base/common/error.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/opt_front.h"
#include "agent/cli/command.h"
#include "agent/cli/help.h"
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

/* Flushes standard output and returns the exit status. A command that succeeded still fails if its output
 * was lost, for example on a full disk. */
static int flushed(int status) {
        if (status || (fflush(stdout) == 0 && !ferror(stdout)))
                return status;
        fputs("triarch: failed to write to standard output\n", stderr);
        return 1;
}

/* Translates the options that conventionally stand for a command. */
static const char *command_name(const char *word) {
        if (!strcmp(word, "--help") || !strcmp(word, "-h"))
                return "help";
        return !strcmp(word, "--version") ? "version" : word;
}

static int run(int argc, char **argv) {
        const char *name = argc > 1 ? command_name(argv[1]) : NULL;
        const struct command *command;
        struct error e;

        if (!name || *name == '-') { /* no command, or only options */
                help_print(stderr, &tree_root);
                return EXIT_INPUT;
        }
        if (!strcmp(name, "__complete")) /* hidden: only the completion scripts run it */
                return cmd_complete(argc - 1, argv + 1);
        if ((command = tree_child(&tree_root, name)))
                return command->run(argc - 1, argv + 1);
        (void)tree_unknown(&tree_root, name, &e);
        return error_print(&e);
}

int main(int argc, char **argv) {
        struct error e;
        char **words;
        int n, status;

        /* Disable core dumps: most commands hold the cluster's keys in memory. */
        setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
        if (opt_front(argc, argv, &words, &n, &e) < 0)
                return error_print(&e);
        jread_wipe_on_free(); /* most commands pass tokens and keys through JSON */
        status = flushed(run(n, words));
        free(words);
        return status;
}
