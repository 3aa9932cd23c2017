#include "agent/base/common/opt.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/suggest.h"
#include <errno.h>
#include <getopt.h>

enum {
        LONG_BASE = 256,  /* getopt returns LONG_BASE + i for option i, above all letters */
        VERBOSE_MAX = 99, /* kubeadm and kubectl use up to 10 */
};

struct raw_common {
        const char *root, *output, *verbose;
        bool help, verbose_flag;
};

struct parser {
        const char *command;
        struct opt *all; /* the command's options, then the common ones; terminated by a NULL name */
        struct option *longs;
        char *shorts;
        bool *given; /* for each option in `all`; a target may also hold a default */
};

static void parser_done(struct parser *p) {
        free(p->all);
        free(p->longs);
        free(p->shorts);
        free(p->given);
}

static bool has_name(const struct opt *table, const char *name) {
        for (; table && table->name; table++)
                if (!strcmp(table->name, name))
                        return true;
        return false;
}

static int parser_init(struct parser *p, const struct opt *table, struct raw_common *raw) {
        const struct opt common[] = {
                { "root", 0, OPT_STRING, .target = &raw->root },
                { "rootfs", 0, OPT_STRING, .target = &raw->root },
                { "output", 'o', OPT_STRING, .target = &raw->output },
                { "v", 'v', OPT_LEVEL, .target = &raw->verbose },
                { "verbose", 0, OPT_FLAG, .target = &raw->verbose_flag },
                { "help", 'h', OPT_FLAG, .target = &raw->help },
        };
        size_t n = 0, m, shorts = 0;

        while (table && table[n].name)
                n++;
        m = n;
        p->all = calloc(n + ARRAY_SIZE(common) + 1, sizeof *p->all);
        p->longs = calloc(n + ARRAY_SIZE(common) + 1, sizeof *p->longs);
        p->shorts = calloc(n + ARRAY_SIZE(common) + 2, 3);
        p->given = calloc(n + ARRAY_SIZE(common), sizeof *p->given);
        if (!p->all || !p->longs || !p->shorts || !p->given)
                return -ENOMEM;
        if (n)
                memcpy(p->all, table, n * sizeof *table);
        for (size_t i = 0; i < ARRAY_SIZE(common); i++)
                if (!has_name(table, common[i].name)) /* the command's own option takes precedence */
                        p->all[m++] = common[i];
        p->shorts[shorts++] = ':'; /* distinguish a missing value from an unknown option */
        for (int i = 0; p->all[i].name; i++) {
                const struct opt *o = &p->all[i];
                bool optional = o->type == OPT_FLAG || o->type == OPT_LEVEL;

                /* Flags accept =true and =false, as in kubeadm. */
                p->longs[i] = (struct option){ o->name, optional ? 2 : 1, NULL, LONG_BASE + i };
                if (!o->short_name)
                        continue;
                p->shorts[shorts++] = o->short_name;
                if (o->type != OPT_FLAG)
                        p->shorts[shorts++] = ':';
                if (o->type == OPT_LEVEL)
                        p->shorts[shorts++] = ':';
        }
        return 0;
}

static int unknown_option(const struct parser *p, const char *word, struct error *e) {
        size_t len = strcspn(word, "=");
        const char *best = NULL;
        unsigned distance = SUGGEST_FAR;
        char name[PATH_MAX];

        snprintf(name, sizeof name, "%.*s", (int)(len < PATH_MAX ? len : PATH_MAX - 1), word);
        for (const struct opt *o = p->all; !strncmp(name, "--", 2) && o->name; o++) {
                unsigned d = suggest_distance(name + 2, o->name);

                if (d < distance && !o->unlisted) {
                        distance = d;
                        best = o->name;
                }
        }
        if (best)
                return error_at(e, name, 0, 0, "unknown option. Did you mean --%s?", best);
        return error_at(e, name, 0, 0, "unknown option. Run `triarch %s --help` to list the options",
                        p->command);
}

/* Appends a repeated value: "a" and then "b" give "a,b", stored after the lists that were joined earlier. */
static int add_to_list(const struct opt *o, const char *value, struct common *c, struct error *e) {
        const char **target = o->target;
        size_t used = c->lists_used;
        int n;

        if (!*target || !**target) {
                *target = value;
                return 0;
        }
        n = snprintf(c->lists + used, sizeof c->lists - used, "%s,%s", *target, value);
        if (n < 0 || (size_t)n >= sizeof c->lists - used) {
                char name[64];

                snprintf(name, sizeof name, "--%s", o->name);
                return error_at(e, name, 0, 0,
                                "the values are too long. Put them in a configuration file and use --config");
        }
        *target = c->lists + used;
        c->lists_used += (size_t)n + 1;
        return 0;
}

static void note_repetition(const struct parser *p, const struct opt *o, const char *value,
                            struct common *c) {
        const char *earlier = *(const char **)o->target;

        if (p->given[o - p->all] && value && strcmp(earlier, value) != 0 &&
            c->n_dropped < ARRAY_SIZE(c->dropped))
                c->dropped[c->n_dropped++] = (struct opt_dropped){ o->name, earlier };
        p->given[o - p->all] = true;
}

static int store(const struct parser *p, const struct opt *o, const char *value, struct common *c,
                 struct error *e) {
        char name[64];

        if (o->type == OPT_LIST)
                return add_to_list(o, value, c, e);
        if (o->type == OPT_STRING)
                note_repetition(p, o, value, c);
        if (o->type == OPT_STRING || o->type == OPT_LEVEL) {
                *(const char **)o->target = value;
                return 0;
        }
        if (value && strcmp(value, "true") != 0 && strcmp(value, "false") != 0) {
                snprintf(name, sizeof name, "--%s", o->name);
                return error_at(e, name, 0, 0, "invalid value \"%s\": expected true or false", value);
        }
        *(bool *)o->target = !value || !strcmp(value, "true");
        return 0;
}

static const struct opt *find_short(const struct parser *p, int letter) {
        for (const struct opt *o = p->all; o->name; o++)
                if (o->short_name && o->short_name == letter)
                        return o;
        return NULL;
}

/* Detects an abbreviated name. getopt_long accepts any unique prefix, but a script that relies on one
 * would break when a new option is added. `word` is the argument as written. */
static bool is_abbreviated(const struct opt *o, const char *word) {
        size_t len = strcspn(word + 2, "=");

        return strncmp(word, "--", 2) != 0 || strlen(o->name) != len || strncmp(word + 2, o->name, len) != 0;
}

bool opt_is_level(const char *word) {
        return word && *word && !word[strspn(word, "0123456789")];
}

/* Returns the option's value. getopt finds an optional value only in the same word, so the 5 of "-v 5" is
 * consumed here. */
static const char *value_of(const struct opt *o, const char *value, char **argv) {
        if (value || o->type != OPT_LEVEL)
                return value;
        return opt_is_level(argv[optind]) ? argv[optind++] : "1";
}

static int parse_option(const struct parser *p, int c, char **argv, struct common *common, struct error *e) {
        const char *word = argv[optind - 1];
        char letter[] = { '-', (char)optopt, 0 };
        const struct opt *o;

        if (c == ':') {
                const char *name = optopt < LONG_BASE ? letter : word;

                return error_at(e, name, 0, 0, "this option requires a value");
        }
        if (c == '?')
                return unknown_option(p, optopt > 0 && optopt < LONG_BASE ? letter : word, e);
        if (c < LONG_BASE) {
                const char *value = optarg && *optarg == '=' ? optarg + 1 : optarg; /* -v=5 */

                o = find_short(p, c);
                return store(p, o, value_of(o, value, argv), common, e);
        }
        o = &p->all[c - LONG_BASE];
        if (optarg && optarg == word)
                word = argv[optind - 2];
        if (is_abbreviated(o, word))
                return unknown_option(p, word, e);
        return store(p, o, value_of(o, optarg, argv), common, e);
}

static int parse_root(const char *root, struct common *c, struct error *e) {
        size_t len;

        if (!root)
                return 0;
        if (!realpath(root, c->root))
                return error_at(e, "--root", 0, 0, "failed to resolve %s: %s. Specify an existing directory",
                                root, strerror(errno));
        len = strlen(c->root);
        if (len == 1)
                c->root[0] = 0;
        return 0;
}

static int parse_common(const struct raw_common *raw, struct common *c, struct error *e) {
        uint64_t verbose = raw->verbose_flag;

        if (raw->output && strcmp(raw->output, "text") != 0 && strcmp(raw->output, "json") != 0)
                return error_at(e, "--output", 0, 0, "invalid output format \"%s\": expected text or json",
                                raw->output);
        c->json = raw->output && !strcmp(raw->output, "json");
        if (raw->verbose && !decimal_parse(raw->verbose, 0, VERBOSE_MAX, &verbose))
                return error_at(e, "-v", 0, 0, "invalid verbosity \"%s\": expected a number from 0 to %d",
                                raw->verbose, VERBOSE_MAX);
        c->verbose = (unsigned)verbose;
        return parse_root(raw->root, c, e);
}

int opt_parse(int argc, char **argv, const char *command, const struct opt *table, struct common *c,
              struct error *e) {
        CLEANUP(parser_done) struct parser p = { .command = command };
        struct raw_common raw = { 0 };
        int r, o;

        memset(c, 0, sizeof *c);
        if (parser_init(&p, table, &raw) < 0) {
                error_set(e, EXIT_FAILED, "out of memory");
                return -ENOMEM;
        }
        optind = 0; /* glibc: reset the state of an earlier call */
        opterr = 0;
        while ((o = getopt_long(argc, argv, p.shorts, p.longs, NULL)) != -1)
                if ((r = parse_option(&p, o, argv, c, e)) < 0)
                        return r;
        c->args = argv + optind;
        c->n_args = argc - optind;
        return raw.help ? 1 : parse_common(&raw, c, e);
}

int opt_refuse(const struct common *c, unsigned without, const char *name, struct error *e) {
        if (without & OPT_NO_JSON && c->json)
                return error_set(e, EXIT_INPUT, "%s does not support JSON output", name);
        if (without & OPT_NO_ROOT && is_offline_root(c->root))
                return error_set(e, EXIT_INPUT,
                                 "%s does not support --root: it operates on the running machine", name);
        return 0;
}
