#include "agent/base/clients/curl.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/adopt/finish.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/setup/init/phase_kube.h"

static bool describes_master(const struct adopt_input *in) {
        return in->kubeadm_config || in->keepalived_conf || in->unit || in->flags.node_name ||
               in->flags.advertise_address || in->flags.patches || in->flags.ignore_preflight_errors;
}

static int parse(int argc, char **argv, struct adopt_input *in, struct error *e) {
        const struct binding table[] = {
                { "kubeadm-config", &in->kubeadm_config },
                { "keepalived-conf", &in->keepalived_conf },
                { "keepalived-unit", &in->unit },
                { "node-name", &in->flags.node_name },
                { "apiserver-advertise-address", &in->flags.advertise_address },
                { "patches", &in->flags.patches },
                { "ignore-preflight-errors", &in->flags.ignore_preflight_errors },
                { "dry-run", &in->dry_run },
                { "undo", &in->undo },
                { "finish", &in->finish },
                { "service", &in->service },
                { 0 },
        };
        int r = command_parse(argc, argv, "adopt", table, &in->common, e);

        if (r != 0)
                return r;
        if (in->common.n_args > 0)
                return error_set(e, EXIT_INPUT, "adopt: unexpected argument \"%s\"", in->common.args[0]);
        if (in->common.json)
                return error_set(e, EXIT_INPUT, "adopt does not support JSON output");
        if (in->service && argc > 2)
                return error_set(e, EXIT_INPUT, "adopt --service does not accept other options");
        if (in->finish && (in->undo || is_offline_root(in->common.root) || describes_master(in)))
                return error_set(e, EXIT_INPUT, "adopt --finish can be combined only with --dry-run");
        if (in->undo && in->dry_run)
                return error_set(e, EXIT_INPUT, "adopt: --undo and --dry-run cannot be used together");
        if (in->undo && is_offline_root(in->common.root))
                return error_set(e, EXIT_INPUT,
                                 "adopt --undo does not support --root: it operates on the running machine");
        return 0;
}

static void adopt_done(struct adopt *a) {
        config_free(a->config);
        keepalived_conf_free(a->keepalived);
}

static int print_config(const struct adopt *a, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        if (config_render(a->config, false, &text, &size) < 0)
                return error_memory(e);
        printf("%s", text);
        return 0;
}

/* Creates the ClusterRoleBinding for kubelet access. A failure is only a warning, because this master
 * works without the binding. `join` creates it too, but only after its API server has started. */
static void allow_kubelet_access(struct adopt *a) {
        struct error why = { 0 };

        a->ctx.binds_admins = true; /* an old admin.conf needs no binding, but a renewed one does */
        if (phase_kubelet_access(&a->ctx, "adopt", &why) < 0)
                clean_line(stderr,
                           "triarch: warning: failed to create the ClusterRoleBinding "
                           "kubeadm:apiserver-kubelet-client: %s. The next master that joins creates it",
                           why.message);
}

static int adopt(const struct adopt_input *in, struct error *e) {
        CLEANUP(adopt_done) struct adopt a = { .in = in, .root = in->common.root };
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = adopt_load(&a, e)) < 0 || (r = adopt_check(&a, e)) < 0)
                return r;
        if (in->dry_run)
                return print_config(&a, e);
        if ((r = phase_lock(a.root, &lock, e)) < 0 || (r = adopt_run(&a, e)) < 0)
                return r;
        allow_kubelet_access(&a);
        return 0;
}

static int undo(const struct adopt_input *in, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase_lock("", &lock, e);

        if (r < 0)
                return r;
        return adopt_undo(in, e);
}

static int run(const struct adopt_input *in, struct error *e) {
        if (in->service)
                return finish_serve(e);
        if (in->finish)
                return finish_run(in->dry_run, e);
        return in->undo ? undo(in, e) : adopt(in, e);
}

int cmd_adopt(int argc, char **argv) {
        struct adopt_input in = { 0 };
        struct error e = { .status = EXIT_FAILED };
        int r = parse(argc, argv, &in, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && geteuid() != 0 && !is_offline_root(in.common.root))
                r = error_set(&e, EXIT_FAILED,
                              "adopt changes this machine's services. Run the command as root");
        if (r == 0) {
                curl_global_init(CURL_GLOBAL_DEFAULT);
                r = run(&in, &e);
                curl_global_cleanup();
        }
        fflush(stdout); /* an error refers to the lines before it */
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
