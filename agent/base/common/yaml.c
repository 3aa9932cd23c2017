#include "agent/base/common/yaml.h"
#include "agent/base/common/lookalike.h"
#include "templates/manifest.h"
#include "templates/yaml_read.h"
#include <errno.h>

static_assert(YAML_MAX_DEPTH == 32 && YAML_MAX_NODES == 65536 && YAML_MAX_SIZE == 1 << 20,
              "see the messages");

struct reader {
        struct yaml_source source;
        yaml_parser_t parser;
        const char *text, *name;
        size_t size, nodes;
        struct error *e;
};

static int fail_at(struct reader *r, yaml_mark_t mark, const char *message) {
        return error_at(r->e, r->name, (unsigned)mark.line + 1, (unsigned)mark.column + 1, "%s", message);
}

/* ---- syntax errors from libyaml ---- */

/* Returns the start of a line, counted from 0, or `end` if the text has fewer lines. */
static const char *line_at(const char *text, const char *end, size_t line) {
        while (line-- > 0 && text < end) {
                const char *newline = memchr(text, '\n', (size_t)(end - text));

                text = newline ? newline + 1 : end;
        }
        return text;
}

static bool is_tabbed(const char *line, const char *end) {
        while (line < end && *line == ' ')
                line++;
        return line < end && *line == '\t';
}

/* Writes a hint to append to the message, or "". libyaml's own messages only describe the grammar. */
static void format_hint(const struct reader *r, char *out, size_t size) {
        const yaml_parser_t *p = &r->parser;
        size_t last = p->problem_mark.line, first = p->context ? p->context_mark.line : last;
        const char *end = r->text + r->size, *at = line_at(r->text, end, last), *begin;
        char what[80];

        *out = '\0';
        if (p->error == YAML_READER_ERROR) {
                snprintf(out, size, ". The file is not valid UTF-8. Save it as UTF-8");
                return;
        }
        /* The parser may notice an error only on the next line. */
        begin = line_at(r->text, end, last > 0 && first + 1 > last ? last - 1 : first);
        if (lookalike_find(begin, (size_t)(line_at(at, end, 1) - begin), what, sizeof what))
                snprintf(out, size, " (%s; retype it)", what);
        else if (is_tabbed(at, end))
                snprintf(out, size, ". The line is indented with a tab. YAML requires spaces");
        else if (end - at >= 3 && !memcmp(at, "```", 3))
                snprintf(out, size, ". Remove the ``` lines that were copied from a web page or a chat");
}

/* Computes the line and column of an invalid UTF-8 byte, for which libyaml reports only an offset. */
static yaml_mark_t mark_of_offset(const struct reader *r, size_t offset) {
        yaml_mark_t m = { 0 };

        for (; m.index < offset; m.index++) {
                if (r->text[m.index] == '\n') {
                        m.line++;
                        m.column = 0;
                } else if ((r->text[m.index] & 0xc0) != 0x80)
                        m.column++;
        }
        return m;
}

static int parser_failed(struct reader *r) {
        const yaml_parser_t *p = &r->parser;
        char message[384], why[128];
        yaml_mark_t mark = p->problem_mark;

        if (p->error == YAML_MEMORY_ERROR)
                return -ENOMEM;
        if (p->error == YAML_READER_ERROR)
                mark = mark_of_offset(r, p->problem_offset);
        format_hint(r, why, sizeof why);
        snprintf(message, sizeof message, "%s%s%s%s", p->problem, p->context ? " " : "",
                 p->context ? p->context : "", why);
        return fail_at(r, mark, message);
}

/* ---- restrictions for configurations ---- */

/* Rejects anchors, aliases and tags. The events of scalars, lists and maps begin with the same two
 * members, and an alias event begins with the first of them. */
static int check_anchor_and_tag(struct reader *r, const yaml_event_t *ev) {
        const char *tag = ev->type == YAML_ALIAS_EVENT ? NULL : (const char *)ev->data.scalar.tag;
        bool text = ev->type == YAML_SCALAR_EVENT && tag && (!strcmp(tag, YAML_STR_TAG) || !strcmp(tag, "!"));

        if (ev->data.scalar.anchor)
                return fail_at(r, ev->start_mark,
                               "YAML anchors and aliases are not supported. Write out the value");
        return !tag || text ? 0 : fail_at(r, ev->start_mark, "YAML tags are not supported. Remove the tag");
}

static int next_event(struct reader *r, yaml_event_t *ev) {
        return yaml_parser_parse(&r->parser, ev) ? 0 : parser_failed(r);
}

static int next(struct yaml_source *source, unsigned depth, yaml_event_t *ev) {
        struct reader *r = (struct reader *)source;
        int k = next_event(r, ev);

        if (k < 0 || ev->type == YAML_SEQUENCE_END_EVENT || ev->type == YAML_MAPPING_END_EVENT)
                return k;
        if (depth > YAML_MAX_DEPTH)
                return fail_at(r, ev->start_mark,
                               "the configuration is nested too deeply: the limit is 32 levels. Check the "
                               "brackets and the indentation");
        if ((k = check_anchor_and_tag(r, ev)) < 0)
                return k;
        if (++r->nodes > YAML_MAX_NODES)
                return fail_at(r, ev->start_mark,
                               "the configuration has too many values: the limit is 65536 keys and values. "
                               "Remove what is not needed");
        if (ev->type == YAML_SCALAR_EVENT && memchr(ev->data.scalar.value, '\0', ev->data.scalar.length))
                return fail_at(r, ev->start_mark, "a value must not contain a NUL character");
        return 0;
}

static int check_key(struct yaml_source *source, const struct ynode *key, const struct ynode *first) {
        struct reader *r = (struct reader *)source;

        if (key->kind != YNODE_SCALAR || key->type == YTYPE_NULL)
                return error_at(r->e, r->name, key->line, key->column, "a key must be a string, not %s",
                                ynode_describe(key));
        if (first)
                return error_at(r->e, r->name, key->line, key->column,
                                "duplicate key \"%s\": it is already defined on line %u", key->value,
                                first->line);
        return 0;
}

static int read_stream(struct reader *r, struct ydocs *d) {
        for (;;) {
                CLEANUP(yaml_event_delete) yaml_event_t ev = { 0 };
                struct ynode *root = NULL;
                int k = next_event(r, &ev);

                if (k < 0 || ev.type == YAML_STREAM_END_EVENT)
                        return k;
                if (ev.type == YAML_DOCUMENT_START_EVENT &&
                    ((k = ynode_read(&r->source, &root)) < 0 || (k = ydocs_add(d, root)) < 0))
                        return k;
        }
}

int ydocs_parse(const char *text, size_t size, const char *name, struct ydocs *ret, struct error *e) {
        struct reader r = { .source = { next, check_key }, .text = text, .size = size, .name = name, .e = e };
        int k = -ENOMEM;

        *ret = (struct ydocs){ 0 };
        if (size > YAML_MAX_SIZE)
                return error_at(e, name, 0, 0,
                                "the configuration is too large (%zu bytes): the limit is 1 MiB. Remove what "
                                "is not needed",
                                size);
        if (yaml_parser_initialize(&r.parser)) {
                yaml_parser_set_encoding(&r.parser, YAML_UTF8_ENCODING);
                yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, size);
                k = read_stream(&r, ret);
                yaml_parser_delete(&r.parser);
        }
        if (k < 0)
                ydocs_done(ret);
        return k == -ENOMEM ? error_memory(e) : k;
}

/* Returns the first value beyond the number in *left, or NULL. */
static const struct ynode *find_excess(const struct ynode *n, size_t *left) {
        const struct ynode *excess = NULL;

        if (*left == 0)
                return n;
        --*left;
        for (size_t i = 0; !excess && i < n->n; i++)
                excess = find_excess(n->items[i], left);
        return excess;
}

int ydocs_check_size(const struct ydocs *docs, const char *name, struct error *e) {
        for (size_t i = 0; i < docs->n; i++) {
                const struct ynode *excess = find_excess(docs->items[i], &(size_t){ TMPL_MAX_NODES });

                if (excess)
                        return error_at(e, name, excess->line, excess->column,
                                        "the document has %zu values, but the limit is %d. Shorten its "
                                        "longest lists and maps",
                                        ynode_count(docs->items[i]), TMPL_MAX_NODES);
        }
        return 0;
}
