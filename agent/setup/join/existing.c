#include "agent/setup/join/existing.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/key_state.h"
#include "agent/setup/reset/steps.h"
#include "pki/kubelet.h"
#include <glob.h>

/* Lists a file, or a directory and its direct entries. */
static void list(FILE *out, const char *root, const char *dir, const char *below) {
        char path[PATH_MAX], pattern[PATH_MAX];
        glob_t g = { 0 };

        if (!dir || root_path(path, dir, below) < 0 || !root_has(root, path))
                return;
        fprintf(out, "%s\n", path);
        if (root_path_below(pattern, root, path, "*") == 0)
                glob(pattern, GLOB_PERIOD, NULL, &g);
        for (size_t i = 0; i < g.gl_pathc; i++)
                fprintf(out, "%s\n", g.gl_pathv[i] + strlen(root));
        globfree(&g);
}

static bool kubelet_is_enabled(void) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool enabled;

        return unit_bus_open(&b, NULL) == 0 && unit_enabled(b, UNIT_KUBELET, &enabled, NULL) == 0 && enabled;
}

int join_found_save(const struct join *join, struct error *e) {
        const struct config *c = join->config;
        const char *const places[] = {
                KUBE_DIR,
                KUBE_MANIFESTS_DIR,
                TRIARCH_CONFIG_DIR,
                TRIARCH_PKI_DIR,
                TRIARCH_STATE_DIR,
                TRIARCH_AGENT_DIR,
                TRIARCH_ENROLL_DROPIN_DIR,
                PKI_KUBELET_HOME,
                (PKI_KUBELET_DIR),
                (PKI_KUBELET_HOME "/device-plugins"),
                reset_kubelet_dir(c),
                "/etc/systemd/system/kubelet.service.d",
                c->cert_dir,
                c->etcd_data_dir,
                c->etcd_external.ca_file,
                c->etcd_external.cert_file,
                c->etcd_external.key_file,
        };
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        if (!out)
                return error_memory(e);
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                list(out, join->root, places[i], "");
        list(out, join->root, c->cert_dir, "/etcd");
        /* A reset may have kept the only keys for the Secrets of an earlier cluster. */
        list(out, join->root, c->cert_dir, "/" KEY_RING_DIR);
        if (!is_offline_root(join->root) && kubelet_is_enabled())
                fputs(UNIT_KUBELET "\n", out);
        if (fclose(out) != 0)
                return error_memory(e);
        return join_file_put(join->root, JOIN_FOUND, text, size, e);
}

int join_found_load(const char *root, char **ret, struct error *e) {
        size_t size;
        int r = join_file_get(root, JOIN_FOUND, ret, &size, e);

        if (r != -ENOENT)
                return r;
        *ret = strdup(JOIN_DIR "\n" TRIARCH_SNAPSHOT_DIR "\n");
        return *ret ? 0 : error_memory(e);
}
