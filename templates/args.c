#include "templates/args.h"
#include "templates/vars.h"
#include <stdlib.h>
#include <string.h>

/* etcd 3.6 has two spellings of these default arguments, and exits if it gets both. */
static const struct {
        const char *ours, *name, *value; /* value: a part of the extra argument's value */
} synonyms[] = {
        { "--feature-gates=InitialCorruptCheck=true", "experimental-initial-corrupt-check", "" },
        { "--experimental-initial-corrupt-check=true", "feature-gates", "InitialCorruptCheck" },
        { "--watch-progress-notify-interval=5s", "experimental-watch-progress-notify-interval", "" },
        { "--experimental-watch-progress-notify-interval=5s", "watch-progress-notify-interval", "" },
};

static bool has_synonym(const struct tmpl_extra *extra, const char *arg) {
        for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++) {
                const char *value = tmpl_extra_arg(extra, synonyms[i].name);

                if (value && !strncmp(arg, synonyms[i].ours, strlen(synonyms[i].ours)) &&
                    strstr(value, synonyms[i].value))
                        return true;
        }
        return false;
}

bool tmpl_arg_replaced(const struct tmpl_extra *extra, const char *arg) {
        if (strncmp(arg, "--", 2) != 0)
                return false;
        if (has_synonym(extra, arg))
                return true;
        arg += 2;
        for (size_t i = 0; i < extra->n_args; i++) {
                size_t size = strlen(extra->args[i].name);

                if (!strncmp(arg, extra->args[i].name, size) && arg[size] == '=')
                        return true;
        }
        return false;
}

int tmpl_arg_compare(const char *a, const char *b) {
        bool flag_a = !strncmp(a, "--", 2), flag_b = !strncmp(b, "--", 2);
        size_t n = strcspn(a, "="), m = strcspn(b, "=");
        int d;

        if (!flag_a || !flag_b)
                return flag_a - flag_b;
        d = memcmp(a, b, n < m ? n : m);
        if (d || n != m)
                return d ? d : n < m ? -1 : 1;
        return strcmp(a + n, b + m);
}

static const char *text_of(yaml_document_t *doc, const struct tmpl_item *item) {
        const yaml_node_t *node = yaml_document_get_node(doc, item->node);

        return node && node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

/* A node's number is its order of creation, which makes the sort stable. */
static int by_argument(const void *a, const void *b, void *doc) {
        const struct tmpl_item *x = a, *y = b;

        return tmpl_arg_compare(text_of(doc, x), text_of(doc, y)) ?: x->node - y->node;
}

void tmpl_args_sort(struct tmpl_items *items, yaml_document_t *doc) {
        if (items->n > 1)
                qsort_r(items->v, items->n, sizeof *items->v, by_argument, doc);
}
