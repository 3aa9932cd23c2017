#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/base/ports.h"
#include "agent/base/rootpath.h"
#include "agent/cli/command.h"
#include "agent/init/phase.h"
#include "agent/members/retired.h"
#include "agent/preflight/checks.h"
#include "agent/render/file_set.h"
#include "agent/render/live_config.h"
#include <errno.h>

#define USAGE                                                                                                \
        "Usage: triarch init [OPTIONS]\n"                                                                    \
        "       triarch init phase [NAME [SUB-PHASE]] [OPTIONS]\n\n"                                         \
        "Makes this machine the first master. A second run changes nothing; a run that was interrupted\n"    \
        "is completed by running it again. `triarch init phase` lists the phases. On a master that is "      \
        "made\n"                                                                                             \
        "a phase needs no options: it goes by " TRIARCH_CONFIG_FILE "."

/* The command line, parsed. The strings are argv's. */
struct init {
        struct common common;
        struct config_flags flags;
        const char *config_file;
        char own_file[PATH_MAX]; /* what config_file is where a phase goes by this master's own */
        bool skip_token;
};

static int parse(int argc, char **argv, struct init *in, struct error *e) {
        struct config_flags *f = &in->flags;
        const struct opt table[] = {
                { "config", 0, OPT_STRING, &in->config_file, "FILE",
                  "configuration (triarch config print-defaults)" },
                { "vip", 0, OPT_STRING, &f->vip, "ADDR/PREFIX",
                  "the virtual address and the prefix of its network" },
                { "interface", 0, OPT_STRING, &f->interface, "IF", "interface that carries it" },
                { "node-name", 0, OPT_STRING, &f->node_name, "NAME", "default: the host name" },
                { "apiserver-advertise-address", 0, OPT_STRING, &f->advertise_address, "ADDR",
                  "this machine's own address" },
                { "apiserver-bind-port", 0, OPT_STRING, &f->bind_port, "PORT",
                  "default " PORT_TEXT(PORT_API_SERVER) },
                { "apiserver-cert-extra-sans", 0, OPT_LIST, &f->cert_sans, "NAME,...",
                  "more names and addresses for the API server's certificate" },
                { "control-plane-endpoint", 0, OPT_STRING, &f->control_plane_endpoint, "HOST[:PORT]",
                  "default: the virtual address" },
                { "kubernetes-version", 0, OPT_STRING, &f->kubernetes_version, "VERSION",
                  "of the control plane" },
                { "image-repository", 0, OPT_STRING, &f->image_repository, "NAME", "where images come from" },
                { "pod-network-cidr", 0, OPT_STRING, &f->pod_subnet, "CIDR", "network of the pods" },
                { "service-cidr", 0, OPT_STRING, &f->service_subnet, "CIDR", "network of the services" },
                { "service-dns-domain", 0, OPT_STRING, &f->dns_domain, "NAME", "default cluster.local" },
                { "cert-dir", 0, OPT_STRING, &f->cert_dir, "DIR", "default /etc/kubernetes/pki" },
                { "cri-socket", 0, OPT_STRING, &f->cri_socket, "URI", "the container runtime's socket" },
                { "patches", 0, OPT_STRING, &f->patches, "DIR",
                  "patches of the static pods and of the kubelet" },
                { "dry-run", 0, OPT_FLAG, &f->dry_run, NULL, "print what would be done, and do nothing" },
                { "skip-phases", 0, OPT_LIST, &f->skip_phases, "NAME,...",
                  "phases or phase/sub-phase to leave out" },
                { "ignore-preflight-errors", 0, OPT_LIST, &f->ignore_preflight_errors, "NAME,...",
                  "checks that only warn, or all" },
                { "token-ttl", 0, OPT_STRING, &f->token_ttl, "DURATION",
                  "of the token that is printed; default 2h" },
                { "skip-token-print", 0, OPT_FLAG, &in->skip_token, NULL, "make and print no token" },
                { 0 },
        };
        int r = opt_parse(argc, argv, USAGE, table, &in->common, e);

        return r == 0 ? opt_refuse(&in->common, OPT_NO_JSON, "init", e) : r;
}

static void list_phases(void) {
        const struct phase *p;

        puts("The phases of init, in their order; `triarch init phase NAME [SUB-PHASE]` runs one:\n");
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

        for (size_t i = 0; (p = phase_at(i)); i++)
                snprintf(list + strlen(list), sizeof list - strlen(list), "%s%s", i ? ", " : "", p->name);
        return error_set(e, EXIT_INPUT, "there is no phase \"%s\"; there are %s", name, list);
}

static const char *sub_phases(const struct phase *p, char out[512]) {
        char sub[64];

        snprintf(out, 512, "%s", p->sub ? "" : "none");
        for (size_t i = 0; phase_sub(p, i, sub); i++)
                snprintf(out + strlen(out), 512 - strlen(out), "%s%s", i ? ", " : "", sub);
        return out;
}

/* args: "phase", name, sub-phase. *ret_p stays NULL for the list. */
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
                return error_set(e, EXIT_INPUT, "phase %s has no sub-phase \"%s\"; it has %s", p->name,
                                 in->common.args[2], sub_phases(p, list));
        if (in->common.n_args == 2 && p->sub)
                return error_set(e, EXIT_INPUT, "which sub-phase of %s? One of: %s", p->name,
                                 sub_phases(p, list));
        *ret_p = p;
        *ret_sub = in->common.n_args == 3 ? in->common.args[2] : NULL;
        return 0;
}

static void warn(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stderr, "triarch: warning: %s", text);
}

/* A phase alone, without a word on the address, goes by what this master was made with. What an agent has
 * without Kubernetes makes no master. */
static int go_by_own_configuration(struct init *in, struct error *e) {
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
static const char *replace_default_version(char out[TMPL_VERSION_SIZE], bool *ret_stored) {
        const char *kubelet = preflight_kubelet_fallback(out);
        CLEANUP(config_freep) struct config *own = NULL;
        struct error unused;

        *ret_stored = config_load(TRIARCH_CONFIG_FILE, NULL, &own, &unused) == 0 && own->cluster;
        if (!*ret_stored || (kubelet && !strcmp(kubelet, own->kubernetes_version)))
                return kubelet;
        if (live_config_compare(own->kubernetes_version, CONFIG_DEFAULT_VERSION) >= 0)
                return NULL;
        snprintf(out, TMPL_VERSION_SIZE, "%s", own->kubernetes_version);
        return out;
}

/* Everything that can be wrong with the input is found here, before anything is written. */
static int load(const struct init *in, bool placeless, struct config **ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct config_flags flags = in->flags;
        char version[TMPL_VERSION_SIZE];
        bool stored = false;
        int r;

        flags.any_address = placeless;
        flags.runs = in->config_file == in->own_file;
        if (!*in->common.root && !flags.kubernetes_version) /* a tree may be for another machine */
                flags.kubelet_version = replace_default_version(version, &stored);
        if ((r = config_load(in->config_file, &flags, &c, e)) < 0)
                return r;
        if (!stored)
                preflight_kubelet_tell_fallback(c);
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

static int run_phases(struct phase_ctx *ctx, const struct phase *p, const char *sub, struct error *e) {
        int r;

        r = p ? p->run(ctx, sub, e) : phase_run_all(ctx, e);
        if (r == 0 && ctx->config->dry_run)
                return phase_finish_dry(ctx, "init", e);
        if (p || r < 0)
                return r;
        if (!ctx->made && !ctx->unit_changes)
                printf("This machine was initialised before: nothing was changed, %u files are as they "
                       "should be.\n",
                       ctx->kept);
        else if (*ctx->root)
                printf("Files under %s: %u made, %u were there.\n", ctx->root, ctx->made, ctx->kept);
        return 0;
}

static int init_run(struct init *in, const struct phase *p, const char *sub, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(file_set_done) struct file_set files = { 0 };
        CLEANUP(closep) int lock = -1;
        struct phase_ctx ctx = { .root = in->common.root,
                                 .skip_token = in->skip_token,
                                 .verbose = in->common.verbose };
        bool placeless = p && phase_placeless(p, sub);
        int r;

        if (p && !placeless && (r = go_by_own_configuration(in, e)) < 0)
                return r;
        if ((r = load(in, placeless, &c, e)) < 0 ||
            (!placeless && (r = file_set_import(ctx.root, c, &files, e)) < 0))
                return r;
        if (c->witness && !p)
                return error_set(e, EXIT_INPUT,
                                 "witness: true: a witness cannot begin a cluster; run `triarch init` on a "
                                 "master, then `triarch join --witness` here");
        ctx.config = c;
        ctx.files = &files;
        ctx.placeless = placeless;
        ctx.one_phase = p != NULL;
        if (!placeless && ((r = live_config_upgraded(&ctx, &c, e)) < 0 || (r = phase_validate(&ctx, e)) < 0 ||
                           (r = phase_warnings(&ctx, warn, NULL, e)) < 0))
                return r;
        if ((r = retired_refuse(ctx.root, e)) < 0)
                return r;
        if (c->dry_run) /* not even the lock is made */
                return run_phases(&ctx, p, sub, e);
        /* Who may not lock may not write either: preflight says so, under its name. */
        if ((r = phase_lock(ctx.root, &lock, e)) < 0 && (p || r != -EACCES))
                return r;
        if (lock >= 0)
                phase_sweep(ctx.root, c->cert_dir);
        return run_phases(&ctx, p, sub, e);
}

int cmd_init(int argc, char **argv) {
        struct init in = { .flags = { .cluster = true } };
        const struct phase *p = NULL;
        const char *sub = NULL;
        struct error e = { .status = EXIT_FAILED };
        int r = parse(argc, argv, &in, &e);
        bool phase = r == 0 && in.common.n_args > 0 && !strcmp(in.common.args[0], "phase");

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && in.common.n_args > 0 && !phase)
                r = error_set(&e, EXIT_INPUT, "unexpected argument \"%s\"", in.common.args[0]);
        if (r == 0 && phase) {
                r = pick_phase(&in, &p, &sub, &e);
                if (r == 0 && !p) {
                        list_phases();
                        return EXIT_DONE;
                }
        }
        if (r == 0)
                r = init_run(&in, p, sub, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
