#include "agent/cli/help.h"
#include "agent/base/util/text.h"
#include "agent/cli/command.h"
#include "agent/setup/init/phase.h"

enum { WIDTH = 100, LABEL_MAX = 32 };

/* Prints the first `len` bytes of `text` from column `indent`, where the cursor is, and wraps them at WIDTH.
 */
static void print_wrapped(FILE *f, int indent, const char *text, size_t len) {
        const char *end = text + len;
        int column = indent;

        while (text < end) {
                int word = (int)strcspn(text, " \n");

                if (column > indent && column + 1 + word > WIDTH)
                        column = fprintf(f, "\n%*s", indent, "") - 1;
                column += fprintf(f, "%s%.*s", column > indent ? " " : "", word, text);
                text += word + (text[word] != '\0');
        }
        fputc('\n', f);
}

/* Prints one row of a two-column list. A label that is wider than its column gets a line of its own. */
static void print_row(FILE *f, int width, const char *label, const char *text) {
        if ((int)strlen(label) > width)
                fprintf(f, "  %s\n  %*s  ", label, width, "");
        else
                fprintf(f, "  %-*s  ", width, label);
        print_wrapped(f, width + 4, text, strlen(text));
}

static const char *next_line(const char *line) {
        const char *end = strchr(line, '\n');

        return end ? end + 1 : NULL;
}

static void print_description(FILE *f, const char *text) {
        for (const char *line = text; line; line = next_line(line)) {
                print_wrapped(f, 0, line, strcspn(line, "\n"));
                fputc('\n', f);
        }
}

void help_print_usage(FILE *f, const char *prefix, const struct command *c) {
        for (const char *line = c->usage ? c->usage : "COMMAND [OPTIONS]"; line; line = next_line(line))
                fprintf(f, "%striarch %s%s%.*s\n", prefix, c->path, *line ? " " : "",
                        (int)strcspn(line, "\n"), line);
}

static void print_examples(FILE *f, const char *text) {
        fputs("\nExamples:", f);
        for (const char *line = text; line; line = next_line(line))
                fprintf(f, "%s  %.*s\n", *line == '#' ? "\n" : "", (int)strcspn(line, "\n"), line);
}

static void print_subcommands(FILE *f, const struct command *parent) {
        int width = 0;

        for (const struct command *c = parent; c; c = tree_next(c))
                if (tree_lists(parent, c) && (int)strlen(tree_name(c)) > width)
                        width = (int)strlen(tree_name(c));
        if (width)
                fputs("\nCommands:\n", f);
        for (const struct command *c = parent; c; c = tree_next(c))
                if (tree_lists(parent, c))
                        print_row(f, width, tree_name(c), c->summary);
}

static void print_phases(FILE *f) {
        const struct phase *p;

        fputs("\nPhases:\n", f);
        for (size_t i = 0; (p = phase_at(i)); i++) {
                char text[1024], sub[64];

                snprintf(text, sizeof text, "%s", p->help);
                for (size_t k = 0; phase_sub(p, k, sub); k++)
                        text_append(text, sizeof text, "%s%s", k ? ", " : ". Sub-phases: ", sub);
                print_row(f, 18, p->name, text);
        }
}

const char *help_option_label(const struct command_option *o, char out[HELP_LABEL_SIZE]) {
        char letter[] = { '-', o->short_name, ',', ' ', '\0' };

        snprintf(out, HELP_LABEL_SIZE, "%s--%s%s%s", o->short_name ? letter : "", o->name, o->arg ? " " : "",
                 o->arg ? o->arg : "");
        return out;
}

/* Formats the label so that the long names of all options are aligned. Returns its length. */
static int aligned_label(const struct command_option *o, char out[HELP_LABEL_SIZE + 4]) {
        char label[HELP_LABEL_SIZE];

        return snprintf(out, HELP_LABEL_SIZE + 4, "%s%s", o->short_name ? "" : "    ",
                        help_option_label(o, label));
}

static int options_width(const struct command_option *table) {
        char label[HELP_LABEL_SIZE + 4];
        int width = aligned_label(&tree_help_option, label);

        for (const struct command_option *o = table; o && o->name; o++) {
                int n = aligned_label(o, label);

                if (n > width && n <= LABEL_MAX)
                        width = n;
        }
        return width;
}

static void print_option(FILE *f, int width, const struct command_option *o) {
        char label[HELP_LABEL_SIZE + 4];

        aligned_label(o, label);
        print_row(f, width, label, o->help);
}

static void print_options(FILE *f, const struct command *c, bool all) {
        const int width = options_width(c->options);
        const struct command_option *o;
        size_t i = 0;

        fputs("\nOptions:\n", f);
        for (; c->common && c->common[i]; i++)
                print_option(f, width, tree_option_at(c, i));
        if (c->common)
                fputs("\nMore options:\n", f);
        for (; (o = tree_option_at(c, i)); i++)
                if (all || !tree_option_is_hidden(c, o->name))
                        print_option(f, width, o);
        print_option(f, width, &tree_help_option);
}

static void print_common_commands(FILE *f) {
        for (const struct command_selection *s = tree_overview; s->title; s++) {
                fprintf(f, "\n%s:\n", s->title);
                for (const char *const *path = s->paths; *path; path++)
                        print_row(f, (int)strlen("maintenance"), *path, tree_find(*path)->summary);
        }
        fputs("\nRun `triarch help --all` for the other commands: the VIP, certificates, bundles and more.",
              f);
}

static void print_all_commands(FILE *f) {
        for (const struct command_group *g = tree_groups; g->title; g++) {
                fprintf(f, "\n%s:\n", g->title);
                for (const struct command *c = g->commands; c->path; c++)
                        if (tree_lists(&tree_root, c))
                                print_row(f, (int)strlen("secrets-encrypt"), c->path, c->summary);
        }
}

static void print_overview(FILE *f, bool all) {
        print_description(f, tree_root.description);
        fputs("Usage: triarch COMMAND [OPTIONS]\n", f);
        if (all)
                print_all_commands(f);
        else
                print_common_commands(f);
        fputs("\nRun `triarch help COMMAND` for a command's options and examples. See also triarch(8).\n", f);
}

static void print_help(FILE *f, const struct command *c, bool all) {
        if (c == &tree_root) {
                print_overview(f, all);
                return;
        }
        print_description(f, c->description);
        if (c->usage && !c->internal && *tree_needs_text(tree_needs(c)))
                print_description(f, tree_needs_text(tree_needs(c)));
        fputs("Usage:\n", f);
        help_print_usage(f, "  ", c);
        print_subcommands(f, c);
        if (c->args == ARGS_PHASE)
                print_phases(f);
        if (c->examples)
                print_examples(f, c->examples);
        if (c->usage)
                print_options(f, c, all);
        else
                fprintf(f, "\nRun `triarch help %s COMMAND` for a command's options and examples.\n",
                        c->path);
}

void help_print(FILE *f, const struct command *c) {
        print_help(f, c, false);
}

/* `help` ignores other options, so that it can precede any command line. */
static bool wants_all(int argc, char **argv) {
        for (int i = 1; i < argc; i++)
                if (!strcmp(argv[i], "--all") || !strcmp(argv[i], "--all=true"))
                        return true;
        return false;
}

/* An unknown topic is not a failure, as in kubectl: the closest help is printed, and then the suggestion. */
int cmd_help(int argc, char **argv) {
        struct tree_position at = tree_walk(&tree_root, argv + 1, argc - 1);
        struct error e;

        print_help(stdout, at.command, wants_all(argc, argv));
        if (!at.command->usage && at.first_arg) {
                fflush(stdout);
                (void)tree_unknown(at.command, at.first_arg, &e);
                error_print(&e);
        }
        return EXIT_DONE;
}
