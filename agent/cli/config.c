#include "agent/base/opt.h"
#include "agent/cli/command.h"
#include "agent/config/settings.h"

static const char usage[] =
        "Usage: triarch config show | diff | apply -f FILE | undo | adopt\n"
        "       triarch config print-defaults\n"
        "       triarch config validate FILE [-o json]\n"
        "       triarch config migrate [--old-config FILE] [--new-config FILE]\n"
        "       triarch config images list|pull|save|load ...\n\n"
        "show, diff, apply, undo and adopt change the configuration of all masters: see config apply "
        "--help;\n"
        "print-defaults prints a commented configuration with every default;\n"
        "validate says whether FILE is a configuration, and where not; init and agent say the same;\n"
        "migrate writes kubeadm's v1beta3 as v1beta4, from standard input to standard output where no files\n"
        "are given. Comments are lost; images --help tells of the images.";

int cmd_config(int argc, char **argv) {
        const char *old_file = NULL, *new_file = NULL;
        const struct opt table[] = {
                { "old-config", 0, OPT_STRING, &old_file, "FILE", "migrate: what is read" },
                { "new-config", 0, OPT_STRING, &new_file, "FILE",
                  "migrate: what is written; must not exist" },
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
                error_set(&e, EXIT_INPUT, "config migrate: give the files by --old-config and --new-config");
                return error_print(&e);
        }
        if (old_file || new_file) {
                error_set(&e, EXIT_INPUT, "--old-config and --new-config belong to `config migrate`");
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
