#include "templates/patch.h"
#include "pki/yaml_cost.h"
#include "templates/check.h"
#include "templates/patch_priv.h"
#include "templates/types.h"
#include <errno.h>
#include <stdarg.h>

static const struct target {
        const char *name;
        bool lists_by_key;
} targets[] = {
        { "etcd", true },
        { "kube-apiserver", true },
        { "kube-controller-manager", true },
        { "kube-scheduler", true },
        { "kubeletconfiguration", false },
        { "corednsdeployment", true },
        { "kubeproxydaemonset", true },
};

static const struct {
        const char *name;
        enum tmpl_patch_type type;
} types[] = {
        { "strategic", TMPL_PATCH_STRATEGIC },
        { "merge", TMPL_PATCH_MERGE },
        { "json", TMPL_PATCH_JSON },
};

static bool has_extension(const char *name) {
        size_t size = strlen(name);

        return size > 5 && (!strcmp(name + size - 5, ".yaml") || !strcmp(name + size - 5, ".json"));
}

/* Parses what follows the target: a suffix without '.' and '+', then '+' and a type, then the extension. */
static int parse_type(const char *name, const char *rest, enum tmpl_patch_type *ret, struct tmpl_error *e) {
        size_t size;

        *ret = TMPL_PATCH_STRATEGIC;
        rest += strcspn(rest, ".+\n");
        if (*rest != '+')
                return 0;
        size = strcspn(++rest, ".");
        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (strlen(types[i].name) == size && !memcmp(types[i].name, rest, size)) {
                        *ret = types[i].type;
                        return 0;
                }
        return tmpl_error_set(
                e, -EINVAL,
                "%s: unknown patch type \"%.*s\" after the '+': expected strategic, merge or json", name,
                (int)size, rest);
}

int tmpl_patch_name(const char *name, const char **ret_target, enum tmpl_patch_type *ret_type,
                    struct tmpl_error *e) {
        if (!has_extension(name))
                return tmpl_error_set(e, -ENOENT, "%s: the file name does not end in .yaml or .json", name);
        for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
                size_t size = strlen(targets[i].name);

                if (strncmp(name, targets[i].name, size) != 0)
                        continue;
                *ret_target = targets[i].name;
                return parse_type(name, name + size, ret_type, e);
        }
        return tmpl_error_set(e, -ENOENT, "%s: the file name does not start with a known patch target", name);
}

int tmpl_patch_fail(struct tmpl_patching *p, const struct ynode *at, const char *fmt, ...) {
        char reason[256];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(reason, sizeof reason, fmt, ap);
        va_end(ap);
        return tmpl_error_set(p->e, -EINVAL, "%s:%u: %s: %s", p->file, at->line, tmpl_path_text(&p->path),
                              reason);
}

static size_t bytes_of(const struct ynode *tree) {
        size_t bytes = tree->value ? strlen(tree->value) : 0;

        for (size_t i = 0; i < tree->n; i++)
                bytes += bytes_of(tree->items[i]) + (tree->keys ? bytes_of(tree->keys[i]) : 0);
        return bytes;
}

int tmpl_patch_check_growth(struct tmpl_patching *p, const struct ynode *at, const struct ynode *target,
                            const struct ynode *added) {
        const size_t values = ynode_count(target) + (added ? ynode_count(added) : 0);
        const size_t bytes = bytes_of(target) + (added ? bytes_of(added) : 0);

        if (values <= TMPL_MAX_NODES && bytes <= yaml_limits_small.total.bytes)
                return 0;
        return tmpl_patch_fail(
                p, at, "the result is too large: the limit is %d values and 1 MiB. Remove what is not needed",
                TMPL_MAX_NODES);
}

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

/* Applies a JSON merge patch (RFC 7386 section 2): null removes a key, a map is merged, and any other value
 * replaces the old one. Nodes that move into the target become NULL in the patch. */
static int apply_merge_patch(struct tmpl_patching *p, struct ynode **target, struct ynode *patch) {
        (void)p;
        return merge_map(*target, patch);
}

static int apply_document(struct tmpl_patching *p, enum tmpl_patch_type type, struct ynode **target,
                          struct ynode *patch) {
        if (type == TMPL_PATCH_JSON)
                return tmpl_patch_json(p, target, patch);
        if (patch->kind != YNODE_MAP)
                return tmpl_patch_fail(p, patch, "the patch must be a map, not %s", tmpl_describe(patch));
        return type == TMPL_PATCH_MERGE ? apply_merge_patch(p, target, patch)
                                        : tmpl_patch_strategic(p, *target, patch);
}

/* The type of the target, which a patch must not change. */
struct kind {
        char api_version[64], kind[64];
};

static void read_kind(const struct ynode *tree, struct kind *ret) {
        const struct ynode *version = ynode_get(tree, "apiVersion"), *kind = ynode_get(tree, "kind");

        snprintf(ret->api_version, sizeof ret->api_version, "%s",
                 version && version->value ? version->value : "");
        snprintf(ret->kind, sizeof ret->kind, "%s", kind && kind->value ? kind->value : "");
}

static int check_result(struct tmpl_patching *p, const struct ynode *tree, const struct ynode *patch,
                        const struct kind *kept) {
        struct kind now;

        tmpl_path_pop(&p->path, 0);
        read_kind(tree, &now);
        if (!strcmp(now.api_version, kept->api_version) && !strcmp(now.kind, kept->kind))
                return 0;
        return tmpl_patch_fail(p, patch, "the patch must not change the kind (%s) or the apiVersion (%s)",
                               kept->kind, kept->api_version);
}

/* Checks the types after each patch file, so that the line of a wrong value refers to that file. */
static int check_types(const char *file, const struct ynode *tree, struct tmpl_error *e) {
        char why[256];
        const struct ynode *wrong = tmpl_find_wrong_type(tree, why, sizeof why);

        return wrong ? tmpl_error_set(e, -EINVAL, "%s:%u: %s", file, wrong->line, why) : 0;
}

static int apply_file(const struct tmpl_patch *patch, const struct target *target, struct ynode **tree,
                      struct tmpl_error *e) {
        struct tmpl_patching p = { .file = patch->file, .lists_by_key = target->lists_by_key, .e = e };
        CLEANUP(ydocs_done) struct ydocs documents;
        struct kind kept;
        int r = tmpl_docs_parse(patch->text, patch->size, patch->file, &documents, e);

        read_kind(*tree, &kept);
        for (size_t i = 0; i < documents.n && r == 0; i++) {
                tmpl_path_pop(&p.path, 0);
                r = apply_document(&p, patch->type, tree, documents.items[i]);
                if (r == 0)
                        r = check_result(&p, *tree, documents.items[i], &kept);
        }
        if (r == 0 && documents.n > 0)
                r = tmpl_patch_check_growth(&p, documents.items[0], *tree, NULL);
        return r < 0 ? r : check_types(patch->file, *tree, e);
}

static const struct target *find_target(const struct tmpl_patch *patches, size_t n, const char *name) {
        for (size_t i = 0; i < n; i++)
                for (size_t t = 0; !strcmp(patches[i].target, name) && t < ARRAY_SIZE(targets); t++)
                        if (!strcmp(targets[t].name, name))
                                return &targets[t];
        return NULL;
}

/* Rejects a result that cannot be parsed again. Valid patches can produce one: a JSON patch path can nest
 * values too deeply or create a "<<" key, and aliases can repeat long texts. */
static int check_readable(const char *name, const char *text, size_t size, struct tmpl_error *e) {
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        char patched[64];

        snprintf(patched, sizeof patched, "patched %s", name);
        return tmpl_doc_parse(text, size, patched, &tree, e);
}

int tmpl_patch_apply(const struct tmpl_patch *patches, size_t n, const char *name, char **text, size_t *size,
                     struct tmpl_error *e) {
        const struct target *target = find_target(patches, n, name);
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        CLEANUP(freep) char *patched = NULL;
        size_t patched_size;
        int r;

        if (!target)
                return 0;
        if ((r = tmpl_doc_parse(*text, *size, name, &tree, e)) < 0)
                return r;
        for (size_t i = 0; i < n; i++)
                if (!strcmp(patches[i].target, name) && (r = apply_file(&patches[i], target, &tree, e)) < 0)
                        return r;
        if ((r = ynode_render_as_kubeadm(tree, &patched, &patched_size)) < 0 ||
            (r = check_readable(name, patched, patched_size, e)) < 0)
                return r;
        free(*text);
        *text = TAKE_PTR(patched);
        *size = patched_size;
        return 0;
}
