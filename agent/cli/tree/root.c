#include "agent/base/common/suggest.h"
#include "agent/base/util/text.h"
#include "agent/cli/tree/priv.h"

const struct command tree_root = {
        .path = "",
        .description =
                "triarch sets up and operates a highly available Kubernetes control plane on three machines.",
};

const struct command_selection tree_overview[] = {
        { "Create a cluster", NAMES("init", "join", "status", "token") },
        { "Operate it", NAMES("master", "node", "maintenance", "config", "upgrade", "rollout", "snapshot") },
        { "Find and fix problems", NAMES("check", "logs", "recover", "reset") },
        { 0 },
};

const struct command_group tree_groups[] = {
        { "Cluster setup", tree_setup },
        { "Operations", tree_operate },
        { "Configuration and upgrades", tree_config },
        { "Applications", tree_content },
        { "Certificates, backup and recovery", tree_backup },
        { "Shutting down and moving", tree_site },
        { "Troubleshooting", tree_diagnose },
        { "Other commands", tree_other },
        { 0 },
};

const struct command_option tree_common[] = {
        ROOT, VALUE("rootfs", "DIR", "alias for --root"), OUTPUT, VERBOSE("print details"), { 0 },
};

const struct command_option tree_help_option = { "help", 'h', OPT_FLAG, NULL, "show this help" };
const struct command_option tree_yes_option = YES;

const struct command *tree_next(const struct command *c) {
        if (c == &tree_root)
                return tree_groups[0].commands;
        if (c[1].path)
                return c + 1;
        for (const struct command_group *g = tree_groups; g->title; g++)
                for (const struct command *member = g->commands; member->path; member++)
                        if (member == c)
                                return g[1].commands;
        return NULL;
}

const struct command *tree_find(const char *path) {
        const struct command *c = &tree_root;

        while (c && strcmp(c->path, path) != 0)
                c = tree_next(c);
        return c;
}

const char *tree_name(const struct command *c) {
        const char *space = strrchr(c->path, ' ');

        return space ? space + 1 : c->path;
}

static bool is_below(const struct command *parent, const struct command *c) {
        size_t n = strlen(parent->path);

        return c != parent && !strncmp(c->path, parent->path, n) && (n == 0 || c->path[n] == ' ');
}

bool tree_is_child(const struct command *parent, const struct command *c) {
        return is_below(parent, c) && !strchr(c->path + strlen(parent->path) + 1, ' ');
}

bool tree_lists(const struct command *parent, const struct command *c) {
        return tree_is_child(parent, c) && !c->internal;
}

const struct command *tree_child(const struct command *parent, const char *name) {
        for (const struct command *c = parent; c; c = tree_next(c))
                if (tree_is_child(parent, c) &&
                    (!strcmp(tree_name(c), name) || (c->alias && !strcmp(c->alias, name))))
                        return c;
        return NULL;
}

enum command_needs tree_needs(const struct command *c) {
        for (const struct command *above = &tree_root; above && c->needs == NEEDS_AS_ABOVE;
             above = tree_next(above))
                if (tree_is_child(above, c))
                        return tree_needs(above);
        return c->needs;
}

const char *tree_needs_text(enum command_needs needs) {
        static const char *const texts[] = {
                [NEEDS_AS_ABOVE] = "",
                [NEEDS_NOTHING] = "",
                [NEEDS_ROOT] = "Run it as root.",
                [NEEDS_AGENT] = "Run it where the agent runs.",
                [NEEDS_MASTER] = "Run it as root on a master.",
                [NEEDS_WORKER] = "Run it as root on a worker.",
        };

        return texts[needs];
}

const struct command_option *tree_option_in(const struct command_option *table, const char *name) {
        for (; table && table->name; table++)
                if (!strcmp(table->name, name))
                        return table;
        return NULL;
}

const struct command_option *tree_option(const struct command *c, const char *name) {
        const struct command_option *o = tree_option_in(c->options, name);

        for (const struct command *sub = tree_next(c); !o && sub && is_below(c, sub); sub = tree_next(sub))
                o = tree_option_in(sub->options, name);
        return o;
}

bool tree_option_is_common(const struct command *c, const char *name) {
        for (const char *const *common = c->common; common && *common; common++)
                if (!strcmp(*common, name))
                        return true;
        return false;
}

bool tree_option_is_hidden(const struct command *c, const char *name) {
        return c->unit_option && !strcmp(c->unit_option, name);
}

const struct command_option *tree_option_at(const struct command *c, size_t i) {
        for (const char *const *common = c->common; common && *common; common++)
                if (i-- == 0)
                        return tree_option_in(c->options, *common);
        for (const struct command_option *o = c->options; o && o->name; o++) {
                if (tree_option_is_common(c, o->name))
                        continue;
                if (i-- == 0)
                        return o;
        }
        return NULL;
}

static bool is_suggested_for(const struct command *c, const struct command *parent, const char *word) {
        char path[64];

        snprintf(path, sizeof path, "%s %s", parent->path, word);
        return c->suggest_for && !strcmp(c->suggest_for, path);
}

/* Returns the command that `word` most likely means: a synonym, a misspelling, or else an abbreviation. */
static const struct command *suggest(const struct command *parent, const char *word) {
        const struct command *best = NULL;
        unsigned least = SUGGEST_FAR;

        for (const struct command *c = &tree_root; c; c = tree_next(c)) {
                unsigned distance = suggest_distance(word, tree_name(c));

                if (is_suggested_for(c, parent, word))
                        return c;
                if (distance > 1 && strlen(word) > 1 && !strncmp(tree_name(c), word, strlen(word)))
                        distance = 1;
                if (tree_lists(parent, c) && distance < least) {
                        least = distance;
                        best = c;
                }
        }
        return best;
}

static const char *list_children(const struct command *parent, char *out, size_t size) {
        *out = '\0';
        for (const struct command *c = parent; c; c = tree_next(c))
                if (tree_lists(parent, c))
                        text_append(out, size, "%s%s", *out ? ", " : "", tree_name(c));
        return out;
}

int tree_unknown(const struct command *parent, const char *word, struct error *e) {
        const struct command *similar = word ? suggest(parent, word) : NULL;
        char list[256];

        if (parent == &tree_root && word && similar)
                return error_set(e, EXIT_INPUT, "unknown command \"%s\". Did you mean `triarch %s`?", word,
                                 similar->path);
        if (parent == &tree_root && word)
                return error_set(e, EXIT_INPUT,
                                 "unknown command \"%s\". Run `triarch --help` to list the commands", word);
        if (similar)
                return error_set(e, EXIT_INPUT, "%s: unknown subcommand \"%s\". Did you mean `triarch %s`?",
                                 parent->path, word, similar->path);
        if (word && parent->usage)
                return error_set(e, EXIT_INPUT, "unexpected argument \"%s\"", word);
        if (!*list_children(parent, list, sizeof list)) /* all of them are internal */
                return error_set(e, EXIT_INPUT, "%s: %s subcommand. %s", parent->path,
                                 word ? "unknown" : "missing", parent->description);
        if (word)
                return error_set(e, EXIT_INPUT,
                                 "%s: unknown subcommand \"%s\": expected one of %s. See `triarch %s --help`",
                                 parent->path, word, list, parent->path);
        return error_set(e, EXIT_INPUT, "%s: missing subcommand: expected one of %s. See `triarch %s --help`",
                         parent->path, list, parent->path);
}

static const struct command_option *short_in(const struct command_option *table, char letter) {
        for (; table && table->name; table++)
                if (table->short_name == letter)
                        return table;
        return NULL;
}

/* Finds the option in "--name", "--name=VALUE", "-n" or "-nVALUE". It may precede its subcommand. */
static const struct command_option *option_of(const struct command *c, const char *word) {
        const struct command_option *o = NULL;
        char name[64];

        if (word[1] == '-') {
                snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
                o = c == &tree_root ? NULL : tree_option(c, name);
                return o ? o : tree_option_in(tree_common, name);
        }
        for (const struct command *sub = c; !o && sub && (sub == c || is_below(c, sub)); sub = tree_next(sub))
                o = short_in(sub->options, word[1]);
        return o ? o : short_in(tree_common, word[1]);
}

static bool names_other_files(const struct command_option *o) {
        static const char *const names[] = { "root", "rootfs", "config", "socket" };

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (!strcmp(o->name, names[i]))
                        return true;
        return false;
}

static void walk_option(struct tree_position *p, const char *word) {
        const struct command_option *o = option_of(p->command, word);
        bool has_value = word[1] == '-' ? strchr(word, '=') != NULL : word[2] != '\0';

        if (!o && p->n_args == 0)
                p->unknown_option = true;
        if (o && names_other_files(o))
                p->other_files = true;
        if (o && o->arg && !has_value)
                p->pending = o;
}

static void walk_word(struct tree_position *p, const char *word) {
        const struct command_option *pending = p->pending;
        const struct command *child;

        p->pending = NULL;
        if (pending && (pending->type != OPT_LEVEL || opt_is_level(word)))
                return;
        if (!p->options_ended && !strcmp(word, "--"))
                p->options_ended = true;
        else if (!p->options_ended && word[0] == '-' && word[1])
                walk_option(p, word);
        else if (p->n_args == 0 && (child = tree_child(p->command, word)))
                p->command = child;
        else if (p->n_args++ == 0)
                p->first_arg = word;
}

struct tree_position tree_walk(const struct command *start, char *const *words, int n) {
        struct tree_position p = { .command = start };

        for (int i = 0; i < n; i++)
                walk_word(&p, words[i]);
        if (p.pending && p.pending->type == OPT_LEVEL)
                p.pending = NULL;
        return p;
}
