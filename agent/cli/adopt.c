#include "agent/adopt/master.h"
#include "agent/base/clean.h"
#include "agent/cli/command.h"
#include "agent/clients/curl.h"
#include "agent/init/phase_kube.h"
#include <errno.h>

static const char usage[] =
        "Usage: triarch adopt [--kubeadm-config FILE] [--keepalived-conf FILE] [--dry-run] [OPTIONS]\n"
        "       triarch adopt --undo\n\n"
        "Takes over a running master that uses kubeadm and keepalived. The command compares the running\n"
        "components with the cluster's configuration. The agent then takes over the VIP with keepalived's\n"
        "VRID, and keepalived is stopped and masked. No Kubernetes component restarts.\n"
        "Run the command on each master, and on the VIP owner last. --undo switches back to keepalived.";

static int parse(int argc, char **argv, struct adopt_input *in, struct error *e) {
        const struct opt table[] = {
                { "kubeadm-config", 0, OPT_STRING, &in->kubeadm_config, "FILE",
                  "read kubeadm's configuration from FILE instead of the cluster's ConfigMaps" },
                { "keepalived-conf", 0, OPT_STRING, &in->keepalived_conf, "FILE",
                  "keepalived's configuration; default: the static pod's, or "
                  "/etc/keepalived/keepalived.conf" },
                { "keepalived-unit", 0, OPT_STRING, &in->unit, "UNIT",
                  "unit that runs keepalived; default: the static pod, or keepalived.service" },
                { "node-name", 0, OPT_STRING, &in->flags.node_name, "NAME",
                  "node name; default: the etcd member's name, or the host name" },
                { "apiserver-advertise-address", 0, OPT_STRING, &in->flags.advertise_address, "ADDR",
                  "node IP; default: the API server's advertise address" },
                { "patches", 0, OPT_STRING, &in->flags.patches, "DIR",
                  "directory of the patches that were passed to kubeadm" },
                { "ignore-preflight-errors", 0, OPT_LIST, &in->flags.ignore_preflight_errors, "NAME,...",
                  "checks and differences to report as warnings, or \"all\"" },
                { "dry-run", 0, OPT_FLAG, &in->dry_run, NULL,
                  "run the checks and print the configuration without changing anything" },
                { "undo", 0, OPT_FLAG, &in->undo, NULL, "stop the agent and start keepalived again" },
                { 0 },
        };
        int r = opt_parse(argc, argv, usage, table, &in->common, e);

        if (r != 0)
                return r;
        if (in->common.n_args > 0)
                return error_set(e, EXIT_INPUT, "adopt: unexpected argument \"%s\"", in->common.args[0]);
        if (in->common.json)
                return error_set(e, EXIT_INPUT, "adopt does not support JSON output");
        if (in->undo && in->dry_run)
                return error_set(e, EXIT_INPUT, "adopt: --undo and --dry-run cannot be used together");
        if (in->undo && *in->common.root)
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

        return r < 0 ? r : adopt_undo(in, e);
}

int cmd_adopt(int argc, char **argv) {
        struct adopt_input in = { 0 };
        struct error e = { .status = EXIT_FAILED };
        int r = parse(argc, argv, &in, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && geteuid() != 0 && !*in.common.root)
                r = error_set(&e, EXIT_FAILED,
                              "adopt changes this machine's services. Run the command as root");
        if (r == 0) {
                curl_global_init(CURL_GLOBAL_DEFAULT);
                r = (in.undo ? undo : adopt)(&in, &e);
                curl_global_cleanup();
        }
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
