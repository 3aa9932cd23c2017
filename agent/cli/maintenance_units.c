#include "agent/cli/command.h"
#include "agent/cli/maintenance_common.h"
#include "agent/cli/maintenance_defragment.h"
#include "agent/cli/maintenance_status.h"
#include "agent/cli/parse.h"
#include "agent/failover/dns/service.h"
#include "agent/lifecycle/maintenance/control.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "agent/lifecycle/remove/forget.h"
#include "agent/lifecycle/rollout/watch.h"
#include "agent/setup/approver/service.h"
#include <errno.h>

static int run(const struct config *c, struct error *e) {
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c };
        int k = maintenance_runner(&r, e);

        return k < 0 ? k : service_follow(&r, e);
}

static int pause_upkeep(const struct config *c, struct error *e) {
        int r = upkeep_pause(c, e);

        if (r == 0)
                puts("automatic maintenance is paused on all masters. Run `triarch upkeep resume` to resume "
                     "it");
        return r;
}

static int resume(const struct config *c, struct error *e) {
        int r = upkeep_resume(c, e);

        if (r < 0)
                return r;
        puts("automatic maintenance is resumed");
        return upkeep_start_service(e);
}

static const struct verb {
        const char *name;
        int (*run)(const struct config *c, struct error *e);
} verbs[] = { { "pause", pause_upkeep }, { "resume", resume }, { "run", run } };

static int dispatch(const struct common *common, bool force, bool watch, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        bool status = common->n_args == 1 && !strcmp(common->args[0], "status");
        int r = opt_refuse(common, status ? OPT_NO_ROOT : OPT_NO_JSON | OPT_NO_ROOT, "upkeep", e);

        if (r == 0 && watch && !status)
                return error_set(e, EXIT_INPUT, "upkeep: only status accepts --watch");
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "defragment"))
                return (r = maintenance_config(&c, e)) < 0 ? r : maintenance_defragment(c, force, e);
        if (r == 0 && force)
                return error_set(e, EXIT_INPUT, "upkeep: only defragment accepts --force");
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "watch"))
                return watch_run(e);
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "dns"))
                return dns_service_run(upkeep_holder_name, e);
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "approver"))
                return approver_run(e);
        if (r == 0 && status)
                return (r = maintenance_config(&c, e)) < 0
                               ? r
                               : maintenance_status_print(c, common->json, watch, e);
        for (size_t i = 0; i < ARRAY_SIZE(verbs) && r == 0; i++)
                if (common->n_args == 1 && !strcmp(common->args[0], verbs[i].name)) {
                        r = maintenance_config(&c, e);
                        if (r == -ENOENT && verbs[i].run == run) /* the unit is installed on every machine */
                                return 0;
                        return r < 0 ? r : verbs[i].run(c, e);
                }
        return r < 0 ? r
                     : error_set(e, EXIT_INPUT,
                                 "upkeep: expected status [-o json], defragment, pause, resume, run, watch, "
                                 "dns or approver");
}

int cmd_upkeep(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct common common;
        bool force = false, watch = false;
        const struct binding table[] = {
                { "force", &force },
                { "watch", &watch },
                { 0 },
        };
        int r = command_parse(argc, argv, "upkeep", table, &common, &e);

        if (r == 0)
                r = dispatch(&common, force, watch, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
