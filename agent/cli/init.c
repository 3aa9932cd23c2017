#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/suggest.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/flannel.h"
#include "agent/base/config/schedule.h"
#include "agent/base/util/text.h"
#include "agent/cli/bundle_keys.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/source.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/init/run_options.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/file_set.h"
#include "agent/state/render/live_config.h"
#include <errno.h>

/* The parsed command line. The strings point into argv. */
struct init {
        struct common common;
        struct config_flags flags;
        const char *config_file;
        char own_file[PATH_MAX]; /* backs config_file if a phase uses this master's own file */
        bool skip_token, schedule_on_masters;
        struct bundle_source bundle;
};

static int parse(int argc, char **argv, struct init *in, struct error *e) {
        struct config_flags *f = &in->flags;
        const struct binding table[] = {
                { "config", &in->config_file },
                { "vip", &f->vip },
                { "profile", &f->profile },
                { "interface", &f->interface },
                { "node-name", &f->node_name },
                { "apiserver-advertise-address", &f->advertise_address },
                { "apiserver-bind-port", &f->bind_port },
                { "apiserver-cert-extra-sans", &f->cert_sans },
                { "control-plane-endpoint", &f->control_plane_endpoint },
                { "kubernetes-version", &f->kubernetes_version },
                { "image-repository", &f->image_repository },
                { "pod-network-cidr", &f->pod_subnet },
                { "service-cidr", &f->service_subnet },
                { "service-addresses", &f->service_addresses },
                { "service-dns-domain", &f->dns_domain },
                { "cert-dir", &f->cert_dir },
                { "cri-socket", &f->cri_socket },
                { "patches", &f->patches },
                { "dry-run", &f->dry_run },
                { "skip-phases", &f->skip_phases },
                { "ignore-preflight-errors", &f->ignore_preflight_errors },
                { "bundle", &in->bundle.file },
                { "download", &in->bundle.download },
                { "mirror", &in->bundle.recipe.mirror },
                { "digests", &in->bundle.recipe.digests },
                { "schedule-on-masters", &in->schedule_on_masters },
                { "token-ttl", &f->token_ttl },
                { "skip-token-print", &in->skip_token },
                { 0 },
        };
        int r = command_parse(argc, argv, "init", table, &in->common, e);

        return r == 0 ? opt_refuse(&in->common, OPT_NO_JSON, "init", e) : r;
}

static void list_phases(void) {
        const struct phase *p;

        puts("init runs these phases in order. Use `triarch init phase NAME [SUB-PHASE]` to run only one:\n");
        for (size_t i = 0; (p = phase_at(i)); i++) {
                char sub[64];

                printf("  %-20s %s\n", p->name, p->help);
                for (size_t k = 0; phase_sub(p, k, sub); k++)
                        printf("    /%s\n", sub);
        }
}

static int unknown_phase(const char *name, struct error *e) {
        char list[256] = "";
        const struct phase *p;

        for (size_t i = 0; (p = phase_at(i)); i++) {
                if (suggest_distance(name, p->name) < SUGGEST_FAR)
                        return error_set(e, EXIT_INPUT,
                                         "unknown phase \"%s\". Did you mean `triarch init phase %s`?", name,
                                         p->name);
                text_append(list, sizeof list, "%s%s", i ? ", " : "", p->name);
        }
        return error_set(e, EXIT_INPUT, "unknown phase \"%s\". Available phases: %s", name, list);
}

static const char *sub_phases(const struct phase *p, char out[512]) {
        char sub[64];

        snprintf(out, 512, "%s", p->sub ? "" : "none");
        for (size_t i = 0; phase_sub(p, i, sub); i++)
                text_append(out, 512, "%s%s", i ? ", " : "", sub);
        return out;
}

/* Selects the phase from the arguments "phase", NAME and SUB-PHASE. Without a NAME, *ret_p stays NULL and
 * the caller lists the phases. */
static int pick_phase(const struct init *in, const struct phase **ret_p, const char **ret_sub,
                      struct error *e) {
        const struct phase *p;
        char list[512];

        if (in->common.n_args < 2)
                return 0;
        if (!(p = phase_find(in->common.args[1])))
                return unknown_phase(in->common.args[1], e);
        if (in->common.n_args > 3)
                return error_set(e, EXIT_INPUT, "unexpected argument \"%s\"", in->common.args[3]);
        if (in->common.n_args == 3 && !phase_has_sub(p, in->common.args[2]))
                return error_set(e, EXIT_INPUT, "phase %s has no sub-phase \"%s\". Available sub-phases: %s",
                                 p->name, in->common.args[2], sub_phases(p, list));
        if (in->common.n_args == 2 && p->sub)
                return error_set(e, EXIT_INPUT, "phase %s requires a sub-phase. Available sub-phases: %s",
                                 p->name, sub_phases(p, list));
        *ret_p = p;
        *ret_sub = in->common.n_args == 3 ? in->common.args[2] : NULL;
        return 0;
}

static void warn(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stderr, "triarch: warning: %s", text);
}

/* Makes a single phase use this master's stored configuration, unless the command line specifies a file, a
 * VIP or an endpoint. The configuration of an agent without Kubernetes is not used, because it does not
 * describe a master. */
static int use_own_config(struct init *in, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        const struct config_flags *f = &in->flags;
        int r;

        if (in->config_file || f->vip || f->control_plane_endpoint ||
            !root_has(in->common.root, TRIARCH_CONFIG_FILE) ||
            root_path(in->own_file, in->common.root, TRIARCH_CONFIG_FILE) < 0)
                return 0;
        if ((r = config_load(in->own_file, NULL, &c, e)) == 0 && c->cluster)
                in->config_file = in->own_file;
        return r;
}

/* Returns the version that replaces the default, or NULL. A second init must not follow a kubelet that was
 * upgraded since the first one. A stored version above the default is found by live_config_upgraded(). */
static const char *replace_default_version(const char *root, char out[TMPL_VERSION_SIZE], bool *ret_stored) {
        const char *kubelet = *root ? NULL : preflight_kubelet_fallback(out); /* --root: another machine */
        char path[PATH_MAX];
        CLEANUP(config_freep) struct config *own = NULL;
        struct error unused;

        *ret_stored = root_path(path, root, TRIARCH_CONFIG_FILE) == 0 &&
                      config_load(path, NULL, &own, &unused) == 0 && own->cluster;
        if (!*ret_stored || (kubelet && !strcmp(kubelet, own->kubernetes_version)))
                return kubelet;
        if (live_config_compare(own->kubernetes_version, CONFIG_DEFAULT_VERSION) >= 0)
                return NULL;
        snprintf(out, TMPL_VERSION_SIZE, "%s", own->kubernetes_version);
        return out;
}

/* Loads the configuration. Unless it names a Kubernetes version, that is the version of the bundle, or else
 * one that suits the installed kubelet. */
static int load_with_version(const struct init *in, struct config_flags *flags, struct config **ret,
                             struct error *e) {
        char version[TMPL_VERSION_SIZE];
        bool stored = false;
        int r;

        if (in->bundle.file)
                flags->kubelet_version = in->bundle.bundle.version;
        else if (!flags->kubernetes_version)
                flags->kubelet_version = replace_default_version(in->common.root, version, &stored);
        r = config_load(in->config_file, flags, ret, e);
        flags->kubelet_version = NULL;
        if (r < 0)
                return r;
        if (!stored && !in->bundle.file)
                preflight_kubelet_print_fallback(*ret);
        return bundle_source_check(&in->bundle, *ret, e);
}

/* Only a new cluster takes the bundle's manifests from init. */
static int inherit_content(const struct init *in, const struct config *stored, struct config *c) {
        const struct manifest_set *given = &in->bundle.manifests;
        int r = config_inherit_content(c, stored);

        if (r < 0 || !given->n)
                return r;
        if (!stored)
                return config_set_text(&c->bundle.manifests, given->ref);
        if (!c->bundle.manifests || strcmp(c->bundle.manifests, given->ref) != 0)
                warn(NULL, "the cluster does not get this bundle's manifests. To apply them, run `triarch "
                           "config apply --bundle FILE`");
        return 0;
}

static int inherit_stored(const struct init *in, struct config *c) {
        CLEANUP(config_freep) struct config *stored = NULL;
        char path[PATH_MAX];
        struct error unused;

        if (root_path(path, in->common.root, TRIARCH_CONFIG_FILE) == 0)
                (void)config_load(path, NULL, &stored, &unused);
        config_inherit_automation(c, stored && stored->cluster ? stored : NULL);
        return config_inherit_bundle_keys(c, stored) < 0
                       ? -ENOMEM
                       : inherit_content(in, stored && stored->cluster ? stored : NULL, c);
}

static int verify_bundle(const struct init *in, struct error *e) {
        CLEANUP(config_freep) struct config *cluster = NULL;
        int r = bundle_source_given(&in->bundle) ? bundle_keys_config(in->common.root, &cluster, e) : 0;

        return cluster ? bundle_source_verify(&in->bundle, cluster, e) : r;
}

/* Loads and validates the configuration, so that invalid input is rejected before anything is written. */
static int load(const struct init *in, bool placeless, struct config **ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct config_flags flags = in->flags;
        int r;

        flags.any_address = placeless;
        flags.runs = in->config_file == in->own_file;
        if ((r = load_with_version(in, &flags, &c, e)) < 0 || (r = verify_bundle(in, e)) < 0)
                return r;
        if (inherit_stored(in, c) < 0)
                return error_memory(e);
        if (in->schedule_on_masters)
                config_schedule_on_masters(c);
        if (placeless) {
                *ret = TAKE_PTR(c);
                return 0;
        }
        if (!*in->common.root)
                r = config_resolve(c, e);
        config_warnings(c, warn, NULL);
        if (r < 0)
                return r;
        if ((r = phase_check_skips(c, e)) < 0)
                return r;
        *ret = TAKE_PTR(c);
        return 0;
}

static void print_next_steps(const struct config *c) {
        if (!c->taints_given)
                puts("\nMasters run no applications. Join a worker, or allow pods on the masters:\n\n"
                     "  kubectl taint nodes --all node-role.kubernetes.io/control-plane:NoSchedule-");
        puts("\nTo use the cluster, run as root:\n\n"
             "  export KUBECONFIG=" KUBE_ADMIN_CONF "\n"
             "  kubectl get nodes\n\n"
             "To use it as a regular user, first run as that user:\n\n"
             "  mkdir -p ~/.kube && sudo install -m 600 -o $USER " KUBE_ADMIN_CONF " ~/.kube/config\n\n"
             "To check the control plane, run: triarch status");
}

/* The phase install also prepares a machine that has no configuration yet, such as one for `triarch recover`.
 */
static bool is_placeless(const struct init *in, const struct phase *p, const char *sub) {
        return p && (phase_placeless(p, sub) ||
                     (p->run == phase_install && !root_has(in->common.root, TRIARCH_CONFIG_FILE)));
}

static bool installs(const struct config *c, const struct phase *only) {
        return only ? only->run == phase_install : phase_will_run(c, "install");
}

/* Keeps what a repeated init must not change. The control plane's timeout also sets the startup probes in the
 * manifests, so a new timeout applies only to the wait. */
static void keep_stored_settings(const char *root, struct config *c) {
        CLEANUP(config_freep) struct config *stored = NULL;
        char path[PATH_MAX];
        struct error unused;

        if (root_path(path, root, TRIARCH_CONFIG_FILE) < 0 || config_load(path, NULL, &stored, &unused) < 0)
                return;
        if (config_keep_flannel(stored, c))
                warn(NULL, "this cluster takes flannel's images from imageRepository. To change that to "
                           "flannel.imageRepository, use `triarch config apply`");
        if (run_options_same_cluster(stored, c))
                c->timeouts.control_plane_us = stored->timeouts.control_plane_us;
}

static int run_phases(struct phase_ctx *ctx, const struct phase *p, const char *sub, uint32_t wait_us,
                      struct error *e) {
        int r;

        if (ctx->bundle && !installs(ctx->config, p))
                warn(NULL, "nothing is installed from --bundle or --download, because the phase install does "
                           "not run");
        r = p ? p->run(ctx, sub, e) : phase_run_all(ctx, wait_us, e);
        if (r == 0 && ctx->config->dry_run)
                return output_finish_dry(ctx, "init", e);
        if (p || r < 0)
                return r;
        if (!ctx->made && !ctx->unit_changes)
                printf("This machine is already initialized: nothing was changed, and %u files are up to "
                       "date.\n",
                       ctx->kept);
        else if (*ctx->root)
                printf("Files under %s: %u created, %u already existed.\n", ctx->root, ctx->made, ctx->kept);
        else
                print_next_steps(ctx->config);
        return 0;
}

static int init_run(struct init *in, const struct phase *p, const char *sub, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(file_set_done) struct file_set files = { 0 };
        CLEANUP(manifest_set_done) struct manifest_set manifests = { 0 };
        CLEANUP(ring_done) struct ring ring = { 0 };
        CLEANUP(closep) int lock = -1;
        struct phase_ctx ctx = { .root = in->common.root,
                                 .skip_token = in->skip_token,
                                 .verbose = in->common.verbose };
        bool placeless = is_placeless(in, p, sub);
        uint32_t wait_us;
        int r;

        if (p && !placeless && (r = use_own_config(in, e)) < 0)
                return r;
        if ((r = load(in, placeless, &c, e)) < 0 ||
            (!placeless &&
             ((r = file_set_import(ctx.root, c, &files, e)) < 0 ||
              (r = manifest_set_import(c, &manifests, e)) < 0 ||
              (r = encryption_at_init(ctx.root, c, c->profile == PROFILE_HARDENED, &ring, e)) < 0)))
                return r;
        if (c->witness && !p)
                return error_set(e, EXIT_INPUT,
                                 "a witness (witness: true) cannot initialize a cluster. Run `triarch init` "
                                 "on a master, then run `triarch join --witness` on this machine");
        wait_us = c->timeouts.control_plane_us;
        if (!p)
                keep_stored_settings(ctx.root, c);
        ctx.config = c;
        ctx.files = &files;
        ctx.ring = &ring;
        ctx.manifests = &manifests;
        ctx.placeless = placeless;
        ctx.one_phase = p != NULL;
        ctx.bundle = bundle_source_given(&in->bundle) ? &in->bundle : NULL;
        ctx.gets = ctx.bundle ? bundle_install_needs(&ctx) | PHASE_GETS_IMAGES : 0;
        if (!placeless &&
            ((r = live_config_upgraded(&ctx, &c, e)) < 0 || (r = render_validate(&ctx, e)) < 0 ||
             (r = render_warnings(&ctx, warn, NULL, e)) < 0))
                return r;
        if ((r = retired_refuse(ctx.root, e)) < 0)
                return r;
        if (c->dry_run) /* a dry run does not even create the lock file */
                return run_phases(&ctx, p, sub, wait_us, e);
        /* A user who cannot take the lock cannot write files either. Continue, so that preflight reports
         * this under the check's name. */
        if ((r = phase_lock(ctx.root, &lock, e)) < 0 && (p || r != -EACCES))
                return r;
        if (lock >= 0)
                phase_sweep(ctx.root, c->cert_dir);
        return run_phases(&ctx, p, sub, wait_us, e);
}

int cmd_init(int argc, char **argv) {
        struct init in = { .flags = { .cluster = true } };
        const struct phase *p = NULL;
        const char *sub = NULL;
        struct error e = { .status = EXIT_FAILED };
        int r = parse(argc, argv, &in, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && in.common.n_args > 0) { /* the only subcommand is "phase" */
                r = pick_phase(&in, &p, &sub, &e);
                if (r == 0 && !p) {
                        list_phases();
                        return EXIT_DONE;
                }
        }
        if (r == 0 && (r = bundle_source_open(&in.bundle, &e)) == 0)
                r = init_run(&in, p, sub, &e);
        bundle_source_done(&in.bundle);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
