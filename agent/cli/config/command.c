/* `triarch config`: its dispatcher, `migrate` and `print-defaults`. */
#include "agent/cli/command.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/scrub.h"
#include "agent/base/common/secret_output.h"
#include "agent/base/config/migrate.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/cli/parse.h"
#include <errno.h>

/* ---- migrate ---- */

/* A kubeadm configuration may contain a bootstrap token or a certificate key. */
static bool may_have_secret(const char *text, size_t size) {
        CLEANUP(freep) char *scrubbed = NULL;
        size_t scrubbed_size;

        return scrub(text, size, &scrubbed, &scrubbed_size) < 0 || strstr(scrubbed, SCRUB_MARK);
}

static int print_output(const char *text, size_t size, struct error *e) {
        const int r = may_have_secret(text, size) ? secret_output_protect(e) : 0;

        if (r < 0)
                return r;
        return fwrite(text, 1, size, stdout) == size
                       ? 0
                       : error_errno(e, -EIO, NULL, "failed to write the output");
}

static int write_output(const char *file, const char *text, size_t size, struct error *e) {
        char why[FILE_WHY_SIZE];
        int r;

        if (!file)
                return print_output(text, size, e);
        r = file_write(file, 0600, (gid_t)-1, text, size, FILE_EXCL);
        if (r == -EEXIST)
                return error_at(e, file, 0, 0,
                                "the file already exists. Specify a different file with --new-config");
        if (r < 0)
                error_at(e, file, 0, 0, "failed to write: %s", file_strerror(r, file, why));
        return r;
}

/* Runs `config migrate`. A NULL file means standard input or standard output. */
static int cmd_config_migrate(const char *old_file, const char *new_file) {
        old_file = old_file ? old_file : "-";

        char *old_text = NULL, *new_text = NULL;
        size_t old_size = 0, new_size = 0;
        struct error e = { .status = EXIT_FAILED };
        int r = config_read_file(old_file, &old_text, &old_size, &e);

        if (r == 0)
                r = config_migrate(old_text, old_size, config_file_name(old_file), &new_text, &new_size, &e);
        if (r == 0)
                r = write_output(new_file, new_text, new_size, &e);
        secret_free(old_text);
        secret_free(new_text);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}

/* ---- the dispatcher ---- */

int cmd_config(int argc, char **argv) {
        const char *old_file = NULL, *new_file = NULL;
        const struct binding table[] = {
                { "old-config", &old_file },
                { "new-config", &new_file },
                { 0 },
        };
        struct common common;
        struct error e;
        int n, r;

        if (argc > 1 && !strcmp(argv[1], "images"))
                return cmd_images(argc - 1, argv + 1);
        if (argc > 1 && config_change_has(argv[1]))
                return cmd_config_change(argc - 1, argv + 1);
        r = command_parse(argc, argv, "config", table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        n = common.n_args;
        if (is_offline_root(common.root))
                command_warn_unused("config", common.args[0], "root");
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
                  "config %s: unexpected or missing argument or option. See `triarch config %s --help`",
                  common.args[0], common.args[0]);
        return error_print(&e);
}
