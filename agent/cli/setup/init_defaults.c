#include "agent/cli/setup/init_defaults.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/setup/init_kubelets.h"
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

static int default_encryption(struct init_input *in, struct error *e) {
        struct config *c = in->config;

        return encryption_at_init(in->ctx.root, c, c->profile == PROFILE_HARDENED, &in->ring, e);
}

int init_defaults_apply(struct init_input *in, struct error *e) {
        in->target = init_target_find(in);
        init_default_kubelets(in);
        return default_encryption(in, e);
}
