/* Renders the command tree as docs/reference/commands.md and as the generated part of packaging/triarch.8. */
#ifndef TESTS_UNIT_CLI_REFERENCE_H
#define TESTS_UNIT_CLI_REFERENCE_H

#include "agent/cli/help.h"
#include "agent/setup/init/phase.h"

/* Writes prose. Outside backticks, characters that Markdown interprets are escaped. */
static void markdown_text(FILE *f, const char *text) {
        bool code = false;

        for (; *text; text++) {
                if (*text == '`')
                        code = !code;
                if (!code && strchr("<*_", *text))
                        fputc('\\', f);
                if (*text == '\n')
                        fputc('\n', f);
                fputc(*text, f);
        }
}

static void markdown_option(FILE *f, const struct command_option *o) {
        char label[HELP_LABEL_SIZE];

        fprintf(f, "- `%s`: ", help_option_label(o, label));
        markdown_text(f, o->help);
        fputc('\n', f);
}

/* Lists a group's commands. Their own sections say what they do. */
static void markdown_group(FILE *f, const struct command_group *g) {
        size_t n = 0;

        fprintf(f, "- %s:", g->title);
        for (const struct command *c = g->commands; c->path; c++)
                if (tree_lists(&tree_root, c))
                        fprintf(f, "%s [`%s`](#triarch-%s)", n++ ? "," : "", c->path, c->path);
        fputc('\n', f);
}

static void markdown_phases(FILE *f) {
        const struct phase *p;
        char sub[64];

        fputs("\n| Phase | Description | Sub-phases |\n| --- | --- | --- |\n", f);
        for (size_t i = 0; (p = phase_at(i)); i++) {
                fprintf(f, "| `%s` | %s |", p->name, p->help);
                for (size_t k = 0; phase_sub(p, k, sub); k++)
                        fprintf(f, "%s `%s`", k ? "," : "", sub);
                fputs(" |\n", f);
        }
}

static size_t count_uses(const struct command_option *o) {
        size_t n = 0;

        for (const struct command *c = &tree_root; c; c = tree_next(c)) {
                const struct command_option *same = tree_option_in(c->options, o->name);

                n += c->summary && same && !strcmp(same->help, o->help);
        }
        return n;
}

/* Returns the most frequent meaning of an option, or NULL if fewer than three commands share it. */
static const struct command_option *shared_option(const char *name) {
        const struct command_option *best = NULL;

        for (const struct command *c = &tree_root; c; c = tree_next(c)) {
                const struct command_option *o = tree_option_in(c->options, name);

                if (o && count_uses(o) > (best ? count_uses(best) : 2))
                        best = o;
        }
        return best;
}

static bool prints_events(const struct command_option *o) {
        return !strcmp(o->name, "output") && strstr(o->help, "one event per line");
}

/* Tests whether the command's section only names the option. It explains those in its usage itself. */
static bool is_shared(const struct command *c, const struct command_option *o) {
        const struct command_option *shared = shared_option(o->name);
        char flag[HELP_LABEL_SIZE];

        snprintf(flag, sizeof flag, "--%s ", o->name);
        if (c->usage && strstr(c->usage, flag))
                return false;
        return prints_events(o) || (shared && !strcmp(shared->help, o->help));
}

/* Commands can share one table of options, as `init` and `init phase` do. */
static const struct command *first_with_same_options(const struct command *c) {
        const struct command *first = &tree_root;

        while (first->options != c->options)
                first = tree_next(first);
        return first;
}

static void markdown_shared_options(FILE *f) {
        fputs("\n## Shared options\n\nA command accepts only the shared options that its section names.\n\n",
              f);
        for (const struct command *c = &tree_root; c; c = tree_next(c))
                for (const struct command_option *o = c->options; o && o->name; o++)
                        if (shared_option(o->name) == o && first_with_same_options(c) == c)
                                markdown_option(f, o);
}

/* Returns the first command before `c` that has the same options, or NULL. A short list is repeated. */
static const struct command *earlier_with_equal_options(const struct command *c) {
        for (const struct command *other = &tree_root; other != c; other = tree_next(other)) {
                const struct command_option *a, *b;
                size_t n = 0;

                while ((a = tree_option_at(c, n)) && (b = tree_option_in(other->options, a->name)) &&
                       !strcmp(a->help, b->help))
                        n++;
                if (other->summary && n > 3 && !a && !tree_option_at(other, n))
                        return other;
        }
        return NULL;
}

static void markdown_options(FILE *f, const struct command *c) {
        const struct command *earlier = earlier_with_equal_options(c);
        const struct command_option *o;
        size_t own = 0, shared = 0;

        if (earlier) {
                fprintf(f, "\nIt has the options of [`%s`](#triarch-", earlier->path);
                for (const char *p = earlier->path; *p; p++)
                        fputc(*p == ' ' ? '-' : *p, f);
                fputs(").\n", f);
                return;
        }
        for (size_t i = 0; (o = tree_option_at(c, i)); i++)
                if (!is_shared(c, o)) {
                        fputs(own++ ? "" : "\n", f);
                        markdown_option(f, o);
                }
        for (size_t i = 0; (o = tree_option_at(c, i)); i++)
                if (is_shared(c, o))
                        fprintf(f, "%s `--%s`%s",
                                shared++ ? "," : "\n[Shared options](#shared-options):", o->name,
                                prints_events(o) ? " ([events](json.md#events))" : "");
        if (shared)
                fputc('\n', f);
}

/* The commands whose details other pages explain. A link replaces the rest of their description. */
static const struct explained {
        const char *path;
        int paragraphs; /* that the reference keeps */
        const char *links;
} explained[] = {
        { "join", 1,
          "[workers](../getting-started/workers.md), [witnesses](../getting-started/witness.md) and "
          "[unfinished joins](../troubleshooting.md#a-join-stops-halfway)" },
        { "adopt", 1, "[the steps](../operations/adopt.md)" },
        { "reset", 2, "[what it keeps](host-changes.md#what-reset-keeps)" },
        { "master remove", 1, "[the conditions and questions](recovery.md#removal-and-replacement)" },
        { "node remove", 1, "[the steps](../getting-started/workers.md#remove-a-worker)" },
        { "maintenance", 1, "[the steps](../operations/maintenance.md)" },
        { "maintenance defragment", 1, "[etcd's disk space](../operations/etcd-space.md)" },
        { "config apply", 1,
          "[the steps](../operations/configuration-changes.md), also "
          "[with a bundle](../operations/applications.md)" },
        { "upgrade apply", 1, "[the steps](../operations/upgrade-kubernetes.md)" },
        { "certs renew", 2, "[the automatic renewal](security.md#certificate-renewal)" },
        { "certs rotate-ca", 1, "[the steps](../operations/ca-rotation.md)" },
        { "certs rotate-ca undo", 1, "[the steps](../operations/ca-rotation.md#undo-a-rotation)" },
        { "certs generate-csr", 1, "[the steps](../getting-started/external-ca.md#external-ca)" },
        { "snapshot save", 1, "[the daily snapshots](recovery.md#how-long-snapshots-are-kept)" },
        { "recover", 2,
          "[the steps](../operations/backup-restore.md) and [the limits](recovery.md#recovery)" },
        { "cluster shutdown", 1, "[which pods stop, and the errors](shutdown.md)" },
        { "cluster readdress", 1,
          "[the format of FILE, and the steps](../operations/shutdown-and-move.md#at-the-old-site)" },
        { "report", 2, "[what it omits](../operations/logs.md#create-a-support-report)" },
};

static void markdown_description(FILE *f, const struct command *c) {
        const struct explained *e = NULL;
        CLEANUP(freep) char *text = strdup(c->description);
        int paragraphs = 0;

        if (!text)
                abort();
        for (size_t i = 0; i < ARRAY_SIZE(explained); i++)
                if (!strcmp(explained[i].path, c->path))
                        e = &explained[i];
        for (char *p = text; e && (p = strchr(p, '\n')); p++)
                if (++paragraphs == e->paragraphs)
                        *p = '\0';
        markdown_text(f, text);
        if (e)
                fprintf(f, " See %s.", e->links);
        fputc('\n', f);
}

/* A subcommand repeats nothing of its command, but says so if it needs less. */
static void print_needs(FILE *f, const struct command *c) {
        if (*tree_needs_text(c->needs))
                fprintf(f, "%s\n", tree_needs_text(c->needs));
        else if (c->needs == NEEDS_NOTHING && !tree_is_child(&tree_root, c))
                fputs("It needs no cluster.\n", f);
}

/* Omits what the heading or the sections of the subcommands already say. */
static void markdown_command(FILE *f, const struct command *c) {
        fprintf(f, "\n%s triarch %s\n\n", tree_is_child(&tree_root, c) ? "##" : "###", c->path);
        markdown_description(f, c);
        print_needs(f, c);
        if (!c->usage)
                return;
        if (*c->usage && strcmp(c->usage, "[OPTIONS]") != 0) {
                fputs("\n```text\n", f);
                help_print_usage(f, "", c);
                fputs("```\n", f);
        }
        if (c->args == ARGS_PHASE)
                markdown_phases(f);
        if (c->args != ARGS_PHASE) /* its description refers to the options of `init` */
                markdown_options(f, c);
}

static void reference_markdown(FILE *f) {
        fputs("<!-- Generated from agent/cli/tree/; tests/unit/cli/test_manual.c explains how to update "
              "it. -->\n"
              "# Command reference\n\n"
              "`triarch help COMMAND --all` prints the full description, and examples. Every command "
              "accepts `-h` and\n"
              "`--help`. The options `--root` (alias `--rootfs`), `-o` and `-v` may also precede the "
              "command.\n\n"
              "Every command also accepts `-y` and `--yes`. They answer its confirmation prompt, if it has "
              "one, and override no check.\n\n"
              "The exit status is 0 for success, 1 for a failure, 2 for a failed preflight check, and 3 for\n"
              "invalid options or an invalid configuration.\n\n",
              f);
        for (const struct command_group *g = tree_groups; g->title; g++)
                markdown_group(f, g);
        markdown_shared_options(f);
        for (const struct command *c = tree_next(&tree_root); c; c = tree_next(c))
                if (c->summary)
                        markdown_command(f, c);
}

/* Writes `text` and a line break. Text in backticks becomes bold, and each "\n" becomes `separator`. */
static void roff_text(FILE *f, const char *text, const char *separator) {
        bool bold = false;

        for (const char *p = text; *p; p++) {
                if ((*p == '.' || *p == '\'') && (p == text || p[-1] == '\n'))
                        fputs("\\&", f);
                if (*p == '`') {
                        bold = !bold;
                        fputs(bold ? "\\fB" : "\\fR", f);
                } else if (*p == '\n')
                        fputs(separator, f);
                else
                        fprintf(f, "%s%c", *p == '-' ? "\\" : "", *p);
        }
        fputc('\n', f);
}

static void roff_item(FILE *f, const char *label, const char *text) {
        char bold[HELP_LABEL_SIZE + 2];

        snprintf(bold, sizeof bold, "`%s`", label);
        fputs(".TP\n", f);
        roff_text(f, bold, "");
        roff_text(f, text, "");
}

static void roff_usage(FILE *f, const struct command *c) {
        char text[1024] = "";
        FILE *usage = fmemopen(text, sizeof text, "w");

        if (!usage)
                abort();
        help_print_usage(usage, "", c);
        fclose(usage);
        text[strlen(text) - 1] = '\0';
        roff_text(f, text, "\n.br\n");
        fputs(".PP\n", f);
}

static void roff_command(FILE *f, const struct command *c) {
        char label[HELP_LABEL_SIZE];
        const struct command_option *o;
        const struct phase *p;

        fputs(".SS triarch ", f);
        roff_text(f, c->path, "");
        roff_usage(f, c);
        roff_text(f, c->description, "\n.PP\n");
        print_needs(f, c);
        for (size_t i = 0; c->args == ARGS_PHASE && (p = phase_at(i)); i++)
                roff_item(f, p->name, p->help);
        for (size_t i = 0; (o = tree_option_at(c, i)); i++)
                roff_item(f, help_option_label(o, label), o->help);
        fputs(".PP\nExamples:\n.RS 4\n", f);
        roff_text(f, c->examples, "\n.br\n");
        fputs(".RE\n", f);
}

static void reference_roff(FILE *f) {
        fputs(".ad l\n.nh\n", f); /* hyphenation and justification would distort the command lines */
        for (const struct command_group *g = tree_groups; g->title; g++) {
                fputs(".SH ", f);
                for (const char *p = g->title; *p; p++)
                        fputc(*p >= 'a' && *p <= 'z' ? *p - 'a' + 'A' : *p, f);
                fputc('\n', f);
                for (const struct command *c = g->commands; c->path; c++)
                        if (c->summary)
                                roff_command(f, c);
        }
}

#endif
