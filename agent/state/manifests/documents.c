#include "agent/state/manifests/documents.h"
#include "agent/base/common/jread.h"
#include "templates/scalar.h"
#include <errno.h>

/* Aliases can expand a small text into a huge tree. The weight of a tree is about its size in memory. */
enum { DEPTH_MAX = 200, NODE_WEIGHT = 64, WEIGHT_MAX = 128 << 20 };

struct reader {
        yaml_parser_t parser;
        yaml_event_t event; /* the current one */
        const char *file;
        json_t *anchors; /* {NAME: [VALUE, WEIGHT]} */
        size_t weight;
        struct error *e;
};

static void reader_done(struct reader *r) {
        yaml_event_delete(&r->event);
        yaml_parser_delete(&r->parser);
        json_decref(r->anchors);
}

static int refuse(const struct reader *r, const char *why) {
        const yaml_mark_t *at = &r->event.start_mark;

        return error_at(r->e, r->file, (unsigned)at->line + 1, (unsigned)at->column + 1, "%s", why);
}

static int advance(struct reader *r) {
        const yaml_parser_t *p = &r->parser;

        yaml_event_delete(&r->event);
        if (yaml_parser_parse(&r->parser, &r->event))
                return 0;
        if (p->error == YAML_MEMORY_ERROR)
                return error_memory(r->e);
        if (p->error == YAML_READER_ERROR)
                return error_at(r->e, r->file, 0, 0, "%s at byte %zu. Save the file as UTF-8 text",
                                p->problem, p->problem_offset);
        return error_at(r->e, r->file, (unsigned)p->problem_mark.line + 1,
                        (unsigned)p->problem_mark.column + 1,
                        "invalid YAML: %s. Check the indentation and the quotes", p->problem);
}

static int weigh(struct reader *r, size_t weight) {
        r->weight += weight;
        return r->weight <= WEIGHT_MAX
                       ? 0
                       : refuse(r, "the file has too many values, or its aliases expand to too many");
}

static int read_scalar(struct reader *r, json_t **ret) {
        const char *tag = (const char *)r->event.data.scalar.tag;
        const yaml_node_t node = { .type = YAML_SCALAR_NODE,
                                   .tag = (yaml_char_t *)YAML_DEFAULT_SCALAR_TAG,
                                   .data.scalar = { r->event.data.scalar.value, r->event.data.scalar.length,
                                                    r->event.data.scalar.style } };
        struct tmpl_scalar s;

        tmpl_scalar_resolve(&node, &s);
        if (tag && strcmp(tag, YAML_STR_TAG) != 0)
                return refuse(r, "YAML tags other than !!str are not supported. Use a plain value");
        if (strlen(s.text) != s.size)
                return refuse(r, "NUL characters are not supported. Use base64, as in binaryData");
        if (tag || s.type == YTYPE_STRING)
                *ret = json_string(s.text);
        else if (s.type == YTYPE_NULL)
                *ret = json_null();
        else if (s.type == YTYPE_BOOL)
                *ret = json_boolean(s.boolean);
        else
                *ret = s.type == YTYPE_INT ? json_integer(s.integer) : json_real(s.number);
        return *ret ? weigh(r, s.size) : refuse(r, "JSON cannot represent this value. Quote it");
}

static int read_node(struct reader *r, unsigned depth, json_t **ret);

static int read_list(struct reader *r, unsigned depth, json_t *list) {
        int k;

        while ((k = advance(r)) == 0 && r->event.type != YAML_SEQUENCE_END_EVENT) {
                CLEANUP(jread_decref) json_t *item = NULL;

                if ((k = read_node(r, depth + 1, &item)) < 0)
                        return k;
                if (json_array_append(list, item) < 0)
                        return error_memory(r->e);
        }
        return k;
}

static int merge(struct reader *r, json_t *map, json_t *from) {
        size_t n = json_is_array(from) ? json_array_size(from) : 1;

        for (size_t i = 0; i < n; i++)
                if (json_object_update_missing(map, json_is_array(from) ? json_array_get(from, i) : from) < 0)
                        return refuse(r, "the value of the merge key << must be a map, or a list of maps");
        return 0;
}

/* A key keeps its spelling, so `8080` and `y` become those strings. */
static int read_map(struct reader *r, unsigned depth, json_t *map) {
        int k;

        while ((k = advance(r)) == 0 && r->event.type != YAML_MAPPING_END_EVENT) {
                CLEANUP(jread_decref) json_t *value = NULL;
                CLEANUP(freep) char *key = NULL;
                bool merges;

                if (r->event.type != YAML_SCALAR_EVENT)
                        return refuse(r, "a key must be a string. If this is a Helm template, use the output "
                                         "of `helm template`");
                if (!(key = strdup((const char *)r->event.data.scalar.value)))
                        return error_memory(r->e);
                merges = !strcmp(key, "<<") && r->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
                if ((k = weigh(r, strlen(key))) < 0 || (k = advance(r)) < 0 ||
                    (k = read_node(r, depth + 1, &value)) < 0 || (merges && (k = merge(r, map, value)) < 0))
                        return k;
                if (!merges && json_object_set(map, key, value) < 0)
                        return refuse(r, "the key is not valid UTF-8");
        }
        return k;
}

static int read_alias(struct reader *r, json_t **ret) {
        const json_t *entry = json_object_get(r->anchors, (const char *)r->event.data.alias.anchor);
        int k;

        if (!entry)
                return refuse(r, "this alias has no anchor before it. If the value begins with *, quote it");
        if ((k = weigh(r, (size_t)json_integer_value(json_array_get(entry, 1)))) < 0)
                return k;
        return (*ret = json_deep_copy(json_array_get(entry, 0))) ? 0 : error_memory(r->e);
}

static const char *anchor_of(const yaml_event_t *event) {
        if (event->type == YAML_SCALAR_EVENT)
                return (const char *)event->data.scalar.anchor;
        return (const char *)(event->type == YAML_MAPPING_START_EVENT ? event->data.mapping_start.anchor
                                                                      : event->data.sequence_start.anchor);
}

/* Reads the node that begins with the current event. The caller frees *ret in every case. */
static int read_node(struct reader *r, unsigned depth, json_t **ret) {
        const yaml_event_type_t type = r->event.type;
        CLEANUP(freep) char *anchor = NULL;
        const size_t before = r->weight;
        int k = depth > DEPTH_MAX ? refuse(r, "the document is nested too deeply") : weigh(r, NODE_WEIGHT);

        if (k < 0 || type == YAML_ALIAS_EVENT)
                return k < 0 ? k : read_alias(r, ret);
        if (anchor_of(&r->event) && !(anchor = strdup(anchor_of(&r->event))))
                return error_memory(r->e);
        if (type == YAML_SCALAR_EVENT)
                k = read_scalar(r, ret);
        else if (type == YAML_MAPPING_START_EVENT)
                k = read_map(r, depth, *ret = json_object());
        else
                k = read_list(r, depth, *ret = json_array());
        if (k == 0 && anchor &&
            json_object_set_new(r->anchors, anchor,
                                json_pack("[O, I]", *ret, (json_int_t)(r->weight - before))) < 0)
                return error_memory(r->e);
        return k;
}

int documents_read(const char *text, size_t size, const char *file, document_fn fn, void *userdata,
                   struct error *e) {
        CLEANUP(reader_done) struct reader r = { .file = file, .anchors = json_object(), .e = e };
        int k;

        if (!yaml_parser_initialize(&r.parser))
                return error_memory(e);
        yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, size);
        while ((k = advance(&r)) == 0 && r.event.type != YAML_STREAM_END_EVENT) {
                CLEANUP(jread_decref) json_t *document = NULL;
                unsigned line;

                if (r.event.type != YAML_DOCUMENT_START_EVENT)
                        continue;
                json_object_clear(r.anchors);
                if ((k = advance(&r)) < 0)
                        return k;
                line = (unsigned)r.event.start_mark.line + 1;
                if ((k = read_node(&r, 1, &document)) < 0 ||
                    (!json_is_null(document) && (k = fn(userdata, document, line, e)) < 0))
                        return k;
        }
        return k;
}
