/* Kubernetes' strategic merge patch, limited to what patches of static pods, Deployments and the kubelet's
 * configuration need. */
#include "templates/patch_priv.h"
#include <errno.h>

#define DIRECTIVE   "$patch"
#define RETAIN_KEYS "$retainKeys"
#define SET_ORDER   "$setElementOrder/"
#define DELETE_FROM "$deleteFromPrimitiveList/"

/* The lists that are merged, and the key that identifies their items (NULL: a set of scalars). The source
 * is the patchStrategy and patchMergeKey tags of Pod and Deployment in k8s.io/api. Other lists, including
 * tolerations, are replaced as a whole. A name means the same list wherever it occurs in these objects. */
static const struct merged_list {
        const char *name, *key;
} merged_lists[] = {
        { "containers", "name" },
        { "initContainers", "name" },
        { "ephemeralContainers", "name" },
        { "volumes", "name" },
        { "imagePullSecrets", "name" },
        { "hostAliases", "ip" },
        { "topologySpreadConstraints", "topologyKey" },
        { "schedulingGates", "name" },
        { "resourceClaims", "name" },
        { "ports", "containerPort" },
        { "env", "name" },
        { "volumeMounts", "mountPath" },
        { "volumeDevices", "devicePath" },
        { "ownerReferences", "uid" },
        { "conditions", "type" },
        { "finalizers", NULL },
};

static int merge_map(struct tmpl_patching *p, struct ynode *target, struct ynode *patch);

static const struct merged_list *find_list(const struct tmpl_patching *p, const char *name) {
        for (size_t i = 0; p->lists_by_key && i < ARRAY_SIZE(merged_lists); i++)
                if (!strcmp(merged_lists[i].name, name))
                        return &merged_lists[i];
        return NULL;
}

static bool begins(const char *s, const char *prefix) {
        return !strncmp(s, prefix, strlen(prefix));
}

static bool is_directive(const char *key) {
        return !strcmp(key, RETAIN_KEYS) || begins(key, SET_ORDER) || begins(key, DELETE_FROM);
}

/* Prepares a value that is copied into the target by removing directives, and nulls, which mean deletion.
 * Returns false for a map with "$patch", which must be dropped entirely. */
static bool clean(struct ynode *tree) {
        if (tree->kind == YNODE_MAP && ynode_get(tree, DIRECTIVE))
                return false;
        for (size_t i = tree->n; i-- > 0;) {
                bool map = tree->kind == YNODE_MAP;

                if ((map && (is_directive(tree->keys[i]->value) || ynode_is_null(tree->items[i]))) ||
                    !clean(tree->items[i]))
                        ynode_free(ynode_cut(tree, i));
        }
        return true;
}

/* Returns the index of the item whose key is `value`, or list->n if there is none. */
static size_t find_item(const struct ynode *list, const char *key, const struct ynode *value) {
        size_t i = 0;

        for (; i < list->n; i++) {
                const struct ynode *item = key ? ynode_get(list->items[i], key) : list->items[i];

                if (item && ynode_equal(item, value))
                        break;
        }
        return i;
}

static int check_items(struct tmpl_patching *p, const struct ynode *list, const char *key) {
        for (size_t i = 0; i < list->n; i++) {
                const struct ynode *item = list->items[i];

                if (!key && item->kind == YNODE_SCALAR)
                        continue;
                if (!key)
                        return tmpl_patch_fail(p, item, "each item must be a scalar, not %s",
                                               tmpl_describe(item));
                if (item->kind != YNODE_MAP)
                        return tmpl_patch_fail(p, item, "each item must be a map with the key \"%s\", not %s",
                                               key, tmpl_describe(item));
                if (!ynode_get(item, key) && !ynode_get(item, DIRECTIVE))
                        return tmpl_patch_fail(p, item, "the item is missing its merge key \"%s\"", key);
        }
        return 0;
}

/* Applies "$patch" in an item of a list. */
static int item_directive(struct tmpl_patching *p, struct ynode *list, const struct ynode *item,
                          const char *key, bool *replace) {
        const struct ynode *directive = ynode_get(item, DIRECTIVE), *value = ynode_get(item, key);
        const char *word = directive->value ? directive->value : "";

        if (!strcmp(word, "replace")) {
                *replace = true;
                return 0;
        }
        if (strcmp(word, "delete") != 0)
                return tmpl_patch_fail(p, directive, DIRECTIVE " must be delete or replace here, not \"%s\"",
                                       word);
        if (!value)
                return tmpl_patch_fail(p, item, "the item to delete is missing its merge key \"%s\"", key);
        for (size_t i; (i = find_item(list, key, value)) < list->n;)
                ynode_free(ynode_cut(list, i));
        return 0;
}

/* Applies the items of the patch that are directives, and removes them from the patch. */
static int list_directives(struct tmpl_patching *p, struct ynode *list, struct ynode *patch,
                           const char *key) {
        bool replace = false;
        size_t i = 0;
        int r;

        while (key && i < patch->n) {
                if (!ynode_get(patch->items[i], DIRECTIVE)) {
                        i++;
                        continue;
                }
                CLEANUP(ynode_freep) struct ynode *item = ynode_cut(patch, i);
                if ((r = item_directive(p, list, item, key, &replace)) < 0)
                        return r;
        }
        while (replace && list->n)
                ynode_free(ynode_cut(list, 0));
        return 0;
}

static bool is_among(struct ynode *const *items, size_t n, const struct ynode *item) {
        for (size_t i = 0; i < n; i++)
                if (items[i] == item)
                        return true;
        return false;
}

static size_t position(const struct ynode *list, const struct ynode *item) {
        size_t i = 0;

        while (list->items[i] != item)
                i++;
        return i;
}

/* Reorders a merged list. The items that the patch names follow the order of the patch, with new items
 * (from index n_old) as early as possible. The other items keep their relative order, and stay before the
 * items that followed them. */
static int reorder(struct ynode *list, size_t n_old, struct ynode *const *order, size_t n_order) {
        struct ynode **sorted = calloc(list->n + 1, sizeof *sorted);
        size_t left = 0, right = 0;

        if (!sorted)
                return -ENOMEM;
        for (size_t k = 0; k < list->n; k++) {
                while (left < list->n && is_among(order, n_order, list->items[left]))
                        left++;
                if (right < n_order) {
                        size_t at = position(list, order[right]);

                        if (left == list->n || at >= n_old || at < left) {
                                sorted[k] = order[right++];
                                continue;
                        }
                }
                sorted[k] = list->items[left++];
        }
        memcpy(list->items, sorted, list->n * sizeof *sorted);
        free(sorted);
        return 0;
}

/* Merges one item of the patch into the list, and takes ownership of it. *ret is the resulting list item. */
static int merge_item(struct tmpl_patching *p, struct ynode *list, struct ynode *item, const char *key,
                      struct ynode **ret) {
        CLEANUP(ynode_freep) struct ynode *owned = item;
        const struct ynode *value = key ? ynode_get(item, key) : item;
        size_t at = find_item(list, key, value), before;
        int r = 0;

        if (at == list->n) {
                clean(owned);
                if ((r = ynode_insert(list, at, TAKE_PTR(owned))) < 0)
                        return r;
        } else if (key) {
                before = tmpl_path_push(&p->path, "[%s=%s]", key, value->value ? value->value : "?");
                r = merge_map(p, list->items[at], item);
                tmpl_path_pop(&p->path, before);
        }
        *ret = list->items[at];
        return r;
}

static int merge_list(struct tmpl_patching *p, struct ynode *list, struct ynode *patch, const char *key) {
        CLEANUP(freep) struct ynode **order = NULL;
        size_t n_old, n_order = 0;
        int r;

        if ((r = check_items(p, patch, key)) < 0 || (r = check_items(p, list, key)) < 0 ||
            (r = list_directives(p, list, patch, key)) < 0)
                return r;
        n_old = list->n;
        if (!(order = calloc(patch->n + 1, sizeof *order)))
                return -ENOMEM;
        while (patch->n && r == 0) {
                struct ynode *item;

                r = merge_item(p, list, ynode_cut(patch, 0), key, &item);
                if (r == 0 && !is_among(order, n_order, item))
                        order[n_order++] = item;
        }
        return r < 0 ? r : reorder(list, n_old, order, n_order);
}

static int delete_from(struct tmpl_patching *p, struct ynode *target, const char *key,
                       const struct ynode *values) {
        struct ynode *list = ynode_get(target, key);

        if (values->kind != YNODE_LIST)
                return tmpl_patch_fail(p, values, DELETE_FROM "%s must be a list, not %s", key,
                                       tmpl_describe(values));
        for (size_t i = 0; list && list->kind == YNODE_LIST && i < values->n; i++)
                for (size_t k; (k = find_item(list, NULL, values->items[i])) < list->n;)
                        ynode_free(ynode_cut(list, k));
        return 0;
}

static int merge_value(struct tmpl_patching *p, struct ynode *target, const char *key, struct ynode *value) {
        CLEANUP(ynode_freep) struct ynode *owned = value;
        const struct merged_list *list = find_list(p, key);
        struct ynode *old = ynode_get(target, key);

        if (old && !ynode_is_null(old) && old->kind != value->kind)
                return tmpl_patch_fail(p, value, "cannot replace %s with %s", tmpl_describe(old),
                                       tmpl_describe(value));
        if (old && value->kind == YNODE_MAP && old->kind == YNODE_MAP)
                return merge_map(p, old, value);
        if (old && list && value->kind == YNODE_LIST && old->kind == YNODE_LIST)
                return merge_list(p, old, value, list->key);
        return clean(value) ? ynode_put(target, key, TAKE_PTR(owned)) : 0;
}

/* Merges one entry of the patch, and takes ownership of its value. */
static int merge_entry(struct tmpl_patching *p, struct ynode *target, const char *key, struct ynode *value) {
        size_t before;
        int r;

        if (ynode_is_null(value) || is_directive(key)) {
                r = begins(key, DELETE_FROM) ? delete_from(p, target, key + strlen(DELETE_FROM), value) : 0;
                ynode_free(ynode_take(target, key)); /* a directive is never a key of the target */
                ynode_free(value);
                return r;
        }
        before = tmpl_path_push_key(&p->path, key);
        r = merge_value(p, target, key, value);
        tmpl_path_pop(&p->path, before);
        return r;
}

/* Applies "$retainKeys": the target keeps only the listed keys, and the patch must not set any others. */
static int retain_keys(struct tmpl_patching *p, struct ynode *target, const struct ynode *patch) {
        const struct ynode *keys = ynode_get(patch, RETAIN_KEYS);

        if (!keys)
                return 0;
        if (keys->kind != YNODE_LIST)
                return tmpl_patch_fail(p, keys, RETAIN_KEYS " must be a list, not %s", tmpl_describe(keys));
        for (size_t i = 0; i < patch->n; i++) {
                struct ynode name = { .type = YTYPE_STRING, .value = patch->keys[i]->value };

                if (!is_directive(patch->keys[i]->value) && !ynode_is_null(patch->items[i]) &&
                    find_item(keys, NULL, &name) == keys->n)
                        return tmpl_patch_fail(p, patch->items[i], "\"%s\" is not in " RETAIN_KEYS,
                                               patch->keys[i]->value);
        }
        for (size_t i = target->n; i-- > 0;) {
                struct ynode name = { .type = YTYPE_STRING, .value = target->keys[i]->value };

                if (find_item(keys, NULL, &name) == keys->n)
                        ynode_free(ynode_cut(target, i));
        }
        return 0;
}

/* Applies "$patch" in a map: removes the target's entries and, for `replace`, adds those of the patch. */
static int map_directive(struct tmpl_patching *p, struct ynode *target, struct ynode *patch) {
        const struct ynode *directive = ynode_get(patch, DIRECTIVE);
        const char *word = directive->value ? directive->value : "";
        bool replace = !strcmp(word, "replace");
        int r = 0;

        if (!replace && strcmp(word, "delete") != 0)
                return tmpl_patch_fail(p, directive, DIRECTIVE " must be delete or replace here, not \"%s\"",
                                       word);
        while (target->n)
                ynode_free(ynode_cut(target, target->n - 1));
        ynode_free(ynode_take(patch, DIRECTIVE));
        clean(patch);
        for (size_t i = 0; replace && i < patch->n && r == 0; i++)
                r = ynode_put(target, patch->keys[i]->value, TAKE_PTR(patch->items[i]));
        return r;
}

static int merge_map(struct tmpl_patching *p, struct ynode *target, struct ynode *patch) {
        int r;

        if (ynode_get(patch, DIRECTIVE))
                return map_directive(p, target, patch);
        r = retain_keys(p, target, patch);
        for (size_t i = 0; i < patch->n && r == 0; i++)
                r = merge_entry(p, target, patch->keys[i]->value, TAKE_PTR(patch->items[i]));
        return r;
}

int tmpl_patch_strategic(struct tmpl_patching *p, struct ynode *target, struct ynode *patch) {
        return merge_map(p, target, patch);
}
