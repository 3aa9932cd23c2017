/* triarch certs renew */
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/certs/renewal.h"
#include "agent/lifecycle/features/rotation/resume.h"
#include <errno.h>
#include <systemd/sd-daemon.h>

static bool is(const json_t *o, const char *result) {
        return strcmp(json_text(o, "result"), result) == 0;
}

static void print(const json_t *o) {
        const char *name = json_text(o, "name"), *file = json_text(o, "file"),
                   *end = json_text(o, "notAfter");

        if (is(o, "renewed"))
                printf("renewed %s: %s expires on %.10s\n", name, file, end);
        else if (is(o, "repaired"))
                printf("repaired %s: %s matches the rotation of its CA again\n", name, file);
        else if (is(o, "kept"))
                printf("kept %s: %s expires on %.10s, and a new certificate would not expire later\n", name,
                       file, end);
        else if (is(o, "requested"))
                printf("requested %s: the certificate expires on %.10s, and its CA is external. Have the CA "
                       "sign %s\n",
                       name, end, json_text(o, "request"));
        else
                clean_line(stderr, "triarch: %s", json_text(o, "message"));
}

/* Returns true if the renewed file belongs to a component that reads its certificate only at startup. */
static bool needs_restart(const json_t *o) {
        return is(o, "renewed") && (!strcmp(json_text(o, "name"), "controller-manager.conf") ||
                                    !strcmp(json_text(o, "name"), "scheduler.conf"));
}

static bool has_failed(const json_t *list) {
        const json_t *o;
        size_t i;

        json_array_foreach(list, i, o) {
                if (is(o, "failed") || json_flag(o, "overdue"))
                        return true;
        }
        return false;
}

static int print_all(const json_t *list, const struct renewal_order *order) {
        bool restart = false;
        const json_t *o;
        size_t i;

        json_array_foreach(list, i, o) {
                print(o);
                restart = restart || needs_restart(o);
        }
        if (json_array_size(list) == 0)
                puts("no certificates are due for renewal");
        if (restart && !order->due && !is_offline_root(order->root))
                puts("kube-controller-manager and kube-scheduler read their certificates only at startup. "
                     "They will be restarted automatically, one master at a time. Run `triarch maintenance "
                     "status` to see the progress");
        return has_failed(list) ? EXIT_FAILED : EXIT_DONE;
}

static int run(struct renewal_order *order, const char *config_file, bool json, struct error *e) {
        const struct config_flags flags = { .in_use = true, .any_address = true };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(closep) int lock = -1;
        struct error unused;
        json_t *list = NULL;
        char file[PATH_MAX];
        int r;

        if (root_path(file, order->root, config_file) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, &flags, &c, e)) < 0)
                return r;
        if (!c->cluster && order->due)
                return EXIT_DONE;
        if (!c->cluster)
                return error_set(e, EXIT_INPUT,
                                 "no certificates to renew: %s configures a VIP for other services, without "
                                 "Kubernetes",
                                 file);
        r = order->due ? phase_lock_try(order->root, &lock, e) : phase_lock(order->root, &lock, e);
        if (r == -EBUSY && order->due) {
                puts("init, join or reset is running on this machine; the certificates will be checked on "
                     "the next run");
                return EXIT_DONE;
        }
        if (r < 0)
                return r;
        /* If the network is not up yet, the existing SANs suffice. */
        if (!is_offline_root(order->root))
                (void)config_resolve(c, &unused);
        order->config = c;
        if (order->due && !is_offline_root(order->root) && !renewal_kubelet_is_active() &&
            rotation_match_manifests(e) < 0)
                clean_line(stderr, "triarch: warning: %s%s%s", e->file, *e->file ? ": " : "", e->message);
        if ((r = renewal_run(order, &list, e)) < 0)
                return r;
        if (!json) {
                r = print_all(list, order);
                json_decref(list);
                return r;
        }
        r = has_failed(list) ? EXIT_FAILED : EXIT_DONE;
        return print_json(json_pack("{s:o}", "certificates", list), e) < 0 ? -ENOMEM : r;
}

int certs_renew(int argc, char **argv) {
        struct renewal_order order = { 0 };
        const char *config_file = TRIARCH_CONFIG_FILE;
        struct common common;
        const struct binding table[] = {
                { "due", &order.due },
                { "ignore-clock", &order.ignore_clock },
                { "config", &config_file },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "certs renew", table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && common.n_args > 1)
                r = error_set(&e, EXIT_INPUT,
                              "certs renew: too many arguments. Specify one certificate name, or `all`");
        if (r < 0 || needs_check(&common, &e) < 0)
                return error_print(&e);
        order.root = common.root;
        order.name = common.n_args == 1 && strcmp(common.args[0], "all") != 0 ? common.args[0] : NULL;
        r = run(&order, config_file, common.json, &e);
        if (r == EXIT_DONE)
                sd_notify(0, "READY=1"); /* not sent yet if there was nothing to do */
        return r < 0 ? error_print(&e) : r;
}
