#include "agent/state/render/encryption.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/keys/ring_files.h"
#include "agent/state/render/values.h"
#include "pki/kubelet.h"

bool encryption_of_pod(const struct static_pod *api, struct key_state *ret) {
        const char *path = static_pod_flag(api, KEY_FLAG);

        *ret = KEY_STATE_OFF;
        return !path || !*path || key_state_from_path(path, ret);
}

bool encryption_running(const char *root, const struct config *c, struct key_state *ret) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };

        if (static_pod_load(root, "kube-apiserver", &api, NULL) == 0)
                return encryption_of_pod(&api, ret);
        *ret = key_state_of(c);
        return true;
}

/* Returns true if an earlier run has decided the state. It writes the manifest before the configuration. A
 * master that has run keeps its state even without the manifest, because the others would lack a new key. */
static bool find_decided(const char *root, struct key_state *ret) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        CLEANUP(config_freep) struct config *stored = NULL;
        char path[PATH_MAX];
        struct error unused;

        if (root_path(path, root, TRIARCH_CONFIG_FILE) == 0 &&
            config_load(path, NULL, &stored, &unused) == 0) {
                *ret = key_state_of(stored);
                if (!key_state_is_off(ret) || root_has(root, PKI_KUBELET_CURRENT))
                        return true;
        }
        if (static_pod_load(root, "kube-apiserver", &api, &unused) < 0)
                return false;
        (void)encryption_of_pod(&api, ret);
        return true;
}

/* Renders the manifest, because a patch may add flags too. Errors are left to render_validate(). */
static bool render_api_server(const char *root, const struct config *c, struct static_pod *ret) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error unused;
        size_t size;

        return render_values_new(&(struct phase_ctx){ .config = c, .root = root }, &v, &unused) == 0 &&
               render_template(v, "kube-apiserver", &text, &size, &unused) == 0 &&
               static_pod_parse(text, size, "", ret, &unused) == 0;
}

static bool has_own_flag(const char *root, const struct config *c) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        struct key_state unused;

        return render_api_server(root, c, &api) && !encryption_of_pod(&api, &unused);
}

bool encryption_pod_moves_secrets(const struct static_pod *api) {
        const char *overrides = static_pod_flag(api, "etcd-servers-overrides");

        return overrides && strstr(overrides, "/secrets#");
}

enum encryption_obstacle encryption_obstacle(const char *root, const struct config *c) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        const bool rendered = render_api_server(root, c, &api);

        if (rendered && static_pod_flag(&api, KEY_FLAG))
                return ENCRYPTION_OWN_PROVIDER;
        if (c->etcd_external.endpoints.n || (rendered && encryption_pod_moves_secrets(&api)))
                return ENCRYPTION_EXTERNAL_ETCD;
        return ENCRYPTION_NO_OBSTACLE;
}

/* An init that was interrupted before the manifest has left its CA and one key. A key without a CA is from a
 * cluster that was reset, and a new cluster must not inherit it. */
static bool find_unfinished_key(const char *root, const struct config *c, struct key_id *ret) {
        CLEANUP(ring_files_done) struct ring_files files = { 0 };
        char ca[PATH_MAX];

        if (c->etcd_external.endpoints.n || root_path_below(ca, root, c->cert_dir, "ca.crt") < 0 ||
            access(ca, F_OK) < 0)
                return false;
        ring_files_load(root, c->cert_dir, &files);
        if (files.n != 1)
                return false;
        *ret = files.v[0].id;
        return true;
}

int encryption_at_init(const char *root, struct config *c, bool wanted, struct keyring *ret,
                       struct error *e) {
        CLEANUP(keyring_done) struct keyring stored = { 0 };
        struct key_state s = key_state_of(c);
        int r;

        if (find_decided(root, &s))
                return key_state_put(&s, c) < 0 ? error_memory(e) : 0;
        keyring_load(root, c->cert_dir, &s, &stored);
        if (key_state_is_off(&s) ? !wanted || has_own_flag(root, c) : !keyring_missing(&stored, &s))
                return 0;
        /* Keys that this machine lacks are those of another cluster, whose configuration was copied. */
        s = KEY_STATE_OFF;
        if (!find_unfinished_key(root, c, &s.v[0])) {
                if ((r = keyring_generate(ret, &s.v[0], e)) < 0)
                        return r;
        }
        return key_state_put(&s, c) < 0 ? error_memory(e) : 0;
}
