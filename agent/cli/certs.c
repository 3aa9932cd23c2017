/* `triarch certs`: the dispatcher for its subcommands, which may appear anywhere among the options. */
#include "agent/base/error.h"
#include "agent/cli/command.h"

static const struct verb {
        const char *name;
        command_fn run;
        const char *help;
} verbs[] = {
        { "check-expiration", certs_check_expiration,
          "show when the certificates expire, and which ones are being served" },
        { "renew", certs_renew, "renew this master's certificates" },
        { "generate-csr", certs_generate_csr,
          "generate keys and certificate signing requests for an external CA" },
};

static void usage(FILE *f) {
        fputs("Usage: triarch certs COMMAND [OPTIONS]\n\nCommands:\n", f);
        for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
                fprintf(f, "  %-18s %s\n", verbs[i].name, verbs[i].help);
        fputs("\nRun `triarch certs COMMAND --help` for a command's options.\n", f);
}

static const struct verb *find(const char *word) {
        for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
                if (!strcmp(word, verbs[i].name))
                        return &verbs[i];
        return NULL;
}

/* Returns the index of the subcommand in argv, or 0 if there is none. A word after an option may be that
 * option's value, so a word in any other position takes precedence. */
static int find_word(int argc, char **argv) {
        int after_option = 0;

        for (int i = 1; i < argc; i++) {
                if (!find(argv[i]))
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

int cmd_certs(int argc, char **argv) {
        int at = find_word(argc, argv);
        const struct verb *verb = at ? find(argv[at]) : NULL;
        char title[64];
        struct error e;

        if (verb) {
                for (; at > 1; at--) /* the options keep their order */
                        argv[at] = argv[at - 1];
                snprintf(title, sizeof title, "certs %s", verb->name);
                argv[1] = title;
                return verb->run(argc - 1, argv + 1);
        }
        if (wants_help(argc, argv)) {
                usage(stdout);
                return EXIT_DONE;
        }
        error_set(&e, EXIT_INPUT,
                  "certs: missing or unknown command. Run `triarch certs --help` to list the commands");
        return error_print(&e);
}
