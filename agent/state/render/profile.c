#include "agent/state/render/profile.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/profile.h"
#include "agent/base/util/file.h"
#include "agent/state/render/output.h"
#include "agent/state/render/static_pod.h"
#include "templates/data.h"
#include <errno.h>
#include <openssl/sha.h>
#include <sys/stat.h>

constexpr size_t POLICY_SIZE_MAX = 64 << 10;

static const char *const files[] = { PROFILE_ADMISSION, PROFILE_AUDIT_POLICY };

const char *profile_file(size_t i) {
        return i < ARRAY_SIZE(files) ? files[i] : NULL;
}

static bool has_files(const struct config *c) {
        return c->profile == PROFILE_HARDENED && !c->witness;
}

static const struct tmpl_data *template_of(const char *path) {
        return tmpl_data_find(strrchr(path, '/') + 1);
}

/* The SHA-256 of each policy file that a release has written, and that its template no longer matches. If you
 * change a template, add a row for the text that you replace. */
static const struct {
        const char *file, *sha256;
} outdated[] = {
        /* up to 0.6.0 */
        { PROFILE_AUDIT_POLICY, "f50ceeb6aaf6329fc82f867a2a64a29c4424d42aa2b350604a07afb9f41d5ac2" },
};

/* Tells whether an older release has written the file, and the operator has not edited it. */
static bool is_outdated(const char *root, const char *file) {
        char path[PATH_MAX], sha256[2 * SHA256_DIGEST_LENGTH + 1];
        uint8_t digest[SHA256_DIGEST_LENGTH];
        CLEANUP(freep) char *text = NULL;
        size_t size;

        if (root_path(path, root, file) < 0 || file_read(path, POLICY_SIZE_MAX, &text, &size) < 0)
                return false;
        if (!SHA256((const uint8_t *)text, size, digest))
                return false;
        hex_encode(digest, sizeof digest, sha256);
        for (size_t i = 0; i < ARRAY_SIZE(outdated); i++)
                if (!strcmp(outdated[i].file, file) && !strcmp(outdated[i].sha256, sha256))
                        return true;
        return false;
}

int profile_files_put(struct phase_ctx *ctx, const char *phase, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(files) && has_files(ctx->config) && r == 0; i++) {
                const struct tmpl_data *data = template_of(files[i]);
                CLEANUP(freep) char *text = strndup((const char *)data->text, data->size);
                const struct output_file f = {
                        .path = files[i], .mode = 0600, .text = text, .size = data->size, .yaml = true
                };

                if (!text)
                        return error_memory(e);
                if (is_outdated(ctx->root, f.path))
                        phase_report(ctx, phase, false, f.path);
                else
                        r = output_put_file(ctx, phase, &f, e);
        }
        return r;
}

int profile_files_prepare(const char *root, const struct config *c, struct error *e) {
        for (size_t i = 0; i < ARRAY_SIZE(files) && has_files(c); i++) {
                const struct tmpl_data *data = template_of(files[i]);
                char path[PATH_MAX];
                int r;

                if (root_has(root, files[i]) && !is_outdated(root, files[i]))
                        continue;
                if ((r = root_path(path, root, PROFILE_DIR)) < 0 || (r = file_mkdir_p(path, 0755)) < 0 ||
                    (r = root_path(path, root, files[i])) < 0 ||
                    (r = file_write(path, 0600, (gid_t)-1, data->text, data->size, 0)) < 0)
                        return error_errno(e, r, files[i], "failed to write");
        }
        return 0;
}

int profile_restrict_kubelet(const char *root, struct error *e) {
        const char *name;

        for (size_t i = 0; (name = tmpl_kubelet_file(i)); i++) {
                const char *file = tmpl_path(name, NULL);
                char path[PATH_MAX];
                int r = root_path(path, root, file);

                if (r == 0 && chmod(path, 0600) < 0 && errno != ENOENT)
                        r = -errno;
                if (r < 0)
                        return error_errno(e, r, file, "failed to change the mode to 0600");
        }
        return 0;
}

/* Init keeps the manifest that refers to the key, and its own checks report the file as lost. */
static bool init_finds_key_lost(const struct phase_ctx *ctx) {
        CLEANUP(static_pod_done) struct static_pod manager = {};
        const bool is_init = ctx->one_phase || ctx->binds_admins;

        if (!is_init || static_pod_load(ctx->root, "kube-controller-manager", &manager, NULL) < 0)
                return false;
        return *(static_pod_flag(&manager, "cluster-signing-key-file") ?: "");
}

int profile_validate(const struct phase_ctx *ctx, struct error *e) {
        const struct config *c = ctx->config;
        const struct name_values *args = &c->controller_manager.extra_args;

        if (ctx->join || ctx->guess || c->witness || !profile_signs_kubelets(c) ||
            !render_external_ca(ctx, "ca") || config_argument(args, "cluster-signing-key-file") ||
            config_argument(args, "cluster-signing-kubelet-serving-key-file") || init_finds_key_lost(ctx))
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "the cluster cannot sign the kubelets' serving certificates, because its CA is external "
                "(%s/ca.key does not exist). Restore that file, or set `kubeletServingCertificates: "
                "unmanaged` in the "
                "AgentConfiguration",
                c->cert_dir);
}

int profile_validate_kubelet(const struct config *c, const char *rendered, struct error *e) {
        if (c->kubelet_certs != KUBELET_CERTS_UNSET || !profile_verifies_kubelets(c) ||
            (!profile_flags_opt_out(c) && !profile_kubelet_opts_out(rendered)))
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "%s gives the kubelet a certificate file or turns serverTLSBootstrap off, but the hardened "
                "profile makes the API servers verify kubelets. Remove that setting, or set "
                "`kubeletServingCertificates: unmanaged` in the cluster's AgentConfiguration",
                profile_flags_opt_out(c) ? "nodeRegistration.kubeletExtraArgs" : "a patch");
}
