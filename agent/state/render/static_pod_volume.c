/* The volumes of a static pod. */
#include "agent/state/render/static_pod.h"

static const char *text_at(const struct ynode *map, const char *key) {
        const struct ynode *n = ynode_get(map, key);

        return n && n->kind == YNODE_SCALAR && !ynode_is_null(n) ? n->value : "";
}

static const struct ynode *item_at(const struct ynode *map, const char *key, size_t i) {
        const struct ynode *list = ynode_get(map, key);

        return list && list->kind == YNODE_LIST && i < list->n ? list->items[i] : NULL;
}

static bool is_writable(const struct ynode *spec, const char *volume) {
        const struct ynode *container, *mount;

        for (size_t i = 0; (container = item_at(spec, "containers", i)); i++)
                for (size_t k = 0; (mount = item_at(container, "volumeMounts", k)); k++)
                        if (!strcmp(text_at(mount, "name"), volume) &&
                            strcmp(text_at(mount, "readOnly"), "true") != 0)
                                return true;
        return false;
}

bool static_pod_volume(const struct static_pod *p, size_t i, struct pod_volume *ret) {
        const struct ynode *spec = ynode_get(p->docs.items[0], "spec"), *volume = item_at(spec, "volumes", i);
        const struct ynode *host = ynode_get(volume, "hostPath");

        *ret = (struct pod_volume){ text_at(volume, "name"), text_at(host, "path"), text_at(host, "type"),
                                    is_writable(spec, text_at(volume, "name")) };
        return volume != NULL;
}

static const char *host_path_of(const struct static_pod *p, const char *name) {
        struct pod_volume v;

        for (size_t i = 0; static_pod_volume(p, i, &v); i++)
                if (!strcmp(v.name, name))
                        return v.host_path;
        return "";
}

enum pod_mount static_pod_host_path(const struct static_pod *p, const char *path, char out[PATH_MAX]) {
        const struct ynode *mount, *best = NULL;
        const char *host, *sub;
        size_t longest = 0;

        for (size_t i = 0; (mount = item_at(p->container, "volumeMounts", i)); i++) {
                const char *at = text_at(mount, "mountPath");
                size_t n = strlen(at);

                while (n > 0 && at[n - 1] == '/')
                        n--;
                if (*at && n >= longest && !strncmp(at, path, n) && (!path[n] || path[n] == '/')) {
                        best = mount;
                        longest = n;
                }
        }
        if (!best)
                return POD_MOUNT_NONE;
        if (!*(host = host_path_of(p, text_at(best, "name"))))
                return POD_MOUNT_OTHER;
        sub = text_at(best, "subPath");
        snprintf(out, PATH_MAX, "%s%s%s%s", host, *sub ? "/" : "", sub, path + longest);
        return path[longest] ? POD_MOUNT_DIRECTORY : POD_MOUNT_FILE;
}
