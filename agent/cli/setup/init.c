#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/suggest.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/flannel.h"
#include "agent/base/config/schedule.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/cli/command.h"
#include "agent/cli/common/bundle_keys.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/parse.h"
#include "agent/cli/setup/init_defaults.h"
#include "agent/lifecycle/node/phases.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/source.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/init/run_options.h"
#include "agent/setup/journal/installed.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/live_config.h"
#include "templates/releases.h"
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

        if (r != 0)
                return r;
        return opt_refuse(&in->common, OPT_NO_JSON, "init", e);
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

static bool describes_cluster(const struct init *in) {
        return in->config_file || in->flags.vip || in->flags.control_plane_endpoint;
}

/* Makes a single phase use this master's stored configuration, unless the command line specifies a file, a
 * VIP or an endpoint. The configuration of an agent without Kubernetes is not used, because it does not
 * describe a master. */
static int use_own_config(struct init *in, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if (describes_cluster(in))
                return 0;
        if (!root_has(in->common.root, TRIARCH_CONFIG_FILE) ||
            root_path(in->own_file, in->common.root, TRIARCH_CONFIG_FILE) < 0)
                return 0;
        r = config_load(in->own_file, NULL, &c, e);
        if (r == 0 && c->cluster)
                in->config_file = in->own_file;
        return r;
}

static int verify_bundle(const struct init *in, struct error *e) {
        CLEANUP(config_freep) struct config *cluster = NULL;
        int r = bundle_source_given(&in->bundle) ? bundle_keys_config(in->common.root, &cluster, e) : 0;

        if (!cluster)
                return r;
        return bundle_source_verify(&in->bundle, cluster, e);
}

static int load(const struct init *in, struct init_input *input, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        const char *name = in->config_file ? config_file_name(in->config_file) : "";
        struct config_flags flags = in->flags;
        size_t size = 0;
        int r;

        flags.any_address = input->ctx.needs_no_address;
        flags.in_use = in->config_file == in->own_file;
        if (in->config_file) {
                if ((r = config_read_file(in->config_file, &text, &size, e)) < 0)
                        return r;
        }
        if ((r = init_input_parse(input, text ? text : "", size, name, &flags, e)) < 0)
                return r;
        if (!in->bundle.file && !(input->stored && input->stored->cluster))
                preflight_kubelet_print_fallback(input->config);
        if (in->schedule_on_masters)
                config_schedule_on_masters(input->config);
        return verify_bundle(in, e);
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
static bool needs_no_address(const struct init *in, const struct phase *p, const char *sub) {
        return p && (phase_needs_no_address(p, sub) ||
                     (p->installs && !root_has(in->common.root, TRIARCH_CONFIG_FILE)));
}

static bool binds_admins(const struct phase *p, const char *sub) {
        return !strcmp(p->name, "upload-config") && phase_selects(sub, "kubeadm");
}

static bool installs(const struct config *c, const struct phase *only) {
        return only ? only->installs : phase_will_run(c, "install");
}

/* Keeps what a repeated init must not change. The control plane's timeout also sets the startup probes in the
 * manifests, so a new timeout applies only to the wait. */
static void keep_stored_settings(const struct config *stored, struct config *c) {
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
        if (!snapshot_exists(ctx->root, ctx->config))
                snapshot_save_or_warn(ctx->root, ctx->config);
        if (!ctx->made && !ctx->unit_changes)
                printf("This machine is already initialized: nothing was changed, and %u files are up to "
                       "date.\n",
                       ctx->kept);
        else if (is_offline_root(ctx->root))
                printf("Files under %s: %u created, %u already existed.\n", ctx->root, ctx->made, ctx->kept);
        else
                print_next_steps(ctx->config);
        return 0;
}

/* Completes and validates the configuration, so that invalid input is rejected before anything is written. */
static int prepare(struct init_input *input, struct error *e) {
        struct phase_ctx *ctx = &input->ctx;
        char notice[TMPL_NOTICE_SIZE];
        int r;

        if (!is_offline_root(ctx->root)) {
                if ((r = init_input_resolve(input, e)) < 0)
                        return r;
        }
        if ((r = init_input_import(input, e)) < 0)
                return r;
        if (input->stored && !ctx->one_phase)
                keep_stored_settings(input->stored, input->config);
        if ((r = live_config_upgraded(ctx, &input->config, e)) < 0)
                return r;
        if (!ctx->one_phase && tmpl_end_of_life_notice(input->config->kubernetes_version, time(NULL), notice))
                warn(NULL, notice);
        return init_input_check(input, e);
}

static int init_run(struct init *in, const struct phase *p, const char *sub, struct error *e) {
        CLEANUP(init_input_done) struct init_input input = { .warn = warn };
        CLEANUP(closep) int lock = -1;
        struct phase_ctx *ctx = &input.ctx;
        uint32_t wait_us;
        int r;

        *ctx = (struct phase_ctx){ .root = in->common.root,
                                   .bundle = bundle_source_given(&in->bundle) ? &in->bundle : NULL,
                                   .needs_no_address = needs_no_address(in, p, sub),
                                   .one_phase = p != NULL,
                                   .binds_admins = !p || binds_admins(p, sub),
                                   .skip_token = in->skip_token,
                                   .verbose = in->common.verbose };
        if (!is_offline_root(ctx->root)) {
                if ((r = installed_refuse_clone(0, e)) < 0)
                        return r;
        }
        if (p && !ctx->bundle && !describes_cluster(in) && node_has_phase(ctx->root, p->name))
                return node_run_phase(ctx->root, &(struct node_phase){ p->name, sub, in->flags.dry_run }, e);
        if (ctx->one_phase && !ctx->needs_no_address) {
                if ((r = use_own_config(in, e)) < 0)
                        return r;
        }
        if ((r = load(in, &input, e)) < 0)
                return r;
        if (p && p->installs && !(input.stored && input.stored->cluster))
                config_assume_new_images(input.config); /* for the init or the recovery that follows */
        wait_us = ctx->config->timeouts.control_plane_us;
        ctx->gets = ctx->bundle ? bundle_install_needs(ctx) | PHASE_GETS_IMAGES : 0;
        if (!ctx->needs_no_address) {
                if ((r = prepare(&input, e)) < 0)
                        return r;
        }
        if ((r = retired_refuse(ctx->root, e)) < 0)
                return r;
        init_defaults_print(&input);
        if (phase_is_dry(ctx)) /* a dry run does not even create the lock file */
                return run_phases(ctx, p, sub, wait_us, e);
        r = phase_lock(ctx->root, &lock, e);
        /* A user who cannot take the lock cannot write files either. Continue, so that preflight reports
         * this under the check's name. */
        if (r == -EACCES && !ctx->one_phase)
                r = 0;
        if (r < 0)
                return r;
        if (lock >= 0)
                phase_sweep(ctx->root, ctx->config->cert_dir);
        return run_phases(ctx, p, sub, wait_us, e);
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
        if (r == 0)
                r = bundle_source_open(&in.bundle, &e);
        if (r == 0)
                r = init_run(&in, p, sub, &e);
        bundle_source_done(&in.bundle);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
