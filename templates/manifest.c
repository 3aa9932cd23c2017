#include "templates/manifest.h"
#include "pki/yaml_cost.h"
#include "templates/check.h"
#include "templates/scalar.h"
#include "templates/yaml_read.h"
#include <errno.h>

/* Aliases can expand a small text into an infinite tree. */
enum { MAX_SIZE = 1 << 20, MAX_DEPTH = 64 };

/* Converts the nodes of a loaded document back into events, because aliases can be resolved only after
 * loading. */
struct reader {
        struct yaml_source source;
        yaml_document_t *doc;
        const char *name;
        unsigned nodes;
        struct open { /* the map or list at each depth, and how much of it has been read */
                const yaml_node_t *node;
                size_t i;
        } open[MAX_DEPTH + 1];
        struct tmpl_error *e;
};

static int refuse(struct reader *r, int error, size_t line, const char *what) {
        return tmpl_error_set(r->e, error, "%s:%zu: %s", r->name, line, what);
}

/* Returns the next node of the open map or list, or NULL at its end. */
static const yaml_node_t *next_node(struct reader *r, struct open *above) {
        const yaml_node_t *n = above->node;
        const yaml_node_item_t *item;
        const yaml_node_pair_t *pair;

        if (!n)
                return yaml_document_get_root_node(r->doc);
        if (n->type == YAML_SEQUENCE_NODE) {
                item = n->data.sequence.items.start + above->i++;
                return item < n->data.sequence.items.top ? yaml_document_get_node(r->doc, *item) : NULL;
        }
        pair = n->data.mapping.pairs.start + above->i / 2;
        if (pair == n->data.mapping.pairs.top)
                return NULL;
        return yaml_document_get_node(r->doc, above->i++ % 2 ? pair->value : pair->key);
}

static int check(struct reader *r, const yaml_node_t *n, bool key, unsigned depth) {
        bool scalar = n->type == YAML_SCALAR_NODE;
        size_t line = n->start_mark.line + 1;

        if (key && !scalar)
                return refuse(r, -EINVAL, line, "a key must be a scalar");
        if (!key && depth > MAX_DEPTH)
                return refuse(r, -E2BIG, line, "the aliases are nested too deeply. Write out the value");
        if (!key && ++r->nodes > TMPL_MAX_NODES)
                return tmpl_error_set(
                        r->e, -E2BIG,
                        "%s:%zu: the input is too large: the limit is %d values. Remove what is not needed",
                        r->name, line, TMPL_MAX_NODES);
        if (scalar && memchr(n->data.scalar.value, '\0', n->data.scalar.length))
                return refuse(r, -EINVAL, line, "NUL bytes are not allowed");
        if (scalar && !key && strcmp((const char *)n->tag, YAML_DEFAULT_SCALAR_TAG) != 0)
                return refuse(r, -EINVAL, line, "YAML tags are not supported. Use a plain value");
        return 0;
}

/* Creates a scalar event. Values are normalized so that they can be compared as text; keys stay as
 * written. */
static int make_scalar(const yaml_node_t *n, bool key, yaml_event_t *ret) {
        struct tmpl_scalar s = { .type = YTYPE_STRING, .text = (const char *)n->data.scalar.value };
        char number[32];

        if (!key)
                tmpl_scalar_resolve(n, &s);
        snprintf(number, sizeof number, "%lld", s.integer);
        if (s.type == YTYPE_NULL)
                s.text = "null";
        else if (s.type == YTYPE_BOOL)
                s.text = s.boolean ? "true" : "false";
        else if (s.type == YTYPE_INT)
                s.text = number;
        return yaml_scalar_event_initialize(ret, NULL, NULL, (yaml_char_t *)s.text, (int)strlen(s.text), 1, 1,
                                            s.type == YTYPE_STRING ? YAML_DOUBLE_QUOTED_SCALAR_STYLE
                                                                   : YAML_PLAIN_SCALAR_STYLE)
                       ? 0
                       : -ENOMEM;
}

static int next(struct yaml_source *source, unsigned depth, yaml_event_t *ret) {
        struct reader *r = (struct reader *)source;
        struct open *above = &r->open[depth - 1];
        const yaml_node_t *n = next_node(r, above);
        bool key = above->node && above->node->type == YAML_MAPPING_NODE && above->i % 2;
        int k;

        ret->type = YAML_SEQUENCE_END_EVENT;
        if (!n)
                return 0;
        if ((k = check(r, n, key, depth)) < 0)
                return k;
        if (n->type == YAML_SCALAR_NODE) {
                k = make_scalar(n, key, ret);
        } else {
                ret->type =
                        n->type == YAML_MAPPING_NODE ? YAML_MAPPING_START_EVENT : YAML_SEQUENCE_START_EVENT;
                r->open[depth] = (struct open){ n, 0 };
        }
        ret->start_mark = n->start_mark;
        return k;
}

static int check_key(struct yaml_source *source, const struct ynode *key, const struct ynode *first) {
        struct reader *r = (struct reader *)source;

        if (!strcmp(key->value, "<<"))
                return refuse(r, -EINVAL, key->line,
                              "merge keys (<<) are not supported. List the keys explicitly");
        if (first)
                return tmpl_error_set(r->e, -EINVAL, "%s:%u: duplicate key \"%.100s\"", r->name, key->line,
                                      key->value);
        return 0;
}

/* Reads one document. Returns 1 if there was one, 0 at the end, or a negative errno. */
static int read_document(struct reader *r, yaml_parser_t *parser, struct ydocs *ret) {
        CLEANUP(ynode_freep) struct ynode *root = NULL;
        yaml_document_t doc;
        int k = 0;
        bool more;

        if (!yaml_parser_load(parser, &doc))
                return parser->error == YAML_MEMORY_ERROR
                               ? -ENOMEM
                               : refuse(r, -EINVAL, parser->problem_mark.line + 1,
                                        parser->problem ? parser->problem : "invalid YAML");
        r->doc = &doc;
        if (yaml_document_get_root_node(&doc))
                k = ynode_read(&r->source, &root);
        yaml_document_delete(&doc);
        r->doc = NULL;
        more = root;
        if (more && !ynode_is_null(root))
                k = ydocs_add(ret, TAKE_PTR(root));
        return k < 0 ? k : more;
}

int tmpl_docs_parse(const char *text, size_t size, const char *name, struct ydocs *ret,
                    struct tmpl_error *e) {
        struct reader r = { .source = { next, check_key }, .name = name, .e = e };
        struct yaml_excess excess;
        yaml_parser_t parser;
        int k;

        *ret = (struct ydocs){ 0 };
        if (size > MAX_SIZE)
                return tmpl_error_set(e, -E2BIG,
                                      "%s: the input is too large (%zu bytes): the limit is 1 MiB. Remove "
                                      "what is not needed",
                                      name, size);
        if ((k = yaml_cost_add(text, size, &yaml_limits_small, &(struct yaml_cost){ 0 }, &excess)) < 0)
                return k == -E2BIG ? refuse(&r, k, excess.line, excess.why) : k;
        if (!yaml_parser_initialize(&parser))
                return -ENOMEM;
        yaml_parser_set_input_string(&parser, (const unsigned char *)text, size);
        do
                k = read_document(&r, &parser, ret);
        while (k > 0);
        yaml_parser_delete(&parser);
        return k;
}

int tmpl_doc_parse(const char *text, size_t size, const char *name, struct ynode **ret,
                   struct tmpl_error *e) {
        CLEANUP(ydocs_done) struct ydocs docs;
        int r = tmpl_docs_parse(text, size, name, &docs, e);

        if (r < 0)
                return r;
        if (docs.n != 1)
                return tmpl_error_set(e, -EINVAL, "%s: expected one document, but found %zu", name, docs.n);
        *ret = TAKE_PTR(docs.items[0]);
        return 0;
}

const char *tmpl_describe(const struct ynode *n) {
        if (ynode_is_null(n))
                return "null";
        return n->kind == YNODE_SCALAR && n->type == YTYPE_BOOL ? "a boolean" : ynode_describe(n);
}
