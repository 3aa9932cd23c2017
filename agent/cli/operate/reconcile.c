#include "agent/state/members/reconcile.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/maintenance/reconcile_loop.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/reset/retire.h"

static void release_leases(const struct config *c) {
        const struct handover h = { .config = c, .prefix = "[retire] ", .limit_us = HANDOVER_STEP_US };

        (void)handover_leases(&h, HANDOVER_COMPONENTS);
}

static void say(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stdout, "%s", text);
        fflush(stdout);
}

static int run(const struct common *common, bool forever, bool retire, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct reconcile x;
        char file[PATH_MAX];
        int r;

        if (root_path(file, common->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = config_resolve(c, e)) < 0 ||
            (r = reconcile_init(&x, common->root, c, NULL, e)) < 0)
                return r;
        x.say = say;
        x.agent = true;
        if (retire)
                return retire_run(&x, release_leases, e);
        if (forever)
                reconcile_loop(&x, repair_wake);
        if ((r = reconcile_ask_others(&x, e)) >= 0 && (r = reconcile_once(&x, e)) == 0)
                r = reconcile_return(&x, e);
        if (r == 1)
                puts("a member is waiting to be added or removed until the other members have the current "
                     "member list. Run this command again");
        return r;
}

/* Updates chrony's peers. Fails while init, join or reset is running, because they use the same journal. */
static int run_time(const struct common *common, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(closep) int lock = -1;
        char file[PATH_MAX];
        int r;

        if (root_path(file, common->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = phase_lock_try(common->root, &lock, e)) < 0)
                return r;
        return host_time_refresh(&(struct phase_ctx){ .config = c, .root = common->root }, e);
}

int cmd_reconcile(int argc, char **argv) {
        bool forever = false, clocks = false, retire = false;
        const struct binding table[] = {
                { "follow", &forever },
                { "time", &clocks },
                { "retire", &retire },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        struct common common = { .without = OPT_NO_JSON };
        int r = command_parse_only(argc, argv, "reconcile", table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0)
                r = clocks ? run_time(&common, &e) : run(&common, forever, retire, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
