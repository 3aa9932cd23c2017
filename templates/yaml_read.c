#include "templates/yaml_read.h"
#include <errno.h>
#include <search.h>

static int read_next(struct yaml_source *s, unsigned depth, struct ynode **ret);

static int read_scalar(const yaml_event_t *ev, struct ynode *n) {
        n->value = strdup((const char *)ev->data.scalar.value);
        if (!n->value)
                return -ENOMEM;
        if (ev->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && !ev->data.scalar.tag)
                n->type = ynode_plain_type(n->value);
        return 0;
}

static int read_list(struct yaml_source *s, unsigned depth, struct ynode *list) {
        for (;;) {
                struct ynode *item = NULL;
                int r = read_next(s, depth + 1, &item);

                if (r < 0 || !item)
                        return r;
                if ((r = ynode_append(list, NULL, item)) < 0)
                        return r;
        }
}

/* ---- maps. Their keys are borrowed by a tsearch() tree, which finds a duplicate in logarithmic time ---- */

static int by_text(const void *a, const void *b) {
        return strcmp(((const struct ynode *)a)->value, ((const struct ynode *)b)->value);
}

static void keep(void *key) {
        (void)key;
}

static void index_done(void **index) {
        tdestroy(*index, keep);
}

static int check_key(struct yaml_source *s, void **index, const struct ynode *key) {
        const struct ynode *const *first = key->kind == YNODE_SCALAR ? tsearch(key, index, by_text) : &key;

        if (!first)
                return -ENOMEM;
        return s->check_key(s, key, *first == key ? NULL : *first);
}

static int read_map(struct yaml_source *s, unsigned depth, struct ynode *map) {
        CLEANUP(index_done) void *index = NULL;

        for (;;) {
                CLEANUP(ynode_freep) struct ynode *key = NULL;
                struct ynode *item = NULL;
                int r = read_next(s, depth + 1, &key);

                if (r < 0 || !key)
                        return r;
                if ((r = check_key(s, &index, key)) < 0 || (r = read_next(s, depth + 1, &item)) < 0 ||
                    (r = ynode_append(map, TAKE_PTR(key), item)) < 0)
                        return r;
        }
}

/* ---- nodes ---- */

static int read_node(struct yaml_source *s, const yaml_event_t *ev, unsigned depth, struct ynode **ret) {
        CLEANUP(ynode_freep)
        struct ynode *n = ynode_new(ev->type == YAML_MAPPING_START_EVENT    ? YNODE_MAP
                                    : ev->type == YAML_SEQUENCE_START_EVENT ? YNODE_LIST
                                                                            : YNODE_SCALAR);
        int r;

        if (!n)
                return -ENOMEM;
        n->line = (unsigned)ev->start_mark.line + 1;
        n->column = (unsigned)ev->start_mark.column + 1;
        r = n->kind == YNODE_MAP    ? read_map(s, depth, n)
            : n->kind == YNODE_LIST ? read_list(s, depth, n)
                                    : read_scalar(ev, n);
        if (r == 0)
                *ret = TAKE_PTR(n);
        return r;
}

/* Reads one event and the node that starts with it. *ret stays NULL at the end of a map or list. */
static int read_next(struct yaml_source *s, unsigned depth, struct ynode **ret) {
        CLEANUP(yaml_event_delete) yaml_event_t ev = { 0 };
        int r = s->next(s, depth, &ev);

        if (r < 0 || ev.type == YAML_SEQUENCE_END_EVENT || ev.type == YAML_MAPPING_END_EVENT)
                return r;
        return read_node(s, &ev, depth, ret);
}

int ynode_read(struct yaml_source *s, struct ynode **ret) {
        return read_next(s, 1, ret);
}
