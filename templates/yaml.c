#include "templates/yaml.h"
#include "agent/base/util/file.h"
#include "templates/scalar.h"
#include <errno.h>

struct ynode *ynode_new(enum ynode_kind kind) {
        struct ynode *n = calloc(1, sizeof *n);

        if (n)
                n->kind = kind;
        return n;
}

static struct ynode *new_scalar(enum ynode_type type, const char *value) {
        struct ynode *n = ynode_new(YNODE_SCALAR);

        if (n && !(n->value = strdup(value))) {
                free(n);
                return NULL;
        }
        if (n)
                n->type = type;
        return n;
}

struct ynode *ynode_new_text(const char *value) {
        return new_scalar(YTYPE_STRING, value);
}

struct ynode *ynode_new_bool(bool value) {
        return new_scalar(YTYPE_BOOL, value ? "true" : "false");
}

void ynode_free(struct ynode *n) {
        if (!n)
                return;
        for (size_t i = 0; i < n->n; i++) {
                if (n->keys)
                        ynode_free(n->keys[i]);
                ynode_free(n->items[i]);
        }
        free(n->keys);
        free(n->items);
        secret_free(n->value); /* it may be a token */
        free(n);
}

void ydocs_done(struct ydocs *d) {
        for (size_t i = 0; i < d->n; i++)
                ynode_free(d->items[i]);
        free(d->items);
        *d = (struct ydocs){ 0 };
}

/* ---- changes ---- */

/* Makes room for n + 1 items. The array doubles at every power of two, so that long lists are not copied
 * for each item. Removing an item does not shrink it. */
static int grow(struct ynode ***items, size_t n) {
        struct ynode **grown = *items;

        if ((n & (n - 1)) != 0)
                return 0;
        grown = reallocarray(*items, n ? 2 * n : 1, sizeof *grown);
        if (!grown)
                return -ENOMEM;
        *items = grown;
        return 0;
}

int ydocs_add(struct ydocs *d, struct ynode *root) {
        if (grow(&d->items, d->n) < 0) {
                ynode_free(root);
                return -ENOMEM;
        }
        d->items[d->n++] = root;
        return 0;
}

int ynode_append(struct ynode *n, struct ynode *key, struct ynode *item) {
        bool map = n->kind == YNODE_MAP;

        if (!item || (map && !key) || grow(&n->items, n->n) < 0 || (map && grow(&n->keys, n->n) < 0)) {
                ynode_free(key);
                ynode_free(item);
                return -ENOMEM;
        }
        if (map)
                n->keys[n->n] = key;
        n->items[n->n++] = item;
        return 0;
}

int ynode_insert(struct ynode *list, size_t i, struct ynode *item) {
        int r = ynode_append(list, NULL, item);

        if (r < 0)
                return r;
        memmove(&list->items[i + 1], &list->items[i], (list->n - 1 - i) * sizeof *list->items);
        list->items[i] = item;
        return 0;
}

/* Returns the index of the key, or map->n if it is absent. */
static size_t find(const struct ynode *map, const char *key) {
        size_t i = 0;

        while (i < map->n && strcmp(map->keys[i]->value, key) != 0)
                i++;
        return i;
}

struct ynode *ynode_get(const struct ynode *map, const char *key) {
        size_t i;

        if (!map || map->kind != YNODE_MAP)
                return NULL;
        i = find(map, key);
        return i < map->n ? map->items[i] : NULL;
}

const char *ynode_text(const struct ynode *map, const char *key) {
        const struct ynode *n = ynode_get(map, key);

        return n && n->kind == YNODE_SCALAR && !ynode_is_null(n) ? n->value : "";
}

const struct ynode *ynode_item(const struct ynode *list, size_t i) {
        return list && list->kind == YNODE_LIST && i < list->n ? list->items[i] : NULL;
}

int ynode_put(struct ynode *map, const char *key, struct ynode *item) {
        size_t i = find(map, key);

        if (!item || i == map->n)
                return ynode_append(map, ynode_new_text(key), item);
        ynode_free(map->items[i]);
        map->items[i] = item;
        return 0;
}

struct ynode *ynode_cut(struct ynode *n, size_t i) {
        struct ynode *item = n->items[i];

        n->n--;
        memmove(&n->items[i], &n->items[i + 1], (n->n - i) * sizeof *n->items);
        if (n->keys) {
                ynode_free(n->keys[i]);
                memmove(&n->keys[i], &n->keys[i + 1], (n->n - i) * sizeof *n->keys);
        }
        return item;
}

struct ynode *ynode_take(struct ynode *map, const char *key) {
        size_t i = map->kind == YNODE_MAP ? find(map, key) : map->n;

        return i < map->n ? ynode_cut(map, i) : NULL;
}

struct ynode *ynode_map_below(struct ynode *map, const char *key) {
        struct ynode *below = ynode_get(map, key);

        if (below && below->kind == YNODE_MAP)
                return below;
        if (below && !ynode_is_null(below))
                return NULL;
        ynode_free(ynode_take(map, key));
        below = ynode_new(YNODE_MAP);
        return ynode_put(map, key, below) < 0 ? NULL : below;
}

/* ---- whole trees ---- */

struct ynode *ynode_copy(const struct ynode *n) {
        CLEANUP(ynode_freep) struct ynode *copy = ynode_new(n->kind);

        if (!copy || (n->value && !(copy->value = strdup(n->value))))
                return NULL;
        copy->type = n->type;
        copy->line = n->line;
        copy->column = n->column;
        for (size_t i = 0; i < n->n; i++)
                if (ynode_append(copy, n->keys ? ynode_copy(n->keys[i]) : NULL, ynode_copy(n->items[i])) < 0)
                        return NULL;
        return TAKE_PTR(copy);
}

size_t ynode_count(const struct ynode *n) {
        size_t count = 1;

        for (size_t i = 0; i < n->n; i++)
                count += ynode_count(n->items[i]);
        return count;
}

static int compare_keys(const void *a, const void *b, void *keys) {
        struct ynode *const *k = keys;

        return strcmp(k[*(const size_t *)a]->value, k[*(const size_t *)b]->value);
}

size_t *ynode_order(const struct ynode *map) {
        size_t *order = calloc(map->n + 1, sizeof *order);

        for (size_t i = 0; order && i < map->n; i++)
                order[i] = i;
        if (order)
                qsort_r(order, map->n, sizeof *order, compare_keys, map->keys);
        return order;
}

bool ynode_is_null(const struct ynode *n) {
        return n->kind == YNODE_SCALAR && n->type == YTYPE_NULL;
}

bool ynode_equal(const struct ynode *a, const struct ynode *b) {
        if (a->kind != b->kind || a->n != b->n)
                return false;
        if (a->kind == YNODE_SCALAR)
                return tmpl_scalar_same(a, b);
        for (size_t i = 0; i < a->n; i++) {
                const struct ynode *other =
                        a->kind == YNODE_MAP ? ynode_get(b, a->keys[i]->value) : b->items[i];

                if (!other || !ynode_equal(a->items[i], other))
                        return false;
        }
        return true;
}

const char *ynode_describe(const struct ynode *n) {
        static const char *const types[] = {
                [YTYPE_STRING] = "a string", [YTYPE_NULL] = "empty (null)", [YTYPE_BOOL] = "a boolean",
                [YTYPE_INT] = "a number",    [YTYPE_FLOAT] = "a number",    [YTYPE_ANY] = "a string",
        };

        if (n->kind == YNODE_LIST)
                return "a list";
        return n->kind == YNODE_MAP ? "a map" : types[n->type];
}
