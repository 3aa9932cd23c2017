#include "agent/machine/runtime/run.h"

/* All fields that a pod's spec may have, by path. The items of a list have the path of the list. */
static const struct {
        const char *path;
        const char *value; /* NULL: any string; "*": any value, because the field is ignored */
} known[] = {
        { ".containers.args", NULL },
        { ".containers.command", NULL },
        { ".containers.env.name", NULL },
        { ".containers.env.value", NULL },
        { ".containers.image", NULL },
        { ".containers.imagePullPolicy", "*" },
        { ".containers.livenessProbe", "*" },
        { ".containers.name", NULL },
        { ".containers.ports", "*" },
        { ".containers.readinessProbe", "*" },
        { ".containers.resources.requests", "*" },
        { ".containers.startupProbe", "*" },
        { ".containers.volumeMounts.mountPath", NULL },
        { ".containers.volumeMounts.name", NULL },
        { ".containers.volumeMounts.readOnly", "true" },
        { ".hostNetwork", "true" },
        { ".priority", "*" },
        { ".priorityClassName", "*" },
        { ".securityContext.seccompProfile.type", "RuntimeDefault" },
        { ".volumes.hostPath.path", NULL },
        { ".volumes.hostPath.type", "*" },
        { ".volumes.name", NULL },
};

/* Tests whether the value is supported. A string with '$' is not, because a kubelet expands $(NAME) and
 * $$. */
static bool is_known(const struct ynode *n, const char *path) {
        for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
                const char *want = known[i].value;

                if (strcmp(known[i].path, path) != 0)
                        continue;
                if (want && *want == '*')
                        return true;
                return n->kind == YNODE_SCALAR && !ynode_is_null(n) &&
                       (want ? !strcmp(n->value, want) : !strchr(n->value, '$'));
        }
        return false;
}

static bool leads_to_known(const char *path) {
        size_t n = strlen(path);

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (!strncmp(known[i].path, path, n) && (known[i].path[n] == '.' || !known[i].path[n]))
                        return true;
        return false;
}

static const char *first_unknown(const struct ynode *n, const char *path, const char *key) {
        const char *found = NULL;
        char below[128];

        if (is_known(n, path))
                return NULL;
        if (n->kind == YNODE_SCALAR || !leads_to_known(path))
                return key;
        for (size_t i = 0; i < n->n && !found; i++) {
                if (n->kind == YNODE_LIST) {
                        found = first_unknown(n->items[i], path, key);
                } else {
                        snprintf(below, sizeof below, "%.63s.%.63s", path, n->keys[i]->value);
                        found = first_unknown(n->items[i], below, n->keys[i]->value);
                }
        }
        return found;
}

const char *run_missing(const struct static_pod *pod) {
        const struct ynode *spec = ynode_get(pod->docs.items[0], "spec");

        if (ynode_get(spec, "containers")->n > 1)
                return "containers";
        return ynode_get(spec, "hostNetwork") ? first_unknown(spec, "", "spec") : "hostNetwork";
}
