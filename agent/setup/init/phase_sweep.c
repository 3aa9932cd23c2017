#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/managed.h"
#include "agent/setup/init/phase.h"
#include "pki/kubelet.h"
#include <dirent.h>

static const char *const our_dirs[] = { KUBE_DIR,
                                        KUBE_MANIFESTS_DIR,
                                        KUBE_PKI_DIR,
                                        "/etc/kubernetes/pki/etcd",
                                        "/etc/systemd/system/kubelet.service.d",
                                        TRIARCH_ENROLL_DROPIN_DIR,
                                        TRIARCH_CONFIG_DIR,
                                        TRIARCH_PKI_DIR,
                                        (MANAGED_DIR),
                                        PKI_KUBELET_HOME,
                                        (PKI_KUBELET_DIR) };

static void sweep_dir(const char *root, const char *dir) {
        const struct dirent *entry;
        char path[PATH_MAX];
        CLEANUP(closedirp) DIR *d = NULL;

        if (root_path(path, root, dir) < 0 || !(d = opendir(path)))
                return;
        while ((entry = readdir(d))) {
                size_t n = strlen(entry->d_name);

                if (*entry->d_name == '.' && n > 8 && !strcmp(entry->d_name + n - 8, ".triarch"))
                        unlinkat(dirfd(d), entry->d_name, 0);
        }
}

void phase_sweep(const char *root, const char *cert_dir) {
        char etcd[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(our_dirs); i++)
                sweep_dir(root, our_dirs[i]);
        if (!cert_dir)
                return;
        sweep_dir(root, cert_dir);
        if (root_path(etcd, cert_dir, "/etcd") == 0)
                sweep_dir(root, etcd);
}
