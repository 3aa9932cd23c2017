#include "templates/component.h"
#include "templates/check.h"
#include "templates/path.h"
#include "templates/reserve.h"
#include <errno.h>

struct merge {
        const char *kind;
        struct tmpl_path path;
        tmpl_warn_fn warn;
        void *userdata;
        struct tmpl_error *e;
};

/* Returns true for keys that get no warning: kubeadm sets them silently, or always (rotateCertificates). */
static bool is_silent(const char *key) {
        static const char *const keys[] = { "apiVersion", "kind", "cgroupDriver", "rotateCertificates" };

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (!strcmp(keys[i], key))
                        return true;
        return false;
}

/* Returns true if the value is set. kubeadm's decoder treats an empty string as unset. */
static bool is_given(const struct ynode *value) {
        return value && !ynode_is_null(value) && !(value->kind == YNODE_SCALAR && !*value->value);
}

/* Formats a value as "a", "[a, b]" or its type, truncated to fit. */
static void describe(const struct ynode *value, char *out, size_t size) {
        size_t used;

        if (value->kind != YNODE_LIST) {
                snprintf(out, size, "%s", value->value ? value->value : tmpl_describe(value));
                return;
        }
        snprintf(out, size, "[");
        for (size_t i = 0; i < value->n; i++) {
                used = strlen(out);
                snprintf(out + used, size - used, "%s%s", i ? ", " : "",
                         value->items[i]->value ? value->items[i]->value : "...");
        }
        used = strlen(out);
        snprintf(out + used, size - used, "]");
}

static void warn(const struct merge *m, const struct ynode *given, const struct ynode *ours) {
        char a[160], b[160], text[640];

        if (!m->warn || ynode_equal(given, ours))
                return;
        describe(given, a, sizeof a);
        describe(ours, b, sizeof b);
        snprintf(text, sizeof text, "%s: %s is %s; kubeadm's default is %s", m->kind, m->path.text, a, b);
        m->warn(m->userdata, text);
}

static int fill(struct merge *m, struct ynode *given, const struct ynode *ours);

static int fill_entry(struct merge *m, struct ynode *given, const char *key, const struct ynode *ours) {
        struct ynode *value = ynode_get(given, key);
        size_t before;
        int r = 0;

        if (!is_given(value))
                return ynode_put(given, key, ynode_copy(ours));
        before = tmpl_path_push_key(&m->path, key);
        if (value->kind != ours->kind)
                r = tmpl_error_set(m->e, -EINVAL, "%s:%u: %s is %s, expected %s", m->kind, value->line,
                                   m->path.text, tmpl_describe(value), tmpl_describe(ours));
        else if (ours->kind == YNODE_MAP)
                r = fill(m, value, ours);
        else if (!is_silent(key))
                warn(m, value, ours);
        tmpl_path_pop(&m->path, before);
        return r;
}

static int fill(struct merge *m, struct ynode *given, const struct ynode *ours) {
        int r = 0;

        for (size_t i = 0; i < ours->n && r == 0; i++)
                r = fill_entry(m, given, ours->keys[i]->value, ours->items[i]);
        return r;
}

int tmpl_component_merge(const struct tmpl_component_texts *c, struct ynode **ret, struct tmpl_error *e) {
        CLEANUP(ynode_freep) struct ynode *ours = NULL, *tree = NULL;
        struct merge m = { .kind = c->kind, .warn = c->warn, .userdata = c->userdata, .e = e };
        int r = tmpl_doc_parse(c->defaults, strlen(c->defaults), c->kind, &ours, e);

        if (r < 0)
                return r;
        if (c->given && (r = tmpl_doc_parse(c->given, strlen(c->given), c->kind, &tree, e)) < 0)
                return r;
        if (tree && tree->kind != YNODE_MAP)
                return tmpl_error_set(e, -EINVAL, "%s: the document must be a map, not %s", c->kind,
                                      tmpl_describe(tree));
        if (tree && (r = fill(&m, tree, ours)) < 0)
                return r;
        if (tree && ynode_get(ours, "rotateCertificates") &&
            (r = ynode_put(tree, "rotateCertificates", ynode_new_bool(true))) < 0)
                return r;
        *ret = tree ? TAKE_PTR(tree) : TAKE_PTR(ours);
        return 0;
}

static int apply_patches(const struct tmpl_values *v, struct ynode **config, struct tmpl_error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = ynode_render_as_kubeadm(*config, &text, &size);

        if (r < 0 ||
            (r = tmpl_patch_apply(v->patches, v->n_patches, "kubeletconfiguration", &text, &size, e)) < 0)
                return r;
        ynode_free(*config);
        *config = NULL;
        return tmpl_doc_parse(text, size, "kubeletconfiguration", config, e);
}

/* A witness runs no applications, and may have little memory. A node's own reserve must not be increased:
 * with reservedMemory, the kubelet would refuse to start. */
static bool omits_default_reserve(const struct tmpl_values *v, const struct ynode *config) {
        CLEANUP(ynode_freep) struct ynode *shared = NULL, *own = NULL;
        struct tmpl_error unused;

        if (!tmpl_reserve_is_default(config))
                return false;
        if (v->witness || v->small_worker)
                return true;
        for (size_t i = 0; i < v->n_kubelet_extra_args; i++)
                if (tmpl_reserve_is_flag(v->kubelet_extra_args[i].name, v->kubelet_extra_args[i].value))
                        return true;
        if (!v->n_patches)
                return false;
        shared = ynode_copy(config);
        if (!shared)
                return false;
        tmpl_reserve_remove(shared);
        own = ynode_copy(shared);
        if (!own)
                return false;
        if (apply_patches(v, &own, &unused) < 0)
                return false;
        return tmpl_reserve_node_declines(shared, own);
}

int tmpl_kubelet_finish(const struct tmpl_values *v, struct ynode **config, struct tmpl_error *e) {
        int r = 0;

        if (omits_default_reserve(v, *config))
                tmpl_reserve_remove(*config);
        if (v->resolv_conf && !ynode_get(*config, "resolvConf"))
                r = ynode_put(*config, "resolvConf", ynode_new_text(v->resolv_conf));
        if (r == 0 && v->n_patches)
                r = apply_patches(v, config, e);
        if (r == 0 && tmpl_version_has(v->kubernetes_version, v->gates, v->n_gates, TMPL_INSTANCE_CONFIG))
                r = ynode_put(*config, "containerRuntimeEndpoint", ynode_new_text(v->cri_socket));
        return r;
}
