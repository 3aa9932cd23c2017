/* JSON patch, RFC 6902, with JSON pointers, RFC 6901. */
#include "templates/patch_priv.h"
#include <errno.h>

/* The location that a pointer refers to: an entry of a map, or an item of a list. */
struct place {
        struct ynode *parent; /* NULL: the whole document */
        char *key;            /* in a map; owned */
        size_t index;         /* in a list; n: past the end */
        struct ynode *item;   /* NULL: no value at this location */
};

static void place_done(struct place *place) {
        free(place->key);
}

struct op {
        struct tmpl_patching *p;
        const struct ynode *node; /* the operation in the patch, for errors */
        struct ynode **target;
};

/* Unescapes a token (RFC 6901 section 4): "~1" is '/', "~0" is '~', and any other '~' is an error. Returns
 * NULL and sets errno on failure. */
static char *unescape(const char *token, size_t size) {
        char *key = malloc(size + 1), *to = key;

        for (size_t i = 0; key && i < size; i++) {
                char c = token[i];

                if (c == '~') {
                        c = ++i < size ? token[i] : '\0';
                        if (c != '0' && c != '1') {
                                free(key);
                                errno = EINVAL;
                                return NULL;
                        }
                        c = c == '1' ? '/' : '~';
                }
                *to++ = c;
        }
        if (key)
                *to = '\0';
        return key;
}

/* Parses a list index (RFC 6901 section 4): digits without a leading zero, or '-' for the position after
 * the last item. */
static bool parse_index(const char *token, const struct ynode *list, size_t *ret) {
        size_t digits = strspn(token, "0123456789");

        if (!strcmp(token, "-")) {
                *ret = list->n;
                return true;
        }
        if (!digits || token[digits] || digits > 6 || (digits > 1 && *token == '0'))
                return false;
        *ret = strtoul(token, NULL, 10);
        return *ret <= list->n;
}

/* Descends one level from place->item. */
static int step(struct op *op, const char *token, size_t size, struct place *place) {
        CLEANUP(freep) char *key = unescape(token, size);
        struct ynode *at = place->item;

        if (!key)
                return errno == ENOMEM ? -ENOMEM
                                       : tmpl_patch_fail(op->p, op->node, "a '~' must be followed by 0 or 1");
        if (!at || at->kind == YNODE_SCALAR)
                return tmpl_patch_fail(op->p, op->node,
                                       "the parent of \"%.*s\" does not exist, or is not a map or list",
                                       (int)size, token);
        place->parent = at;
        free(place->key);
        place->key = NULL;
        if (at->kind == YNODE_MAP) {
                place->item = ynode_get(at, key);
                place->key = TAKE_PTR(key);
                return 0;
        }
        if (!parse_index(key, at, &place->index))
                return tmpl_patch_fail(op->p, op->node,
                                       "\"%s\" is not a valid index for a list of length %zu", key, at->n);
        place->item = place->index < at->n ? at->items[place->index] : NULL;
        return 0;
}

static int find(struct op *op, const char *pointer, struct place *ret) {
        *ret = (struct place){ .item = *op->target };
        if (*pointer && *pointer != '/')
                return tmpl_patch_fail(op->p, op->node, "the path must begin with '/'");
        while (*pointer) {
                size_t size = strcspn(++pointer, "/");
                int r = step(op, pointer, size, ret);

                if (r < 0)
                        return r;
                pointer += size;
        }
        return 0;
}

static int find_existing(struct op *op, const char *pointer, struct place *ret) {
        int r = find(op, pointer, ret);

        if (r == 0 && !ret->item)
                return tmpl_patch_fail(op->p, op->node, "the path %s does not exist", pointer);
        return r;
}

/* Stores `value` at the location, and takes ownership of it. */
static int put(struct op *op, const struct place *place, struct ynode *value, bool replace) {
        if (!value)
                return -ENOMEM;
        if (!place->parent) {
                ynode_free(*op->target);
                *op->target = value;
                return 0;
        }
        if (place->key)
                return ynode_put(place->parent, place->key, value);
        if (replace)
                ynode_free(ynode_cut(place->parent, place->index));
        return ynode_insert(place->parent, place->index, value);
}

static struct ynode *cut(const struct place *place) {
        for (size_t i = 0; i < place->parent->n; i++)
                if (place->parent->items[i] == place->item)
                        return ynode_cut(place->parent, i);
        return NULL;
}

static int op_add(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place place;
        int r = find(op, path, &place);

        (void)from;
        return r < 0 ? r : put(op, &place, ynode_copy(value), false);
}

static int op_replace(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place place;
        int r = find_existing(op, path, &place);

        (void)from;
        return r < 0 ? r : put(op, &place, ynode_copy(value), true);
}

static int op_remove(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place place;
        int r = find_existing(op, path, &place);

        (void)from;
        (void)value;
        if (r < 0)
                return r;
        if (!place.parent)
                return tmpl_patch_fail(op->p, op->node, "cannot remove the whole document");
        ynode_free(cut(&place));
        return 0;
}

static int op_test(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place place;
        int r = find_existing(op, path, &place);

        (void)from;
        if (r == 0 && !ynode_equal(place.item, value))
                return tmpl_patch_fail(op->p, op->node, "the test operation failed: %s has a different value",
                                       path);
        return r;
}

static int op_copy(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place source;
        CLEANUP(ynode_freep) struct ynode *copy = NULL;
        int r = find_existing(op, from, &source);

        (void)value;
        if (r < 0)
                return r;
        if ((r = tmpl_patch_check_growth(op->p, op->node, *op->target, source.item)) < 0)
                return r;
        if (!(copy = ynode_copy(source.item)))
                return -ENOMEM;
        return op_add(op, path, NULL, copy);
}

/* Moves a value. A value cannot be moved into itself (RFC 6902 section 4.4). */
static int op_move(struct op *op, const char *path, const char *from, const struct ynode *value) {
        CLEANUP(place_done) struct place source;
        CLEANUP(ynode_freep) struct ynode *item = NULL;
        size_t size = strlen(from);
        int r = find_existing(op, from, &source);

        (void)value;
        if (r < 0)
                return r;
        if (!source.parent || (!strncmp(path, from, size) && path[size] == '/'))
                return tmpl_patch_fail(op->p, op->node, "cannot move %s into itself",
                                       *from ? from : "the whole document");
        item = cut(&source);
        return op_add(op, path, NULL, item);
}

static const struct {
        const char *name;
        int (*run)(struct op *op, const char *path, const char *from, const struct ynode *value);
        bool value, from; /* members that it needs besides "path" */
} ops[] = {
        { "add", op_add, true, false },         { "remove", op_remove, false, false },
        { "replace", op_replace, true, false }, { "move", op_move, false, true },
        { "copy", op_copy, false, true },       { "test", op_test, true, false },
};

/* Reads a member of the operation that must be a string. */
static int get_text(struct op *op, const char *name, const char **ret) {
        const struct ynode *member = ynode_get(op->node, name);

        if (!member || member->kind != YNODE_SCALAR || member->type != YTYPE_STRING)
                return tmpl_patch_fail(op->p, op->node, "\"%s\" is missing or is not a string", name);
        *ret = member->value;
        return 0;
}

static int run(struct op *op) {
        const struct ynode *value = ynode_get(op->node, "value");
        const char *name = "", *path = "", *from = "";
        int r;

        if ((r = get_text(op, "op", &name)) < 0 || (r = get_text(op, "path", &path)) < 0)
                return r;
        tmpl_path_push(&op->p->path, "%s", path);
        for (size_t i = 0; i < ARRAY_SIZE(ops); i++) {
                if (strcmp(ops[i].name, name) != 0)
                        continue;
                if (ops[i].value && !value)
                        return tmpl_patch_fail(op->p, op->node, "\"value\" is missing");
                if (ops[i].from && (r = get_text(op, "from", &from)) < 0)
                        return r;
                return ops[i].run(op, path, from, value);
        }
        return tmpl_patch_fail(op->p, op->node,
                               "unknown operation \"%s\": expected add, remove, replace, move, copy or test",
                               name);
}

int tmpl_patch_json(struct tmpl_patching *p, struct ynode **target, const struct ynode *patch) {
        int r = 0;

        if (patch->kind != YNODE_LIST)
                return tmpl_patch_fail(p, patch, "a JSON patch must be a list of operations, not %s",
                                       tmpl_describe(patch));
        for (size_t i = 0; i < patch->n && r == 0; i++) {
                struct op op = { p, patch->items[i], target };

                tmpl_path_pop(&p->path, 0);
                r = run(&op);
        }
        return r;
}
