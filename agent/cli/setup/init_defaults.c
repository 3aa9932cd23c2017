#include "agent/cli/setup/init_defaults.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/setup/init_kubelets.h"
#include "agent/cli/setup/init_policies.h"
#include "agent/state/keys/ring_files.h"
#include <errno.h>

/* A directory that cannot be read does not count as empty. */
static bool has_etcd_data(const char *root, const struct config *c) {
        char path[PATH_MAX];

        if (c->etcd_external.endpoints.n)
                return false;
        if (root_path_below(path, root, c->etcd_data_dir, "member") < 0)
                return true;
        return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

enum init_target init_target_find(const struct init_input *in) {
        const char *root = in->ctx.root;

        if (in->stored && in->stored->cluster)
                return INIT_STORED_CLUSTER;
        if (root_has(root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"))
                return INIT_EXISTING_MANIFEST;
        if (in->ctx.one_phase || !phase_will_run_sub(in->config, "control-plane", "apiserver"))
                return INIT_SOME_PHASES;
        if (has_etcd_data(root, in->config))
                return INIT_EXISTING_DATA;
        return INIT_NEW_CLUSTER;
}

/* ---- the encryption of Secrets ---- */

/* Returns why the default does not apply, or NULL if it does. */
static const char *why_not_encrypted(const struct init_input *in) {
        const struct config *c = in->config;

        if (c->encryption_keys.active)
                return "keys.encryption.active is " KEY_IDENTITY;
        switch (encryption_obstacle(in->ctx.root, c)) {
        case ENCRYPTION_OWN_PROVIDER:
                return "the API server has your own --" KEY_FLAG;
        case ENCRYPTION_EXTERNAL_ETCD:
                return "they are in an external etcd, whose backups would lack the key. To encrypt them, run "
                       "`triarch secrets-encrypt enable`";
        case ENCRYPTION_NO_OBSTACLE:
                break;
        }
        if (in->target == INIT_NEW_CLUSTER)
                return NULL;
        if (in->target == INIT_EXISTING_DATA)
                return "etcd already has data. To encrypt them, run `triarch secrets-encrypt enable`";
        return "this run does not create the API server's manifest. To encrypt them, run `triarch "
               "secrets-encrypt enable`";
}

/* Restored data beside a restored key ring probably needs a key. Without it, the API server never becomes
 * ready, and a second init could not add the key. */
static int refuse_unnamed_key(const struct init_input *in, struct error *e) {
        CLEANUP(ring_files_done) struct ring_files files = { 0 };
        const struct config *c = in->config;

        if (in->target != INIT_EXISTING_DATA || in->ctx.guess || c->encryption_keys.active ||
            encryption_obstacle(in->ctx.root, c) == ENCRYPTION_OWN_PROVIDER)
                return 0;
        ring_files_load(in->ctx.root, c->cert_dir, &files);
        if (files.n == 0)
                return 0;
        return error_set(
                e, EXIT_PREFLIGHT,
                "%s has etcd data, and %s/" KEY_RING_DIR " has encryption keys, but the configuration "
                "names no key. Set `keys: {encryption: {active: ID}}` in the AgentConfiguration. ID is "
                "the key of that data, such as %s, or " KEY_IDENTITY " if its Secrets are plain text",
                c->etcd_data_dir, c->cert_dir, files.v[0].id.v);
}

static int default_encryption(struct init_input *in, struct error *e) {
        struct config *c = in->config;
        const struct key_state given = key_state_of(c);
        const char *why;
        int r;

        if (c->profile == PROFILE_HARDENED || !key_state_is_off(&given) || in->ctx.one_phase ||
            in->target == INIT_STORED_CLUSTER || in->target == INIT_EXISTING_MANIFEST)
                return encryption_at_init(in->ctx.root, c, c->profile == PROFILE_HARDENED, &in->ring, e);
        if ((r = refuse_unnamed_key(in, e)) < 0)
                return r;
        why = in->not_encrypted = why_not_encrypted(in);
        /* `active: identity` is not stored, because a cluster without encryption has no field `keys`. */
        if (key_state_put(&given, c) < 0)
                return error_memory(e);
        return encryption_at_init(in->ctx.root, c, !why, &in->ring, e);
}

int init_defaults_apply(struct init_input *in, struct error *e) {
        in->target = init_target_find(in);
        init_default_kubelets(in);
        init_default_policies(in, has_etcd_data(in->ctx.root, in->config));
        return default_encryption(in, e);
}

void init_defaults_print(const struct init_input *in) {
        const struct key_state keys = key_state_of(in->config);

        if (in->ctx.one_phase || in->target == INIT_STORED_CLUSTER)
                return;
        if (!key_state_is_off(&keys))
                progress_print(
                        "[init] Secrets are encrypted in etcd. triarch's snapshots contain the key. With an "
                        "etcdctl backup, also keep a copy of %s/" KEY_RING_DIR,
                        in->config->cert_dir);
        else if (in->not_encrypted)
                progress_print("[init] triarch does not encrypt Secrets, because %s", in->not_encrypted);
        if (in->unmanaged_kubelets)
                progress_print("[init] triarch does not sign or verify the kubelets' serving certificates, "
                               "because %s",
                               in->unmanaged_kubelets);
        if (in->ignored_policies)
                progress_print("[init] triarch does not enforce NetworkPolicies, because %s",
                               in->ignored_policies);
}
