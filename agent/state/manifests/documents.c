#include "agent/state/manifests/documents.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/state/manifests/value.h"
#include <errno.h>
#include <yaml.h>

enum { DEPTH_MAX = YAML_COST_DEPTH_MAX, WARNINGS_MAX = 100 };

/* A value takes up to 150 bytes in memory. 64 MiB of CustomResourceDefinitions have about two million, and
 * etcd cannot store an object with that many entries in one place. */
static const struct yaml_limits limits = {
        .total = { .values = 4'000'000, .bytes = DOCUMENTS_BYTES, .anchors = 100'000 },
        .entries = 250'000,
        .depth = DEPTH_MAX,
};

#define TOO_DEEP "the document is nested too deeply"
#define BLANKS   " \t\r\n"

void documents_warn(struct documents_input *in, const char *file, unsigned line, const char *fmt, ...) {
        char text[1024];
        const int n = line ? snprintf(text, sizeof text, "%.400s:%u: ", file, line)
                           : snprintf(text, sizeof text, "%.400s: ", file);
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text + n, sizeof text - (size_t)n, fmt, ap);
        va_end(ap);
        if (in->warnings.n < WARNINGS_MAX)
                (void)str_list_add(&in->warnings, text);
}

struct reader {
        yaml_parser_t parser;
        yaml_event_t event; /* the current one */
        const char *file;
        json_t *anchors; /* {NAME: VALUE} */
        char *text;      /* a copy that ends with a line break and a NUL */
        size_t size;
        json_error_t json; /* if its line is set: why a text that looks like JSON is not */
        struct documents_input *input;
        document_fn fn;
        void *userdata;
        struct error *e;
};

static void reader_done(struct reader *r) {
        yaml_event_delete(&r->event);
        yaml_parser_delete(&r->parser);
        json_decref(r->anchors);
        secret_free_bytes(r->text, r->size);
}

static int refuse(const struct reader *r, const char *why) {
        const yaml_mark_t *at = &r->event.start_mark;

        return error_at(r->e, r->file, (unsigned)at->line + 1, (unsigned)at->column + 1, "%s", why);
}

/* Jansson's message ends with a quotation of the input. */
static int refuse_json(const struct reader *r) {
        const char *text = r->json.text, *near = strstr(text, " near ");

        return error_at(r->e, r->file, (unsigned)r->json.line, (unsigned)r->json.column,
                        "invalid JSON: %.*s. Check the commas, quotes and escapes",
                        near ? (int)(near - text) : (int)strlen(text), text);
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
        if (r->json.line > 0)
                return refuse_json(r);
        return error_at(r->e, r->file, (unsigned)p->problem_mark.line + 1,
                        (unsigned)p->problem_mark.column + 1,
                        "invalid YAML: %s. Check the indentation and the quotes", p->problem);
}

static int refuse_cost(const struct reader *r, int error, const struct yaml_excess *x) {
        return error == -E2BIG ? error_at(r->e, r->file, x->line, x->column, "%s", x->why)
                               : error_memory(r->e);
}

static int deliver(struct reader *r, json_t *document, unsigned line) {
        const int k = value_normalize(document, DEPTH_MAX);

        if (k < 0)
                return k == -ELOOP ? error_at(r->e, r->file, line, 0, TOO_DEEP) : error_memory(r->e);
        return json_is_null(document) ? 0 : r->fn(r->userdata, document, line, r->e);
}

/* ---- YAML ---- */

static unsigned line_of(const struct reader *r) {
        return (unsigned)r->event.start_mark.line + 1;
}

static int read_scalar(struct reader *r, json_t **ret) {
        const char *text = (const char *)r->event.data.scalar.value;
        const bool plain = !r->event.data.scalar.tag && r->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;

        if (strlen(text) != r->event.data.scalar.length)
                return refuse(r, "NUL characters are not supported. Use base64, as in binaryData");
        *ret = plain ? value_of_plain(text) : json_string(text);
        return *ret ? 0 : error_memory(r->e);
}

static int read_node(struct reader *r, json_t **ret);

/* A key may have any tag, such as the !!merge that yq writes. */
static int read_value(struct reader *r, json_t **ret) {
        const char *tag = r->event.type == YAML_SCALAR_EVENT ? (const char *)r->event.data.scalar.tag : NULL;

        if (tag && strcmp(tag, YAML_STR_TAG) != 0)
                return refuse(r, "YAML tags other than !!str are not supported. Use a plain value");
        return read_node(r, ret);
}

static int read_list(struct reader *r, json_t *list) {
        for (;;) {
                CLEANUP(jread_decref) json_t *item = NULL;
                int k = advance(r);

                if (k < 0 || r->event.type == YAML_SEQUENCE_END_EVENT)
                        return k;
                if ((k = read_value(r, &item)) < 0)
                        return k;
                if (json_array_append(list, item) < 0)
                        return error_memory(r->e);
        }
}

/* Unlike the YAML specification, kubectl lets merged keys replace those that come before the merge key. */
static int merge(struct reader *r, json_t *map, json_t *from) {
        CLEANUP(jread_decref) json_t *all = json_object();
        size_t n = json_is_array(from) ? json_array_size(from) : 1;
        const char *key;
        json_t *value;

        for (size_t i = 0; i < n; i++)
                if (json_object_update_missing(all, json_is_array(from) ? json_array_get(from, i) : from) < 0)
                        return refuse(r, "the value of the merge key << must be a map, or a list of maps");
        json_object_foreach(all, key, value) {
                if (json_object_get(map, key) && !json_equal(json_object_get(map, key), value))
                        documents_warn(r->input, r->file, line_of(r),
                                       "the merge key << replaces the earlier value of %.100s, as with "
                                       "kubectl. Put << first to keep that value",
                                       key);
        }
        return json_object_update(map, all) < 0 ? error_memory(r->e) : 0;
}

static int read_key(struct reader *r, char **ret) {
        const char *written =
                r->event.type == YAML_SCALAR_EVENT ? (const char *)r->event.data.scalar.value : NULL;
        CLEANUP(jread_decref) json_t *value = NULL;
        char buffer[VALUE_KEY];
        const char *key;
        int k = written || r->event.type == YAML_ALIAS_EVENT ? read_node(r, &value) : 0;

        if (k < 0)
                return k;
        key = json_is_null(value) ? written : value_as_key(value, buffer);
        if (!key)
                return refuse(r, "a key must be a string. If this is a Helm template, use the output of "
                                 "`helm template`");
        if (written && strcmp(key, written) != 0)
                documents_warn(
                        r->input, r->file, line_of(r),
                        "the key %.100s becomes \"%s\", as with kubectl. Quote it to keep its spelling",
                        written, key);
        *ret = strdup(key);
        return *ret ? 0 : error_memory(r->e);
}

static bool is_merge_key(const yaml_event_t *event) {
        return event->type == YAML_SCALAR_EVENT && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
               !strcmp((const char *)event->data.scalar.value, "<<");
}

static int read_entry(struct reader *r, json_t *map) {
        CLEANUP(jread_decref) json_t *value = NULL;
        const bool merges = is_merge_key(&r->event);
        CLEANUP(freep) char *key = NULL;
        int k;

        if ((k = read_key(r, &key)) < 0 || (k = advance(r)) < 0 || (k = read_value(r, &value)) < 0)
                return k;
        if (merges)
                return merge(r, map, value);
        return json_object_set(map, key, value) < 0 ? error_memory(r->e) : 0;
}

static int read_map(struct reader *r, json_t *map) {
        for (;;) {
                int k = advance(r);

                if (k < 0 || r->event.type == YAML_MAPPING_END_EVENT)
                        return k;
                if ((k = read_entry(r, map)) < 0)
                        return k;
        }
}

static int read_alias(struct reader *r, json_t **ret) {
        const json_t *value = json_object_get(r->anchors, (const char *)r->event.data.alias.anchor);

        if (!value)
                return refuse(r, "this alias has no anchor before it. If the value begins with *, quote it");
        *ret = json_deep_copy(value);
        return *ret ? 0 : error_memory(r->e);
}

static const char *anchor_of(const yaml_event_t *event) {
        if (event->type == YAML_SCALAR_EVENT)
                return (const char *)event->data.scalar.anchor;
        return (const char *)(event->type == YAML_MAPPING_START_EVENT ? event->data.mapping_start.anchor
                                                                      : event->data.sequence_start.anchor);
}

static int read_content(struct reader *r, json_t **ret) {
        if (r->event.type == YAML_SCALAR_EVENT)
                return read_scalar(r, ret);
        if (r->event.type == YAML_MAPPING_START_EVENT) {
                *ret = json_object();
                return read_map(r, *ret);
        }
        *ret = json_array();
        return read_list(r, *ret);
}

/* Reads the node that begins with the current event. yaml_cost_add() has limited the depth of this
 * recursion. The caller frees *ret in every case. */
static int read_node(struct reader *r, json_t **ret) {
        CLEANUP(freep) char *anchor = NULL;
        int k;

        if (r->event.type == YAML_ALIAS_EVENT)
                return read_alias(r, ret);
        if (!anchor_of(&r->event))
                return read_content(r, ret);

        /* Reading a map or a list frees the event that has the anchor's name. */
        if (!(anchor = strdup(anchor_of(&r->event))))
                return error_memory(r->e);
        if ((k = read_content(r, ret)) < 0)
                return k;
        return json_object_set(r->anchors, anchor, *ret) < 0 ? error_memory(r->e) : 0;
}

static int read_yaml(struct reader *r) {
        struct yaml_excess excess;
        int k = yaml_cost_add(r->text, r->size, &limits, &r->input->cost, &excess);

        if (k < 0)
                return refuse_cost(r, k, &excess);
        if (!yaml_parser_initialize(&r->parser))
                return error_memory(r->e);
        yaml_parser_set_input_string(&r->parser, (const unsigned char *)r->text, r->size);
        while ((k = advance(r)) == 0) {
                CLEANUP(jread_decref) json_t *document = NULL;
                unsigned line;

                if (r->event.type == YAML_STREAM_END_EVENT)
                        return 0;
                if (r->event.type != YAML_DOCUMENT_START_EVENT)
                        continue;
                json_object_clear(r->anchors);
                if ((k = advance(r)) < 0)
                        return k;
                line = line_of(r);
                if ((k = read_value(r, &document)) < 0 || (k = deliver(r, document, line)) < 0)
                        return k;
                r->json.line = 0;
        }
        return k;
}

/* ---- JSON ---- */

static bool looks_like_json(const char *text) {
        text += strspn(text, BLANKS);
        return *text == '{' && text[1 + strspn(text + 1, BLANKS)] == '"';
}

/* Overwrites `n` bytes with spaces, except for the line breaks, whose number it returns. */
static unsigned erase(char **at, size_t n) {
        unsigned lines = 0;

        for (; n > 0; n--, (*at)++)
                if (**at == '\n')
                        lines++;
                else
                        **at = ' ';
        return lines;
}

/* Reads the JSON objects at the start of the text, and leaves an empty YAML document in their place. JSON is
 * not a subset of YAML 1.1: it has surrogate pairs, longer keys, and several objects without a separator. */
static int read_json(struct reader *r) {
        char *at = r->text + (strncmp(r->text, "\xef\xbb\xbf", 3) ? 0 : 3);
        struct yaml_cost cost = r->input->cost;
        struct yaml_excess excess;
        int k = looks_like_json(at) ? yaml_cost_add_json(at, &limits, &cost, &excess) : 0;
        char *first = NULL;
        unsigned line = 1;

        if (k < 0)
                return refuse_cost(r, k, &excess);
        while (k >= 0 && looks_like_json(at)) {
                CLEANUP(jread_decref) json_t *document = NULL;

                line += erase(&at, strspn(at, BLANKS));
                if (!(document = json_loads(at, JSON_DISABLE_EOF_CHECK, &r->json))) {
                        r->json.line += (int)line - 1;
                        return first ? refuse_json(r) : 0; /* it may be YAML in flow style */
                }
                if (!first)
                        first = at;
                k = deliver(r, document, line);
                line += erase(&at, (size_t)r->json.position);
        }
        if (first) {
                *first = '~';
                r->input->cost = cost;
        }
        return k;
}

/* kubectl ends the last line, which changes a block scalar there. A byte order mark selects UTF-16. */
static int copy_text(struct reader *r, const char *text, size_t size) {
        const bool little = size >= 2 && !memcmp(text, "\xff\xfe", 2),
                   big = size >= 2 && !memcmp(text, "\xfe\xff", 2);
        const char *line_break = big ? "\0\n" : "\n";
        const size_t n = little || big ? 2 : 1;

        if (!(r->text = calloc(size + n + 1, 1)))
                return error_memory(r->e);
        memcpy(r->text, text, size);
        r->size = size;
        if (size >= n && memcmp(text + size - n, line_break, n) != 0) {
                memcpy(r->text + size, line_break, n);
                r->size += n;
        }
        return 0;
}

int documents_read(struct documents_input *in, const char *text, size_t size, const char *file,
                   document_fn fn, void *userdata, struct error *e) {
        CLEANUP(reader_done)
        struct reader r = {
                .file = file, .anchors = json_object(), .input = in, .fn = fn, .userdata = userdata, .e = e
        };
        int k;

        in->bytes += size;
        if ((k = copy_text(&r, text, size)) < 0 || (k = read_json(&r)) < 0)
                return k;
        return read_yaml(&r);
}
