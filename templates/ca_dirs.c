#include "templates/render.h"
#include <string.h>

/* Before 1.31, kubeadm mounts all of /etc/pki. Later versions mount only its two CA subdirectories. */
static const struct {
        const char *path;
        bool before, since;
} dirs[] = {
        { "/etc/ca-certificates", true, true },
        { "/etc/pki", true, false },
        { "/etc/pki/ca-trust", false, true },
        { "/etc/pki/tls/certs", false, true },
        { "/usr/local/share/ca-certificates", true, true },
        { "/usr/share/ca-certificates", true, true },
};

const char *tmpl_ca_dir(size_t i) {
        return i < sizeof dirs / sizeof *dirs ? dirs[i].path : NULL;
}

bool tmpl_ca_dir_mounted(const struct tmpl_values *v, const char *path) {
        bool parts = tmpl_version_has(v->kubernetes_version, NULL, 0, TMPL_PKI_PARTS);

        for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
                if (!strcmp(dirs[i].path, path))
                        return parts ? dirs[i].since : dirs[i].before;
        return true;
}
