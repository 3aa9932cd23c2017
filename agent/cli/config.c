#include "agent/base/opt.h"
#include "agent/cli/command.h"
#include "agent/config/settings.h"

static const char usage[] =
        "Usage: triarch config show | diff | apply -f FILE | undo | adopt\n"
        "       triarch config print-defaults\n"
        "       triarch config validate FILE [-o json]\n"
        "       triarch config migrate [--old-config FILE] [--new-config FILE]\n"
        "       triarch config images list|pull|save|load ...\n\n"
        "show, diff, apply, undo and adopt manage the configuration of all masters; see\n"
        "`triarch config apply --help`.\n"
        "print-defaults prints a commented configuration with all default values.\n"
        "validate checks FILE as init and the agent do, and reports the location of an error.\n"
        "migrate converts kubeadm's v1beta3 to v1beta4. Comments are not preserved.\n"
        "images manages container images; see `triarch config images --help`.";

int cmd_config(int argc, char **argv) {
        const char *old_file = NULL, *new_file = NULL;
        const struct opt table[] = {
                { "old-config", 0, OPT_STRING, &old_file, "FILE",
                  "migrate: input file; default: standard input" },
                { "new-config", 0, OPT_STRING, &new_file, "FILE",
                  "migrate: output file, which must not exist; default: standard output" },
                { 0 },
        };
        struct common common;
        struct error e;
        int n, r;

        if (argc > 1 && !strcmp(argv[1], "images"))
                return cmd_images(argc - 1, argv + 1);
        if (argc > 1 && config_change_has(argv[1]))
                return cmd_config_change(argc - 1, argv + 1);
        r = opt_parse(argc, argv, usage, table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        n = common.n_args;
        if (n == 1 && !strcmp(common.args[0], "migrate") && !common.json)
                return cmd_config_migrate(old_file, new_file);
        if (n == 2 && !strcmp(common.args[0], "migrate")) {
                error_set(&e, EXIT_INPUT,
                          "config migrate takes no arguments. Specify the files with --old-config and "
                          "--new-config");
                return error_print(&e);
        }
        if (old_file || new_file) {
                error_set(&e, EXIT_INPUT,
                          "--old-config and --new-config can only be used with `config migrate`");
                return error_print(&e);
        }
        if (n == 1 && !strcmp(common.args[0], "print-defaults") && !common.json) {
                fputs(config_defaults_text(), stdout);
                return EXIT_DONE;
        }
        if (n == 2 && !strcmp(common.args[0], "validate"))
                return cmd_config_validate(common.args[1], common.json);
        error_set(&e, EXIT_INPUT,
                  "expected `config print-defaults`, `config validate FILE [-o json]`, `config migrate`, "
                  "`config images ...`, or one of show, diff, apply, undo and adopt");
        return error_print(&e);
}
