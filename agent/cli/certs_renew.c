/* triarch certs renew */
#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/certs/renewal.h"
#include "agent/cli/command.h"
#include "agent/cli/print_json.h"
#include "agent/config/context.h"
#include <errno.h>
#include <systemd/sd-daemon.h>

static const char usage[] =
        "Usage: triarch certs renew [all | NAME] [--due] [OPTIONS]\n\n"
        "Signs this master's certificates again, by the CA on its disk. NAME is as `triarch certs "
        "check-expiration`\n"
        "lists it: apiserver, etcd-server, admin.conf and so on. Subjects and SANs stay, and SANs of\n"
        "/etc/triarch/config.yaml come in addition. The file before is kept in /var/lib/triarch/certs.\n"
        "Where the CA's key is elsewhere, requests are written: FILE.csr.\n\n"
        "triarch-certs.service does this every day with --due, and before the kubelet starts.";

static const char *text_of(const json_t *o, const char *key) {
        const char *text = json_string_value(json_object_get(o, key));

        return text ? text : "";
}

static bool is(const json_t *o, const char *result) {
        return strcmp(text_of(o, "result"), result) == 0;
}

static void print(const json_t *o) {
        const char *name = text_of(o, "name"), *file = text_of(o, "file"), *end = text_of(o, "notAfter");

        if (is(o, "renewed"))
                printf("renewed %s: %s ends %.10s\n", name, file, end);
        else if (is(o, "kept"))
                printf("kept %s: %s ends %.10s, and a new one would not end later\n", name, file, end);
        else if (is(o, "requested"))
                printf("requested %s: the key of its CA is not here. It ends %.10s. Let the CA sign %s\n",
                       name, end, text_of(o, "request"));
        else
                clean_line(stderr, "triarch: %s", text_of(o, "message"));
}

/* They have their certificates in memory. */
static bool wants_restart(const json_t *o) {
        return is(o, "renewed") && (!strcmp(text_of(o, "name"), "controller-manager.conf") ||
                                    !strcmp(text_of(o, "name"), "scheduler.conf"));
}

static bool has_failed(const json_t *list) {
        const json_t *o;
        size_t i;

        json_array_foreach(list, i, o) {
                if (is(o, "failed") || json_is_true(json_object_get(o, "overdue")))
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
                restart = restart || wants_restart(o);
        }
        if (json_array_size(list) == 0)
                puts("nothing is due");
        if (restart && !order->due && !*order->root)
                puts("kube-controller-manager and kube-scheduler read theirs when they start. They are "
                     "restarted, one master after the other: `triarch upkeep status`");
        return has_failed(list) ? EXIT_FAILED : EXIT_DONE;
}

static int run(struct renewal_order *order, const char *config_file, bool json, struct error *e) {
        const struct config_flags flags = { .runs = true, .any_address = true };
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
                                 "%s: this agent keeps an address for other services: there is no "
                                 "Kubernetes here",
                                 file);
        r = order->due ? phase_lock_try(order->root, &lock, e) : phase_lock(order->root, &lock, e);
        if (r == -EBUSY && order->due) {
                puts("init, join or reset is at work here: certificates are looked at the next time");
                return EXIT_DONE;
        }
        if (r < 0)
                return r;
        if (!*order->root)
                config_resolve(c, &unused); /* before the network is up the SANs that are there do */
        order->config = c;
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
        const struct opt table[] = {
                { "due", 0, OPT_FLAG, &order.due, NULL,
                  "only those whose time has come: two thirds of their life are over" },
                { "config", 0, OPT_STRING, &config_file, "FILE", "default " TRIARCH_CONFIG_FILE },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = opt_parse(argc, argv, usage, table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && common.n_args > 1)
                r = error_set(&e, EXIT_INPUT, "one name at a time, or `all`");
        if (r < 0)
                return error_print(&e);
        order.root = common.root;
        order.name = common.n_args == 1 && strcmp(common.args[0], "all") != 0 ? common.args[0] : NULL;
        r = run(&order, config_file, common.json, &e);
        if (r == EXIT_DONE)
                sd_notify(0, "READY=1"); /* where nothing was to be done, nobody has said so yet */
        return r < 0 ? error_print(&e) : r;
}
