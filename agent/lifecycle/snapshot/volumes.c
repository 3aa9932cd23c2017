#include "agent/lifecycle/snapshot/volumes.h"
#include "templates/render.h"
#include <fnmatch.h>

/* The first match wins. */
static const struct {
        const char *pattern;
        enum volume_content content;
} places[] = {
        { "/", VOLUME_SYSTEM },
        { "/etc", VOLUME_SYSTEM },
        { "/etc/hostname", VOLUME_SYSTEM },
        { "/etc/hosts", VOLUME_SYSTEM },
        { "/etc/localtime", VOLUME_SYSTEM },
        { "/etc/machine-id", VOLUME_SYSTEM },
        { "/etc/os-release", VOLUME_SYSTEM },
        { "/etc/resolv.conf", VOLUME_SYSTEM },
        { "/etc/ssl", VOLUME_SYSTEM },
        { "/etc/ssl/certs", VOLUME_SYSTEM },
        { "/dev", VOLUME_SYSTEM },
        { "/dev/*", VOLUME_SYSTEM },
        { "/proc", VOLUME_SYSTEM },
        { "/proc/*", VOLUME_SYSTEM },
        { "/sys", VOLUME_SYSTEM },
        { "/sys/*", VOLUME_SYSTEM },
        { "/lib/modules*", VOLUME_SYSTEM },
        { "/usr/lib*", VOLUME_SYSTEM },
        { "/usr/share/*", VOLUME_SYSTEM },
        { "/var/lib/kubelet*", VOLUME_SYSTEM },
        { "/run", VOLUME_SYSTEM },
        { "/tmp", VOLUME_SYSTEM },
        { "/var/log", VOLUME_SYSTEM },
        { "/var/run", VOLUME_SYSTEM },
        { "/run/*", VOLUME_TRANSIENT },
        { "/tmp/*", VOLUME_TRANSIENT },
        { "/var/log/*", VOLUME_TRANSIENT },
        { "/var/run/*", VOLUME_TRANSIENT },
};

enum volume_content snapshot_volume_content(const struct pod_volume *v, const char *path, bool of_etcd) {
        const char *dir;

        if ((of_etcd && v->writable) || !strcmp(v->name, "flexvolume-dir"))
                return VOLUME_SYSTEM;
        for (size_t i = 0; (dir = tmpl_ca_dir(i)); i++)
                if (!strcmp(dir, path))
                        return VOLUME_SYSTEM;
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                if (fnmatch(places[i].pattern, path, 0) == 0)
                        return places[i].content;
        /* Outside /var, a writable mount is usually configuration whose readOnly was omitted. */
        return v->writable && !strncmp(path, "/var/", 5) ? VOLUME_DATA : VOLUME_CONFIGURATION;
}

bool snapshot_volume_is_log(const char *name) {
        return fnmatch("*.log", name, 0) == 0 || fnmatch("*.log.*", name, 0) == 0;
}
