/* JSON merge patch (RFC 7386 section 2): null removes a key, a map is merged, and any other value replaces
 * the old one. */
#include "templates/patch_priv.h"

/* Removes the nulls from maps, where they mean deletion and are not values. Lists keep their nulls. */
static void drop_nulls(struct ynode *tree) {
        for (size_t i = tree->kind == YNODE_MAP ? tree->n : 0; i-- > 0;)
                if (ynode_is_null(tree->items[i]))
                        ynode_free(ynode_cut(tree, i));
                else
                        drop_nulls(tree->items[i]);
}

static int merge_map(struct ynode *target, struct ynode *patch) {
        int r = 0;

        for (size_t i = 0; i < patch->n && r == 0; i++) {
                CLEANUP(ynode_freep) struct ynode *value = TAKE_PTR(patch->items[i]);
                const char *key = patch->keys[i]->value;
                struct ynode *old = ynode_get(target, key);

                if (ynode_is_null(value)) {
                        ynode_free(ynode_take(target, key));
                } else if (old && old->kind == YNODE_MAP && value->kind == YNODE_MAP) {
                        r = merge_map(old, value);
                } else {
                        drop_nulls(value);
                        r = ynode_put(target, key, TAKE_PTR(value));
                }
        }
        return r;
}

int tmpl_patch_merge(struct tmpl_patching *p, struct ynode **target, struct ynode *patch) {
        (void)p;
        return merge_map(*target, patch);
}
