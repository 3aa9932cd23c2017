/* The differences between running and rendered files, each with its path and both values. */
#include "agent/base/common/differences.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/yaml.h"
#include "templates/difference.h"
#include "templates/render.h"
#include <errno.h>

enum { PATH_TEXT = 256, MAX_FLAGS = 128 };

struct differences {
        char *out;
        size_t size, used;
        int found;
        bool kubelet; /* a KubeletConfiguration */
};

/* Records one difference. A NULL value means that the field is absent. */
static void add_difference(struct differences *d, const char *path, const char *runs, const char *wanted) {
        struct tmpl_difference shown;
        char line[640];
        int n;

        d->found++;
        tmpl_difference(runs ? runs : "", runs ? strlen(runs) : 0, wanted ? wanted : "",
                        wanted ? strlen(wanted) : 0, &shown);
        if (!runs)
                n = snprintf(line, sizeof line, "\n\t\t%s: is not set, would be `%s`", path, shown.b);
        else if (!wanted)
                n = snprintf(line, sizeof line, "\n\t\t%s: is `%s`, would be removed", path, shown.a);
        else
                n = snprintf(line, sizeof line, "\n\t\t%s: is `%s`, would be `%s`", path, shown.a, shown.b);
        if (n < 0 || d->used + (size_t)n >= d->size)
                return;
        clean_blank(line + strspn(line, "\n\t")); /* a value must not start a new line */
        memcpy(d->out + d->used, line, (size_t)n + 1);
        d->used += (size_t)n;
}

/* Shows a variable, volume or container by its name. */
static const char *text_of(const struct ynode *n) {
        const struct ynode *name = ynode_get(n, "name");

        if (name && name->kind == YNODE_SCALAR)
                return name->value;
        return !n ? NULL : n->kind == YNODE_SCALAR ? n->value : ynode_describe(n);
}

static void compare(struct differences *d, const char *path, const struct ynode *runs,
                    const struct ynode *wanted);

static void compare_maps(struct differences *d, const char *path, const struct ynode *runs,
                         const struct ynode *wanted) {
        char below[PATH_TEXT];

        for (size_t i = 0; i < runs->n; i++) {
                snprintf(below, sizeof below, "%s%s%s", path, *path ? "." : "", runs->keys[i]->value);
                compare(d, below, runs->items[i], ynode_get(wanted, runs->keys[i]->value));
        }
        for (size_t i = 0; i < wanted->n; i++) {
                if (ynode_get(runs, wanted->keys[i]->value))
                        continue;
                snprintf(below, sizeof below, "%s%s%s", path, *path ? "." : "", wanted->keys[i]->value);
                compare(d, below, NULL, wanted->items[i]);
        }
}

/* Tells whether two list items correspond: by the flag of "--flag=value", or by the name of a volume. */
static bool same_item(const struct ynode *a, const struct ynode *b) {
        const struct ynode *x = a, *y = b;
        size_t n, m;

        if (a->kind != b->kind || a->kind == YNODE_LIST)
                return false;
        if (a->kind == YNODE_MAP) {
                x = ynode_get(a, ynode_get(a, "mountPath") ? "mountPath" : "name");
                y = ynode_get(b, ynode_get(b, "mountPath") ? "mountPath" : "name");
                return x && y && x->kind == YNODE_SCALAR && y->kind == YNODE_SCALAR &&
                       !strcmp(x->value, y->value);
        }
        n = strcspn(x->value, "=");
        m = strcspn(y->value, "=");
        return n == m && !strncmp(x->value, y->value, n);
}

/* Prefers an exact match, so that each occurrence of a repeated flag finds its own item. */
static const struct ynode *find_item(const struct ynode *list, const struct ynode *item) {
        for (size_t i = 0; i < list->n; i++)
                if (item->kind == YNODE_SCALAR && list->items[i]->kind == YNODE_SCALAR &&
                    !strcmp(list->items[i]->value, item->value))
                        return list->items[i];
        for (size_t i = 0; i < list->n; i++)
                if (same_item(list->items[i], item))
                        return list->items[i];
        return NULL;
}

static void compare_lists(struct differences *d, const char *path, const struct ynode *runs,
                          const struct ynode *wanted) {
        char below[PATH_TEXT];

        for (size_t i = 0; i < runs->n; i++) {
                snprintf(below, sizeof below, "%s[%zu]", path, i);
                compare(d, below, runs->items[i], find_item(wanted, runs->items[i]));
        }
        for (size_t i = 0; i < wanted->n; i++) {
                snprintf(below, sizeof below, "%s[%zu]", path, i);
                if (!find_item(runs, wanted->items[i]))
                        compare(d, below, NULL, wanted->items[i]);
        }
}

/* Tells whether the value is a placeholder for an unset KubeletConfiguration field. Depending on its
 * version, kubeadm writes such a placeholder or omits the field. A number counts as a value, except for
 * zeros under `logging`. */
static bool is_unset(const char *path, const struct ynode *n) {
        static const char *const unset[] = { "", "~", "null", "0s" };

        for (size_t i = 0; n->kind == YNODE_SCALAR && i < ARRAY_SIZE(unset); i++)
                if (!strcmp(n->value, unset[i]))
                        return true;
        if (n->kind == YNODE_SCALAR)
                return !strncmp(path, "logging", 7) && !strcmp(n->value, "0");
        for (size_t i = 0; i < n->n; i++)
                if (!is_unset(path, n->items[i]))
                        return false;
        return true;
}

static bool is_filled_list(const struct ynode *n) {
        return n && n->kind == YNODE_LIST && n->n > 0;
}

/* The annotation only makes a pod restart, and `kubeadm upgrade` omits it. */
static bool is_keys_mark(const char *path, const struct ynode *runs, const struct ynode *wanted) {
        const struct ynode *only = runs && wanted ? NULL : runs ? runs : wanted;

        return !strcmp(path, "metadata.annotations." TMPL_KEYS_ANNOTATION) ||
               (!strcmp(path, "metadata.annotations") && only && ynode_get(only, TMPL_KEYS_ANNOTATION) &&
                only->n == 1);
}

static void compare(struct differences *d, const char *path, const struct ynode *runs,
                    const struct ynode *wanted) {
        static const struct ynode no_items = { .kind = YNODE_LIST };

        if (is_keys_mark(path, runs, wanted))
                return;
        if (d->kubelet && (!runs || is_unset(path, runs)) && (!wanted || is_unset(path, wanted)))
                return;
        /* Kubernetes reads a null as an absent field. kubeadm up to 1.33 writes `creationTimestamp: null`. */
        if ((!runs || ynode_is_null(runs)) && (!wanted || ynode_is_null(wanted)))
                return;
        if (is_filled_list(runs) && !wanted)
                compare_lists(d, path, runs, &no_items);
        else if (is_filled_list(wanted) && !runs)
                compare_lists(d, path, &no_items, wanted);
        else if (!runs || !wanted || runs->kind != wanted->kind)
                add_difference(d, path, text_of(runs), text_of(wanted));
        else if (runs->kind == YNODE_MAP)
                compare_maps(d, path, runs, wanted);
        else if (runs->kind == YNODE_LIST)
                compare_lists(d, path, runs, wanted);
        else if (strcmp(runs->value, wanted->value) != 0)
                add_difference(d, path, text_of(runs), text_of(wanted));
}

static bool is_kubelet(const struct ynode *root) {
        const struct ynode *kind = root->kind == YNODE_MAP ? ynode_get(root, "kind") : NULL;

        return kind && kind->kind == YNODE_SCALAR && !strcmp(kind->value, "KubeletConfiguration");
}

int file_differences(const char *runs, size_t n_runs, const char *wanted, size_t n_wanted, char *out,
                     size_t size) {
        CLEANUP(ydocs_done) struct ydocs a = { 0 }, b = { 0 };
        struct differences d = { .out = out, .size = size };

        *out = '\0';
        if (ydocs_parse(runs, n_runs, "", &a, NULL) < 0 || ydocs_parse(wanted, n_wanted, "", &b, NULL) < 0 ||
            a.n != 1 || b.n != 1)
                return -EINVAL;
        d.kubelet = is_kubelet(b.items[0]);
        compare(&d, "", a.items[0], b.items[0]);
        return d.found;
}

/* ---- the kubelet's flags ---- */

#define FLAGS "KUBELET_KUBEADM_ARGS="

/* The runtime chooses the sandbox image. This flag only protected the image from garbage collection. */
static bool is_sandbox_image(const char *flag) {
        return !strncmp(flag, "--pod-infra-container-image=", 28);
}

/* The socket in the configuration was read from this flag, so the comparison already covers it. */
static bool is_socket(const char *flag) {
        return !strncmp(flag, "--container-runtime-endpoint=", 29);
}

/* Splits a line into words at unquoted whitespace, after removing the quotes around the whole line. */
static size_t cut_flags(char *line, char *v[], size_t n) {
        size_t size = strlen(line);
        bool quoted = false;

        if (size > 1 && *line == '"' && line[size - 1] == '"') {
                line[size - 1] = '\0';
                line++;
        }
        for (char *c = line; *c && n < MAX_FLAGS;) {
                v[n++] = c;
                for (; *c && (quoted || (*c != ' ' && *c != '\t')); c++)
                        quoted ^= *c == '"';
                while (*c == ' ' || *c == '\t')
                        *c++ = '\0';
                n -= !*v[n - 1];
        }
        return n;
}

/* Splits the file into flags. A line other than KUBELET_KUBEADM_ARGS counts as one flag. */
static size_t split_file(char *text, char *v[]) {
        char *rest = NULL;
        size_t n = 0;

        for (char *line = strtok_r(text, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest))
                if (!strncmp(line, FLAGS, sizeof FLAGS - 1))
                        n = cut_flags(line + sizeof FLAGS - 1, v, n);
                else if (line[strspn(line, " \t")] && *line != '#' && n < MAX_FLAGS)
                        v[n++] = line;
        return n;
}

static const char *find_flag(char *const v[], size_t n, const char *flag) {
        size_t size = strcspn(flag, "=");

        for (size_t i = 0; i < n; i++)
                if (!strcmp(v[i], flag))
                        return v[i];
        for (size_t i = 0; i < n; i++)
                if (strcspn(v[i], "=") == size && !strncmp(v[i], flag, size))
                        return v[i];
        return NULL;
}

int flag_differences(const char *runs, const char *wanted, char *out, size_t size) {
        struct differences d = { .out = out, .size = size };
        CLEANUP(freep) char *a = strdup(runs);
        CLEANUP(freep) char *b = strdup(wanted);
        char *x[MAX_FLAGS], *y[MAX_FLAGS];
        size_t n = a ? split_file(a, x) : 0, m = b ? split_file(b, y) : 0;

        *out = '\0';
        for (size_t i = 0; i < n; i++) {
                const char *other = find_flag(y, m, x[i]);

                if (is_sandbox_image(x[i]) || (!other && is_socket(x[i])))
                        continue;
                if (!other || strcmp(x[i], other) != 0)
                        add_difference(&d, "KUBELET_KUBEADM_ARGS", x[i], other);
        }
        for (size_t i = 0; i < m; i++)
                if (!is_sandbox_image(y[i]) && strncmp(y[i], "--node-ip=", 10) != 0 && !find_flag(x, n, y[i]))
                        add_difference(&d, "KUBELET_KUBEADM_ARGS", NULL, y[i]);
        return d.found;
}
