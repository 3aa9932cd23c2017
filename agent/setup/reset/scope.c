/* The decision which parts of a machine belong to triarch. kubeadm and an external etcd use the same paths,
 * so a path proves nothing. Data whose owner is uncertain is kept. */
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/managed.h"
#include "agent/setup/init/provided.h"
#include "agent/setup/journal/join.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/render/static_pod.h"

/* Leaves `out` unchanged, and returns false, unless the flag names a path on the host. */
static bool read_path(const struct static_pod *pod, const char *flag, char out[PATH_MAX]) {
        const char *value = pod->container ? static_pod_flag(pod, flag) : NULL;

        return value && static_pod_host_path(pod, value, out) >= POD_MOUNT_FILE;
}

/* The manifest overrides the configuration, because a patch or the operator may have moved the data. */
static void read_etcd_dirs(struct reset *r) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;

        snprintf(r->etcd_dir, sizeof r->etcd_dir, "%s",
                 r->config && r->config->etcd_data_dir ? r->config->etcd_data_dir : KUBE_ETCD_DIR);
        if (!*r->etcd_manifest || root_path(path, r->root, r->etcd_manifest) < 0 ||
            file_read(path, YAML_MAX_SIZE, &text, &size) < 0 ||
            static_pod_parse(text, size, path, &pod, NULL) < 0)
                return;
        read_path(&pod, "data-dir", r->etcd_dir);
        read_path(&pod, "wal-dir", r->wal_dir);
}

static void read_cert_dir(struct reset *r, const struct static_pod *api) {
        char key[PATH_MAX];
        const char *dir = KUBE_PKI_DIR;

        if (r->config && r->config->cert_dir) {
                dir = r->config->cert_dir;
        } else if (read_path(api, "service-account-signing-key-file", key) &&
                   text_has_suffix(key, "/sa.key")) {
                key[strlen(key) - strlen("/sa.key")] = '\0';
                dir = key;
        }
        snprintf(r->cert_dir, sizeof r->cert_dir, "%s", dir);
}

/* config.yaml alone is no evidence, because the operator may have written it for an init that was refused.
 * triarch's keys alone do not justify deleting data, because `adopt --undo` leaves them. */
static bool was_set_up(const struct reset *r) {
        if (r->join_began || root_has(r->root, RESET_ETCD_MANIFEST))
                return true;
        if (!root_has(r->root, TRIARCH_ENROLL_KEY) && !root_has(r->root, TRIARCH_HEALTH_KEY))
                return root_has(r->root, TRIARCH_CONFIG_FILE) && root_has(r->root, TRIARCH_MEMBERS_FILE) &&
                       (!r->config || r->config->cluster);
        return root_has(r->root, TRIARCH_CONFIG_FILE) || root_has(r->root, MANAGED_JOURNAL) ||
               root_has(r->root, TRIARCH_VIP_KEY) || !root_has_below(r->root, r->etcd_dir, "member");
}

/* init writes config.yaml late, the file may be damaged, and a repeated reset no longer has it. */
static bool etcd_is_local(const struct reset *r, const struct static_pod *api) {
        const char *servers = api->container ? static_pod_flag(api, "etcd-servers") : NULL;

        if (r->config)
                return r->config->etcd_external.endpoints.n == 0;
        if (!strcmp(r->etcd_manifest, RESET_ETCD_MANIFEST))
                return true;
        if (servers)
                return *r->etcd_manifest &&
                       (!strcmp(servers, "https://127.0.0.1:" PORT_TEXT(PORT_ETCD_CLIENTS)) ||
                        !strcmp(servers, "https://[::1]:" PORT_TEXT(PORT_ETCD_CLIENTS)));
        /* What remains is an init that failed before it started etcd. */
        return (was_set_up(r) || root_has(r->root, MANAGED_JOURNAL) ||
                root_has(r->root, GENERATED_KEYS_FILE)) &&
               root_has_below(r->root, r->cert_dir, "etcd/ca.key") &&
               !root_has_below(r->root, r->etcd_dir, "member");
}

/* With an external CA, triarch's keys and kubelet.conf exist before init and after reset. */
static bool has_made_certs(const struct reset *r, bool has_api) {
        if (r->join_began || root_has(r->root, GENERATED_KEYS_FILE))
                return true;
        if (provided_ca_is_external(r->root, r->cert_dir))
                return has_api || *r->etcd_manifest;
        return was_set_up(r) || (root_has(r->root, MANAGED_JOURNAL) && root_has(r->root, JOIN_DIR)) ||
               root_has(r->root, KUBE_KUBELET_CONF) || root_has(r->root, KUBE_DIR "/bootstrap-kubelet.conf");
}

void reset_find_scope(struct reset *r) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        bool has_api = static_pod_load(r->root, "kube-apiserver", &api, NULL) != -ENOENT;

        control_pod_find_etcd(r->root, r->etcd_manifest);
        read_etcd_dirs(r);
        if (!*r->cert_dir)
                read_cert_dir(r, &api);
        r->keep_kubernetes =
                !was_set_up(r) && (has_api || *r->etcd_manifest || (r->config && !r->config->cluster));
        r->keep_certs = !has_made_certs(r, has_api);
        r->own_etcd = !r->keep_kubernetes && !r->worker && etcd_is_local(r, &api);
        r->own_data = r->own_etcd && (*r->etcd_manifest || r->join_added_member ||
                                      (was_set_up(r) && root_has(r->root, TRIARCH_CONFIG_FILE)));
}
