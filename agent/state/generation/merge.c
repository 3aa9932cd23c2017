#include "agent/state/generation/merge.h"
#include "agent/base/config/image_tags.h"
#include <errno.h>

struct three { /* each is NULL if absent */
        const struct ynode *own, *from, *to;
};
struct run {
        const struct merge *m;
        bool of_node; /* the document is the InitConfiguration */
        bool failed;  /* out of memory */
};

static struct ynode *copy(struct run *r, const struct ynode *n) {
        struct ynode *c = n ? ynode_copy(n) : NULL;

        r->failed |= n && !c;
        return c;
}

static bool list_has(const struct ynode *list, const struct ynode *item) {
        for (size_t i = 0; list && i < list->n; i++)
                if (ynode_equal(list->items[i], item))
                        return true;
        return false;
}

static bool is_overridden(const struct three *x, const struct ynode *item) {
        for (size_t i = 0; x->to && i < x->to->n; i++)
                if (field_equal(ynode_get(x->to->items[i], "name"), ynode_get(item, "name")) &&
                    !list_has(x->from, x->to->items[i]))
                        return true;
        return false;
}

/* Merges the kubelet's arguments, which mix cluster-wide values and node-specific ones such as node-ip in
 * one list. */
static struct ynode *merge_arguments(struct run *r, const struct three *x) {
        struct ynode *list = ynode_new(YNODE_LIST);

        r->failed |= !list;
        for (size_t i = 0; list && x->to && i < x->to->n; i++)
                if (list_has(x->own, x->to->items[i]) || !list_has(x->from, x->to->items[i]))
                        r->failed |= ynode_append(list, NULL, copy(r, x->to->items[i])) < 0;
        for (size_t i = 0; list && x->own && i < x->own->n; i++) {
                const struct ynode *item = x->own->items[i];

                if (!list_has(x->from, item) && !is_overridden(x, item))
                        r->failed |= ynode_append(list, NULL, copy(r, item)) < 0;
        }
        if (list && list->n == 0)
                ynode_free(TAKE_PTR(list));
        return list;
}

static struct ynode *merge_value(struct run *r, const char *path, const struct three *x) {
        bool changes = !field_equal(x->from, x->to), common = !r->of_node && !field_fixed(path);

        if (field_equal(x->own, x->to) || (r->m->mode == MERGE_COMMON && !common) ||
            (r->m->mode == MERGE_ALLOWED && field_fixed(path)))
                return copy(r, x->own);
        if (changes && !strcmp(path, "nodeRegistration.kubeletExtraArgs"))
                return merge_arguments(r, x);
        if (!field_equal(x->own, x->from) && (changes || common) && r->m->deviates)
                r->m->deviates(r->m->userdata, path, changes);
        return copy(r, changes || (r->m->mode == MERGE_EVEN && common) ? x->to : x->own);
}

static struct ynode *merge_node(struct run *r, const char *path, const struct three *x);

/* Merges the keys of `of`, except those that `seen` has. */
static void merge_keys(struct run *r, const char *path, const struct three *x, const struct ynode *of,
                       const struct ynode *seen, struct ynode *into) {
        for (size_t i = 0; of && i < of->n; i++) {
                const char *key = of->keys[i]->value;
                const struct three below = { ynode_get(x->own, key), ynode_get(x->from, key),
                                             ynode_get(x->to, key) };
                char name[FIELD_PATH];
                struct ynode *value;

                if (ynode_get(seen, key))
                        continue;
                snprintf(name, sizeof name, "%.127s%s%.127s", path, *path ? "." : "", key);
                if (!*path && (!strcmp(key, "kind") || !strcmp(key, "apiVersion")))
                        value = copy(r, of->items[i]);
                else
                        value = merge_node(r, name, &below);
                r->failed |= value && ynode_put(into, key, value) < 0;
        }
}

static struct ynode *merge_groups(struct run *r, const char *path, const struct three *x) {
        struct ynode *list = ynode_new(YNODE_LIST);

        r->failed |= !list;
        for (size_t i = 0; list && i < x->own->n; i++) {
                const struct three group = { x->own->items[i], x->from->items[i], x->to->items[i] };

                r->failed |= ynode_append(list, NULL, merge_node(r, path, &group)) < 0;
        }
        return list;
}

static bool is_map(const struct ynode *n) {
        return !n || n->kind == YNODE_MAP;
}

static struct ynode *merge_node(struct run *r, const char *path, const struct three *x) {
        struct ynode *map;

        if (field_is_groups(path, x->own, x->from) && field_is_groups(path, x->own, x->to))
                return merge_groups(r, path, x);
        if (field_equal(x->own, x->to) || !is_map(x->own) || !is_map(x->from) || !is_map(x->to))
                return merge_value(r, path, x);
        if (!(map = ynode_new(YNODE_MAP))) {
                r->failed = true;
                return NULL;
        }
        merge_keys(r, path, x, x->own, NULL, map);
        merge_keys(r, path, x, x->to, x->own, map);
        /* Drop an empty map. A document is empty if only its apiVersion and kind remain. */
        if (map->n <= (*path ? 0 : 2) && !field_equal(map, x->to))
                ynode_free(TAKE_PTR(map));
        return map;
}

static void write_document(struct run *r, FILE *f, const struct ydocs docs[3], const char *kind) {
        const struct three x = { fields_document(&docs[0], kind), fields_document(&docs[1], kind),
                                 fields_document(&docs[2], kind) };
        CLEANUP(ynode_freep) struct ynode *merged = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;

        r->of_node = !strcmp(kind, "InitConfiguration");
        if (!*kind || !(merged = merge_node(r, "", &x)))
                return;
        if (ynode_render(merged, &text, &size) < 0)
                r->failed = true;
        else
                fprintf(f, "---\n%s", text);
}

int merge_texts(const struct merge *m, const char *own, const char *from, const char *to, char **ret) {
        const char *const texts[] = { own, from, to };
        const struct tmpl_tags tags = config_tags_recorded(to);
        char line[CONFIG_TAGS_LINE];
        struct ydocs docs[3] = { { 0 } };
        struct run r = { .m = m };
        char *text = NULL;
        FILE *f = NULL;
        size_t size;
        int k = 0;

        for (size_t i = 0; i < 3 && k == 0; i++)
                k = ydocs_parse(texts[i], strlen(texts[i]), "", &docs[i], NULL);
        if (k == 0 && !(f = open_memstream(&text, &size)))
                k = -ENOMEM;
        for (size_t d = 0; d < 3 && f; d += 2)
                for (size_t i = 0; i < docs[d].n; i++) {
                        const char *kind = field_text(ynode_get(docs[d].items[i], "kind"));

                        if (d == 0 || !fields_document(&docs[0], kind))
                                write_document(&r, f, docs, kind);
                }
        if (f)
                fputs(config_tags_line(&tags, line), f);
        if (f && (fclose(f) != 0 || r.failed))
                k = -ENOMEM;
        for (size_t i = 0; i < 3; i++)
                ydocs_done(&docs[i]);
        if (k == 0)
                *ret = TAKE_PTR(text);
        free(text);
        return k;
}
