/* Shell completion. The scripts in packaging/completion know no commands: they run `triarch __complete
 * WORD... CURRENT`, where CURRENT is the possibly empty word at the cursor. The output is one candidate per
 * line, with a tab before its description, or the single line ":files" or ":directories". For a CURRENT of
 * the form --name=VALUE, the candidates are values without the name. */
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/cli/tree.h"
#include "agent/setup/init/phase.h"

/* The same scripts that the packages install. */
static const char bash_script[] = {
#embed "../../packaging/completion/triarch.bash" suffix(, 0)
};
static const char zsh_script[] = {
#embed "../../packaging/completion/triarch.zsh" suffix(, 0)
};
static const char fish_script[] = {
#embed "../../packaging/completion/triarch.fish" suffix(, 0)
};

static void offer(const char *current, const char *candidate, const char *description) {
        if (!strncmp(candidate, current, strlen(current)))
                printf("%s%s%s\n", candidate, description ? "\t" : "", description ? description : "");
}

/* Offers each word of a list such as "on|off". */
static void offer_words(const char *current, const char *list) {
        while (*list) {
                size_t n = strcspn(list, "|");
                char word[64];

                snprintf(word, sizeof word, "%.*s", (int)n, list);
                offer(current, word, NULL);
                list += n + (list[n] != '\0');
        }
}

static void offer_option(const char *current, const struct command_option *o) {
        char name[64];

        snprintf(name, sizeof name, "--%s", o->name);
        offer(current, name, o->help);
}

static void complete_value(const struct command_option *o, const char *current) {
        if (!o || !o->arg)
                return;
        if (!strcmp(o->arg, "FILE") || !strcmp(o->arg, "PATH"))
                puts(":files");
        else if (!strcmp(o->arg, "DIR") || !strcmp(o->arg, "DIRS"))
                puts(":directories");
        else if (strchr(o->arg, '|'))
                offer_words(current, o->arg);
}

static void complete_option(const struct command *c, const char *current) {
        const struct command_option *table = c == &tree_root ? tree_common : c->options;
        const char *equals = strchr(current, '=');
        char name[64];

        if (equals && current[1] == '-') {
                snprintf(name, sizeof name, "%.*s", (int)(equals - current - 2), current + 2);
                complete_value(tree_option_in(table, name), equals + 1);
                return;
        }
        for (; table && table->name; table++)
                if (!tree_option_is_hidden(c, table->name))
                        offer_option(current, table);
        offer_option(current, &tree_help_option);
}

static void complete_subcommand(const struct command *parent, const char *current) {
        for (const struct command *c = parent; c; c = tree_next(c))
                if (tree_lists(parent, c))
                        offer(current, tree_name(c), c->summary);
}

static void complete_phase(const struct tree_position *at, const char *current) {
        const struct phase *p;
        char sub[64];

        for (size_t i = 0; at->n_args == 0 && (p = phase_at(i)); i++)
                offer(current, p->name, p->help);
        if (at->n_args == 1 && (p = phase_find(at->first_arg)))
                for (size_t i = 0; phase_sub(p, i, sub); i++)
                        offer(current, sub, NULL);
}

static void complete_argument(const struct tree_position *at, const char *current) {
        const struct command *c = at->command;

        if (c->args == ARGS_FILE)
                puts(":files");
        else if (c->args == ARGS_PHASE)
                complete_phase(at, current);
        else if (at->n_args == 0) {
                complete_subcommand(c, current);
                offer_words(current, c->choices ?: "");
        }
}

int cmd_complete(int argc, char **argv) {
        const char *current = argc > 1 ? argv[argc - 1] : "";
        struct tree_position at = tree_walk(&tree_root, argv + 1, argc - 2);

        if (at.command->args == ARGS_COMMAND && *current != '-') { /* `triarch help WORD...` */
                at = tree_walk(&tree_root, argv + 2, argc - 3);
                if (at.n_args == 0)
                        complete_subcommand(at.command, current);
        } else if (at.pending)
                complete_value(at.pending, current);
        else if (*current == '-' && !at.options_ended)
                complete_option(at.command, current);
        else
                complete_argument(&at, current);
        return EXIT_DONE;
}

static int print_script(const struct common *c, struct error *e) {
        static const struct {
                const char *shell, *script;
        } scripts[] = { { "bash", bash_script }, { "zsh", zsh_script }, { "fish", fish_script } };

        if (c->n_args != 1)
                return error_set(e, EXIT_INPUT, "completion: expected one argument: bash, zsh or fish");
        for (size_t i = 0; i < ARRAY_SIZE(scripts); i++)
                if (!strcmp(c->args[0], scripts[i].shell)) {
                        fputs(scripts[i].script, stdout);
                        return 0;
                }
        return error_set(e, EXIT_INPUT, "completion: unsupported shell \"%s\": expected bash, zsh or fish",
                         c->args[0]);
}

int cmd_completion(int argc, char **argv) {
        struct common common;
        struct error e;
        int r = command_parse(argc, argv, "completion", NULL, &common, &e);

        if (r == 0 && (r = opt_refuse(&common, OPT_NO_JSON, "completion", &e)) == 0)
                r = print_script(&common, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
