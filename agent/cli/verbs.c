#include "agent/cli/verbs.h"
#include "agent/cli/help.h"

static const struct verb *find(const struct verb *verbs, const char *word) {
        for (size_t i = 0; verbs[i].name; i++)
                if (!strcmp(word, verbs[i].name))
                        return &verbs[i];
        return NULL;
}

/* Returns the index of the subcommand in argv, or 0 if there is none. A word after an option may be that
 * option's value, so a word in any other position takes precedence. */
static int find_word(const struct verb *verbs, int argc, char **argv) {
        int after_option = 0;

        for (int i = 1; i < argc; i++) {
                if (!find(verbs, argv[i]))
                        continue;
                if (i == 1 || argv[i - 1][0] != '-' || strchr(argv[i - 1], '='))
                        return i;
                if (!after_option)
                        after_option = i;
        }
        return after_option;
}

static bool wants_help(int argc, char **argv) {
        for (int i = 1; i < argc; i++)
                if (!strcmp(argv[i], "--help") || !strcmp(argv[i], "-h"))
                        return true;
        return false;
}

int verbs_dispatch(const char *path, const struct verb *verbs, int argc, char **argv) {
        int at = find_word(verbs, argc, argv);
        const struct verb *verb = at ? find(verbs, argv[at]) : NULL;
        const struct command *command = tree_find(path);
        struct error e;

        if (verb) {
                for (; at > 1; at--) /* the options keep their order */
                        argv[at] = argv[at - 1];
                argv[1] = argv[0];
                return verb->run(argc - 1, argv + 1);
        }
        if (wants_help(argc, argv)) {
                help_print(stdout, command);
                return EXIT_DONE;
        }
        (void)tree_unknown(command, tree_walk(command, argv + 1, argc - 1).first_arg, &e);
        return error_print(&e);
}
