#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/setup/init/phase.h"
#include "agent/state/keys/ring.h"
#include "agent/state/members/masters.h"
#include "agent/state/render/etcd_data.h"
#include "agent/state/render/file_set.h"
#include "agent/state/render/profile.h"
#include <errno.h>
#include <sys/stat.h>

enum { ETCD_MS = 9000 };

/* Registers the first master in an external etcd, which has no member that represents it. A joining master
 * registers later. */
static int register_external(struct phase_ctx *ctx, struct error *e) {
        struct etcd_client client;
        struct etcd_files files;
        int r;

        if (ctx->join || is_offline_root(ctx->root) || !ctx->config->etcd_external.endpoints.n)
                return 0;
        if (phase_is_dry(ctx)) {
                phase_would(ctx, "etcd", "registered this master in the external etcd");
                return 0;
        }
        if ((r = etcd_own_client(ctx->config, ctx->root, ETCD_MS, &files, &client, e)) < 0)
                return r;
        r = masters_enlist_first(ctx->root, ctx->config, &client, e);
        if (r > 0)
                printf("[etcd] registered this master in the external etcd at %s\n", client.endpoint);
        return r < 0 ? r : 0;
}

/* A dry run names the shared files and never shows them, because they may be secrets. */
static int store_files(struct phase_ctx *ctx, struct error *e) {
        int r;

        if (!ctx->files || ctx->files->n == 0)
                return 0;
        if (phase_is_dry(ctx)) {
                if (!root_has(ctx->root, ctx->files->dir))
                        phase_would(ctx, "control-plane", "stored %zu shared file%s in %s", ctx->files->n,
                                    ctx->files->n == 1 ? "" : "s", ctx->files->dir);
                return 0;
        }
        if ((r = file_set_store(ctx->root, ctx->files, e)) > 0)
                phase_report(ctx, "control-plane", true, ctx->files->dir);
        return r < 0 ? r : 0;
}

/* The key is on disk before the manifest that names it. */
static int store_keys(struct phase_ctx *ctx, struct error *e) {
        const struct key_state keys = key_state_of(ctx->config);
        const char *dir = ctx->config->cert_dir;
        char path[PATH_MAX];
        int r;

        if (key_state_is_off(&keys) || !key_state_path(&keys, dir, path))
                return 0;
        if (phase_is_dry(ctx)) {
                if (!root_has(ctx->root, path))
                        phase_would(ctx, "control-plane", "stored the key that encrypts Secrets in %s/%s",
                                    dir, KEY_RING_DIR);
                return 0;
        }
        if (ctx->keyring) {
                if ((r = keyring_store(ctx->root, dir, ctx->keyring, e)) < 0)
                        return r;
        }
        if ((r = keyring_install(ctx->root, dir, &keys, e)) < 0)
                return r;
        phase_report(ctx, "control-plane", r > 0, path);
        return 0;
}

/* A repeated init must not replace a lost cluster with an empty one. */
static int refuse_missing_data(const struct phase_ctx *ctx, struct error *e) {
        struct etcd_dirs dirs;

        if (ctx->join || is_offline_root(ctx->root) || !etcd_data_find_missing("", &dirs))
                return 0;
        return error_file(e, -ENODATA, dirs.data,
                          "this master already belongs to a cluster, but its etcd data is missing. `triarch "
                          "status` shows how to get the data back");
}

static int make_private_dir(const struct phase_ctx *ctx, const char *dir, char ret_real[PATH_MAX],
                            struct error *e) {
        int r = root_path(ret_real, ctx->root, dir);

        if (r == 0 && !phase_is_dry(ctx))
                r = file_mkdir_p(ret_real, 0700);
        return r < 0 ? error_errno(e, r, dir, "failed to create the directory") : 0;
}

int phase_etcd(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        const char *dir = ctx->config->etcd_data_dir;
        char real[PATH_MAX];
        int r;

        (void)sub;
        if ((r = render_values_new(ctx, &v, e)) < 0)
                return r;
        if (!render_wanted(v, "etcd"))
                return register_external(ctx, e);
        if ((r = refuse_missing_data(ctx, e)) < 0)
                return r;
        if ((r = make_private_dir(ctx, dir, real, e)) < 0)
                return r;
        /* The mount point of a separate disk already exists, usually with mode 0755. */
        if (ctx->config->profile == PROFILE_HARDENED && !phase_is_dry(ctx)) {
                if (chmod(real, 0700) < 0)
                        return error_errno(e, -errno, dir, "failed to set the directory's mode to 0700");
        }
        if (phase_is_dry(ctx) && access(real, F_OK) < 0)
                phase_would(ctx, "etcd", "created %s/", dir);
        return output_put_template(ctx, "etcd", v, "etcd", e);
}

static const struct {
        const char *sub, *template;
} pods[] = {
        { "apiserver", "kube-apiserver" },
        { "controller-manager", "kube-controller-manager" },
        { "scheduler", "kube-scheduler" },
};

/* Creates the manifests directory on a witness. With an external etcd a witness has no static pod, and the
 * kubelet logs errors if the directory is missing. */
static int no_control_plane(const struct phase_ctx *ctx, struct error *e) {
        char real[PATH_MAX];

        return make_private_dir(ctx, KUBE_MANIFESTS_DIR, real, e);
}

int phase_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        int r;

        if (ctx->config->witness)
                return no_control_plane(ctx, e);
        if ((r = render_values_new(ctx, &v, e)) < 0 || (r = store_files(ctx, e)) < 0 ||
            (r = store_keys(ctx, e)) < 0)
                return r;
        if (phase_selects(sub, "apiserver")) {
                if ((r = profile_files_put(ctx, "control-plane", e)) < 0)
                        return r;
        }
        /* Last, because a running kubelet starts a pod as soon as its manifest appears. */
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++)
                if (phase_selects(sub, pods[i].sub))
                        if ((r = output_put_template(ctx, "control-plane", v, pods[i].template, e)) < 0)
                                return r;
        return 0;
}
