/* The `triarch cluster readdress` command. */
#include "agent/base/common/progress.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/readdress/job.h"
#include <signal.h>

int cluster_readdress(int argc, char **argv) {
        struct common common = { .without = OPT_NO_ROOT | OPT_NO_JSON };
        bool dry_run = false, cancel = false, service = false;
        const char *lost = NULL;
        const struct binding table[] = {
                { "dry-run", &dry_run },
                { "lost", &lost },
                { "cancel", &cancel },
                { "service", &service },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "cluster readdress", table, &common, &e);

        if (r != 0 || (r = opt_refuse(&common, common.without, "cluster readdress", &e)) < 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        signal(SIGPIPE, SIG_IGN);
        if (common.n_args + cancel + service != 1 || ((dry_run || lost) && !common.n_args))
                r = error_set(
                        &e, EXIT_INPUT,
                        "specify one mapping file, or only --cancel. See `triarch help cluster readdress`");
        else
                r = cancel    ? readdress_cancel(&e)
                    : service ? readdress_serve(&e)
                              : readdress_run(common.args[0], lost, dry_run, &e);
        progress_clear();
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
