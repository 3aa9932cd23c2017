/* The volumes of a static pod. */
#include "agent/state/render/static_pod.h"

static bool is_writable(const struct ynode *spec, const char *volume) {
        const struct ynode *container, *mount;

        for (size_t i = 0; (container = ynode_item(ynode_get(spec, "containers"), i)); i++)
                for (size_t k = 0; (mount = ynode_item(ynode_get(container, "volumeMounts"), k)); k++)
                        if (!strcmp(ynode_text(mount, "name"), volume) &&
                            strcmp(ynode_text(mount, "readOnly"), "true") != 0)
                                return true;
        return false;
}

bool static_pod_volume(const struct static_pod *p, size_t i, struct pod_volume *ret) {
        const struct ynode *spec = ynode_get(p->docs.items[0], "spec"),
                           *volume = ynode_item(ynode_get(spec, "volumes"), i);
        const struct ynode *host = ynode_get(volume, "hostPath");

        *ret = (struct pod_volume){ ynode_text(volume, "name"), ynode_text(host, "path"),
                                    ynode_text(host, "type"), is_writable(spec, ynode_text(volume, "name")) };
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

        for (size_t i = 0; (mount = ynode_item(ynode_get(p->container, "volumeMounts"), i)); i++) {
                const char *at = ynode_text(mount, "mountPath");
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
        if (!*(host = host_path_of(p, ynode_text(best, "name"))))
                return POD_MOUNT_OTHER;
        sub = ynode_text(best, "subPath");
        snprintf(out, PATH_MAX, "%s%s%s%s", host, *sub ? "/" : "", sub, path + longest);
        return path[longest] ? POD_MOUNT_DIRECTORY : POD_MOUNT_FILE;
}
