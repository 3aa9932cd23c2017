#include "pki/yaml_cost.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <search.h>
#include <yaml.h>

const struct yaml_limits yaml_limits_small = {
        .total = { .values = 1 << 17, .bytes = 4 << 20, .anchors = 1000 },
        .entries = 1 << 17,
        .depth = 64,
};

struct anchor {
        char *name;
        size_t values, bytes;
};

struct collection {
        char *anchor;            /* may be NULL */
        struct yaml_cost before; /* the sum at its start */
        size_t nodes;            /* a map has two for each entry */
        bool is_map;
};

struct meter {
        const struct yaml_limits *limits;
        struct yaml_cost *sum;
        struct yaml_excess *excess;
        void *anchors; /* a tsearch() tree of struct anchor, for the current document */
        unsigned depth;
        struct collection open[YAML_COST_DEPTH_MAX + 1]; /* [0] stands for the stream */
};

static void anchor_free(void *anchor) {
        free(((struct anchor *)anchor)->name);
        free(anchor);
}

static void forget_anchors(struct meter *m) {
        tdestroy(TAKE_PTR(m->anchors), anchor_free);
}

static void meter_done(struct meter *m) {
        forget_anchors(m);
        for (; m->depth > 0; m->depth--)
                free(m->open[m->depth].anchor);
}

/* ---- the limits ---- */

static int exceed(struct meter *m, const char *what, size_t limit, const char *unit, const char *remedy) {
        snprintf(m->excess->why, sizeof m->excess->why, "%s: the limit is %zu %s. %s", what, limit, unit,
                 remedy);
        return -E2BIG;
}

static int check_sum(struct meter *m, bool is_alias) {
        const struct yaml_cost *max = &m->limits->total;
        const char *what = is_alias ? "this alias expands to too much" : "the input is too large";
        const char *remedy = is_alias ? "Use fewer nested aliases" : "Remove what is not needed";

        if (m->sum->values > max->values)
                return exceed(m, what, max->values, "values", remedy);
        if (m->sum->bytes > max->bytes)
                return exceed(m, what, max->bytes >> 20, "MiB", remedy);
        if (m->sum->anchors > max->anchors)
                return exceed(m, "there are too many anchors", max->anchors, "anchors",
                              "Write out the values");
        return 0;
}

/* Counts a node of the innermost open collection. */
static int add_node(struct meter *m, size_t values, size_t bytes, bool is_alias) {
        struct collection *parent = &m->open[m->depth];
        const bool is_key = parent->is_map && parent->nodes % 2 == 0;

        parent->nodes++;
        if (m->depth == m->limits->depth)
                return exceed(m, "the document is nested too deeply", m->limits->depth, "levels",
                              "Check the brackets and the indentation");
        if (m->depth > 0 && parent->nodes > m->limits->entries * (parent->is_map ? 2 : 1))
                return exceed(m, parent->is_map ? "this map is too large" : "this list is too large",
                              m->limits->entries, "entries", "Remove entries, or split the object");
        m->sum->values += is_key && values == 1 ? 0 : values;
        m->sum->bytes += bytes;
        return check_sum(m, is_alias);
}

static int open_collection(struct meter *m, bool is_map, const char *anchor) {
        struct collection c = { .before = *m->sum, .is_map = is_map };
        const int r = add_node(m, 2, 0, false);

        if (r < 0)
                return r;
        if (anchor && !(c.anchor = strdup(anchor)))
                return -ENOMEM;
        m->open[++m->depth] = c;
        return 0;
}

/* ---- YAML ---- */

static int by_name(const void *a, const void *b) {
        return strcmp(((const struct anchor *)a)->name, ((const struct anchor *)b)->name);
}

static struct anchor *find_anchor(const struct meter *m, const char *name) {
        struct anchor **found = tfind(&(struct anchor){ .name = (char *)name }, &m->anchors, by_name);

        return found ? *found : NULL;
}

static int define_anchor(struct meter *m, const char *name, size_t values, size_t bytes) {
        struct anchor *a = find_anchor(m, name);

        if (!a) {
                if (!(a = calloc(1, sizeof *a)))
                        return -ENOMEM;
                a->name = strdup(name);
                if (!a->name || !tsearch(a, &m->anchors, by_name)) {
                        anchor_free(a);
                        return -ENOMEM;
                }
        }
        a->values = values;
        a->bytes = bytes;
        m->sum->anchors++;
        return check_sum(m, false);
}

static int on_scalar(struct meter *m, const char *anchor, size_t length) {
        const int r = add_node(m, 1, length, false);

        return r == 0 && anchor ? define_anchor(m, anchor, 1, length) : r;
}

/* The caller's parser rejects an alias without an anchor, and one within its own anchor. */
static int on_alias(struct meter *m, const char *name) {
        const struct anchor *a = find_anchor(m, name);

        return add_node(m, a ? a->values : 1, a ? a->bytes : 0, true);
}

static int close_collection(struct meter *m) {
        const struct collection *c = &m->open[m->depth--];
        CLEANUP(freep) char *anchor = c->anchor;

        if (!anchor)
                return 0;
        return define_anchor(m, anchor, m->sum->values - c->before.values, m->sum->bytes - c->before.bytes);
}

static int on_event(struct meter *m, const yaml_event_t *ev) {
        m->excess->line = (unsigned)ev->start_mark.line + 1;
        m->excess->column = (unsigned)ev->start_mark.column + 1;
        switch (ev->type) {
        case YAML_SCALAR_EVENT:
                return on_scalar(m, (const char *)ev->data.scalar.anchor, ev->data.scalar.length);
        case YAML_ALIAS_EVENT:
                return on_alias(m, (const char *)ev->data.alias.anchor);
        case YAML_SEQUENCE_START_EVENT:
                return open_collection(m, false, (const char *)ev->data.sequence_start.anchor);
        case YAML_MAPPING_START_EVENT:
                return open_collection(m, true, (const char *)ev->data.mapping_start.anchor);
        case YAML_SEQUENCE_END_EVENT:
        case YAML_MAPPING_END_EVENT:
                return close_collection(m);
        case YAML_DOCUMENT_END_EVENT:
                forget_anchors(m);
                return 0;
        default:
                return 0;
        }
}

int yaml_cost_add(const char *text, size_t size, const struct yaml_limits *limits, struct yaml_cost *sum,
                  struct yaml_excess *ret) {
        CLEANUP(meter_done) struct meter m = { .limits = limits, .sum = sum, .excess = ret };
        CLEANUP(yaml_parser_delete) yaml_parser_t parser = { 0 };
        int r = 0;

        if (!yaml_parser_initialize(&parser))
                return -ENOMEM;
        yaml_parser_set_input_string(&parser, (const unsigned char *)text, size);
        while (r == 0) {
                CLEANUP(yaml_event_delete) yaml_event_t ev = { 0 };

                if (!yaml_parser_parse(&parser, &ev))
                        return parser.error == YAML_MEMORY_ERROR ? -ENOMEM : 0;
                if (ev.type == YAML_STREAM_END_EVENT)
                        break;
                r = on_event(&m, &ev);
        }
        return r;
}

/* ---- JSON, which libyaml cannot always read ---- */

#define JSON_SEPARATORS " \t\r\n,:"

/* Returns the length of the string, number or word at `s`. */
static size_t json_scalar_length(const char *s) {
        size_t n = 1;

        if (*s != '"')
                return strcspn(s, JSON_SEPARATORS "{}[]\"");
        while (s[n] && s[n] != '"')
                n += s[n] == '\\' && s[n + 1] ? 2 : 1;
        return n + (s[n] == '"');
}

int yaml_cost_add_json(const char *text, const struct yaml_limits *limits, struct yaml_cost *sum,
                       struct yaml_excess *ret) {
        CLEANUP(meter_done) struct meter m = { .limits = limits, .sum = sum, .excess = ret };
        const char *line = text;
        int r = 0;

        ret->line = 1;
        for (size_t n; r == 0 && *text; text += n) {
                n = 1;
                ret->column = (unsigned)(text - line) + 1;
                if (*text == '\n') {
                        ret->line++;
                        line = text + 1;
                }
                if (strchr(JSON_SEPARATORS, *text))
                        continue;
                if (m.depth == 0 && *text != '{')
                        break;
                if (*text == '{' || *text == '[')
                        r = open_collection(&m, *text == '{', NULL);
                else if (*text == '}' || *text == ']')
                        r = close_collection(&m);
                else {
                        n = json_scalar_length(text);
                        r = add_node(&m, 1, n, false);
                }
        }
        return r;
}
