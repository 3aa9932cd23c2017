#include "agent/cli/setup/init_input.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/image_policy.h"
#include "agent/base/config/image_tags.h"
#include "agent/base/config/node_ip.h"
#include "agent/base/config/reserve.h"
#include "agent/base/util/file.h"
#include "agent/cli/setup/init_defaults.h"
#include "agent/machine/host/kubelet_settings.h"
#include "agent/machine/runtime/cri_detect.h"
#include "agent/setup/init/phase_kube.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/live_config.h"
#include "pki/ossl.h"
#include "pki/pair.h"
#include "templates/releases.h"
#include <errno.h>

void init_input_done(struct init_input *in) {
        config_free(TAKE_PTR(in->config));
        config_free(TAKE_PTR(in->stored));
        file_set_done(&in->files);
        manifest_set_done(&in->manifests);
        keyring_done(&in->ring);
}

/* ---- parsing ---- */

static const struct config *stored_cluster(const struct init_input *in) {
        return in->stored && in->stored->cluster ? in->stored : NULL;
}

static bool has_version(const char *text, size_t size) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };

        if (ydocs_parse(text, size, "", &docs, NULL) < 0)
                return false; /* config_parse() reports invalid YAML */
        return *ynode_text(fields_document(&docs, "ClusterConfiguration"), "kubernetesVersion") != '\0';
}

/* Returns the version of the bundle or of an earlier init, which may have had another default, or NULL. A
 * stored version above the default is found by live_config_upgraded(). */
static const char *inherited_version(const struct init_input *in) {
        const struct config *own = stored_cluster(in);

        if (in->ctx.bundle && in->ctx.bundle->file)
                return in->ctx.bundle->bundle.version;
        if (own && live_config_compare(own->kubernetes_version, TMPL_DEFAULT_VERSION) < 0)
                return own->kubernetes_version;
        return NULL;
}

/* Returns the kubelet's version if it replaces the default, or NULL. A second init must not follow a kubelet
 * that was upgraded since the first one. */
static const char *kubelet_version(const struct init_input *in, char out[TMPL_VERSION_SIZE]) {
        const char *kubelet = is_offline_root(in->ctx.root) ? NULL : preflight_kubelet_fallback(out);
        const struct config *own = stored_cluster(in);

        if (own && kubelet && strcmp(kubelet, own->kubernetes_version) != 0)
                return NULL;
        return kubelet;
}

/* Returns the CRI socket that replaces the default, or NULL. A second init keeps the runtime of the first. */
static const char *replace_default_socket(const struct init_input *in) {
        if (stored_cluster(in))
                return in->stored->cri_socket;
        if (in->ctx.bundle && bundle_source_given(in->ctx.bundle))
                return NULL; /* a bundle installs containerd, and no other runtime can load its images */
        return cri_detect(in->ctx.root, CRI_CONTAINERD);
}

/* Only a new cluster takes the bundle's manifests from init. */
static int inherit_content(const struct init_input *in) {
        const struct manifest_set *given = in->ctx.bundle ? &in->ctx.bundle->manifests : NULL;
        struct config *c = in->config;
        int r = config_inherit_content(c, stored_cluster(in));

        if (r < 0 || !given || !given->n)
                return r;
        if (!stored_cluster(in))
                return config_set_text(&c->bundle.manifests, given->ref);
        if (!c->bundle.manifests || strcmp(c->bundle.manifests, given->ref) != 0)
                in->warn(in->userdata, "the cluster does not get this bundle's manifests. To apply them, run "
                                       "`triarch config apply --bundle FILE`");
        return 0;
}

/* Only a new cluster gets the policy, so that a repeated init finds its files unchanged. A cluster that
 * downloads is online, and keeps the kubelet's check. */
static int set_image_policy(const struct init_input *in) {
        bool added = false;
        int r = 0;

        if (stored_cluster(in))
                r = image_policy_inherit(in->config, in->stored);
        else if (in->ctx.bundle && in->ctx.bundle->file && !in->ctx.one_phase)
                r = image_policy_add(in->config, &added);
        if (added)
                progress_print("[init] " IMAGE_POLICY_NOTICE);
        return r;
}

/* Another release may have created the cluster or the bundle. */
static void choose_tags(const struct init_input *in) {
        struct config *c = in->config;

        if (stored_cluster(in)) {
                c->image_tags = in->stored->image_tags;
                return;
        }
        c->image_tags = config_tags(c);
        if (in->ctx.bundle && in->ctx.bundle->file)
                bundle_choose_tags(&in->ctx.bundle->bundle, &c->image_tags);
}

/* Only a new cluster gets the reserve. Without a stored configuration, the kubelet's file can still be there:
 * from kubeadm, from a single phase, or from an init that was interrupted. */
static int set_reserve(const struct init_input *in) {
        CLEANUP(freep) char *written = root_read(in->ctx.root, tmpl_path("kubelet-config", NULL));

        if (stored_cluster(in))
                return reserve_inherit(in->config, in->stored->kubelet_config_text);
        if (written)
                return reserve_inherit(in->config, written);
        if (!reserve_fits(in->ctx.root) || host_kubelet_enforces_reserve(in->ctx.root))
                return 0;
        return reserve_add(in->config);
}

/* The inherited settings may have been added to the cluster in another order. */
static int keep_kubelet_order(const struct init_input *in) {
        const char *stored = stored_cluster(in) ? in->stored->kubelet_config_text : NULL;
        const char *given = in->config->kubelet_config_text;
        struct tmpl_error unused;

        if (!stored || !given || tmpl_equal(stored, strlen(stored), given, strlen(given), &unused) <= 0)
                return 0;
        return config_set_text(&in->config->kubelet_config_text, stored);
}

int init_input_parse(struct init_input *in, const char *text, size_t size, const char *name,
                     const struct config_flags *flags, struct error *e) {
        const struct bundle_source *bundle = in->ctx.bundle;
        struct config_flags all = *flags;
        char version[TMPL_VERSION_SIZE], path[PATH_MAX];
        struct error unused;
        int r;

        if (root_path(path, in->ctx.root, TRIARCH_CONFIG_FILE) == 0)
                (void)config_load(path, NULL, &in->stored, &unused);
        if (!all.kubernetes_version && !has_version(text, size))
                all.kubernetes_version = inherited_version(in);
        if (!all.kubernetes_version)
                all.kubelet_version = kubelet_version(in, version);
        if (!cri_socket_is_given(all.cri_socket, text))
                all.cri_socket = replace_default_socket(in);
        if ((r = config_parse(text, size, name, &all, &in->config, e)) < 0)
                return r;
        if (bundle) {
                if ((r = bundle_source_check(bundle, in->config, e)) < 0)
                        return r;
        }
        in->ctx.config = in->config;
        choose_tags(in);
        config_inherit_automation(in->config, stored_cluster(in));
        if (config_inherit_bundle_keys(in->config, in->stored) < 0 || inherit_content(in) < 0 ||
            set_reserve(in) < 0 || set_image_policy(in) < 0 || keep_kubelet_order(in) < 0)
                return error_memory(e);
        return 0;
}

/* ---- the node IP ---- */

/* Returns the only possible node IP for which the API server's certificate is valid, or none. */
static struct vrrp_ip certified_node_ip(const struct config *c) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };
        CLEANUP(X509_freep) X509 *crt = NULL;
        const struct vip_config *vip = config_vip(c);
        struct vrrp_ip found = { 0 };
        struct pki_error unused;
        char path[PATH_MAX];

        if (!vip || root_path_below(path, "", c->cert_dir, "apiserver.crt") < 0 ||
            pki_load_cert(path, &crt, &unused) < 0 || local_addresses_read(&all) < 0)
                return found;
        for (size_t i = 0; i < all.n; i++) {
                const struct vrrp_ip *ip = &all.v[i].ip;

                if (!local_address_subnet_has(&all.v[i], &vip->addresses[0].ip) ||
                    node_ip_is_reserved(c, ip) || X509_check_ip(crt, ip->b, vrrp_ip_size(ip), 0) != 1)
                        continue;
                if (!vrrp_ip_none(&found))
                        return (struct vrrp_ip){ 0 };
                found = *ip;
        }
        return found;
}

/* An interrupted init may have written the certificates, but not yet the configuration. */
static int keep_node_ip(const struct init_input *in) {
        const struct config *stored = stored_cluster(in);
        struct config *c = in->config;
        struct vrrp_ip ip;

        if (c->advertise_address)
                return 0;
        if (stored && stored->advertise_address)
                return config_set_text(&c->advertise_address, stored->advertise_address);
        ip = certified_node_ip(c);
        return vrrp_ip_none(&ip) ? 0 : config_set_text(&c->advertise_address, vrrp_ip_text(&ip).v);
}

int init_input_resolve(struct init_input *in, struct error *e) {
        struct node_ip_use use = { .config = in->config, .master = true };
        int r;

        if (keep_node_ip(in) < 0)
                return error_memory(e);
        use.detected = !in->config->advertise_address;
        if ((r = config_resolve(in->config, e)) < 0) {
                config_warnings(in->config, in->warn, in->userdata); /* they may explain the error */
                return r;
        }
        use.address = in->config->advertise_address;
        node_ip_warnings(&use, in->warn, in->userdata);
        node_subnet_warnings(in->config, in->warn, in->userdata);
        return 0;
}

/* ---- files and checks ---- */

int init_input_import(struct init_input *in, struct error *e) {
        struct config *c = in->config;
        int r;

        config_warnings(c, in->warn, in->userdata);
        in->ctx.files = &in->files;
        in->ctx.manifests = &in->manifests;
        in->ctx.keyring = &in->ring;
        if ((r = phase_check_skips(c, e)) < 0 || (r = file_set_import(in->ctx.root, c, &in->files, e)) < 0 ||
            (r = manifest_set_import(c, &in->manifests, e)) < 0)
                return r;
        for (size_t i = 0; i < in->manifests.input.warnings.n; i++)
                in->warn(in->userdata, in->manifests.input.warnings.items[i]);
        return init_defaults_apply(in, e);
}

/* Checks that the agent can read the file that init stores. With the defaults and the detected addresses, it
 * can exceed a limit or break a rule that the operator's file does not. */
static int check_stored_form(const struct init_input *in, struct error *e) {
        const struct config_flags flags = { .any_address = true };
        CLEANUP(config_freep) struct config *again = NULL;
        CLEANUP(secret_freep) char *text = NULL;
        struct config view = *in->ctx.config; /* a shallow copy */
        struct error why;
        size_t size;

        if (in->ctx.guess)
                view.advertise_address = NULL;
        if (config_render(&view, false, &text, &size) < 0)
                return error_memory(e);
        if (size > YAML_MAX_SIZE) {
                error_set(e, EXIT_INPUT,
                          "the configuration is too large: with its defaults it takes %zu bytes, and "
                          "the limit is %d. Move large texts into files and mount them with extraVolumes",
                          size, YAML_MAX_SIZE);
                return -E2BIG;
        }
        if (config_parse(text, size, TRIARCH_CONFIG_FILE, &flags, &again, &why) < 0)
                return error_set(e, EXIT_INPUT,
                                 "the configuration is not valid with its defaults and the node IP: %.900s",
                                 why.message);
        return 0;
}

/* Finds the errors that init would otherwise report after it has started the control plane. */
static int check_objects(struct phase_ctx *ctx, struct error *e) {
        int r;

        if (ctx->one_phase || phase_kube_absent(ctx) || !ctx->config->endpoint_host)
                return 0;
        if (phase_will_run(ctx->config, "upload-config")) {
                if ((r = phase_upload_config_check(ctx, e)) < 0)
                        return r;
        }
        return phase_addon_check(ctx, e);
}

/* This is not an error, because a single master runs with such a configuration. */
static void warn_generation_size(const struct init_input *in) {
        CLEANUP(jread_decref) json_t *generation = NULL;
        struct error why;
        char text[sizeof why.message + 128];

        if (generation_new(1, in->ctx.config, NULL, &generation, &why) != -E2BIG)
                return;
        snprintf(text, sizeof text, "`triarch config apply`, upgrades and joins may fail: %s", why.message);
        in->warn(in->userdata, text);
}

int init_input_check(struct init_input *in, struct error *e) {
        int r;

        if (in->config->witness && !in->ctx.one_phase && !in->ctx.guess)
                return error_set(e, EXIT_INPUT,
                                 "a witness (witness: true) cannot initialize a cluster. Run `triarch init` "
                                 "on a master, then run `triarch join --witness` on this machine");
        if (!in->ctx.one_phase) {
                if ((r = check_stored_form(in, e)) < 0)
                        return r;
        }
        if ((r = render_validate(&in->ctx, e)) < 0 || (r = check_objects(&in->ctx, e)) < 0)
                return r;
        warn_generation_size(in);
        return render_warnings(&in->ctx, in->warn, in->userdata, e);
}
