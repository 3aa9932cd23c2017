/* The internal command `upkeep`: the entry points of systemd units. */
#include "agent/base/clients/unit.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/cli/tree.h"
#include "agent/failover/nodes/service.h"
#include "agent/lifecycle/features/content/service.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "agent/lifecycle/node/halt/run.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/lifecycle/repair/guard.h"
#include "agent/lifecycle/rollout/control/watch.h"
#include "agent/machine/host/clock_floor.h"
#include "agent/machine/host/software.h"
#include "agent/machine/runtime/stale.h"
#include "agent/setup/approver/service.h"
#include "agent/setup/journal/installed.h"
#include <errno.h>

enum { NETWORK_WAIT_S = 5 };

static int run_steps(const struct config *c, struct error *e) {
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c };
        int k = maintenance_runner(&r, e);

        return k < 0 ? k : loop_service(&r, e);
}

static int run_clock(struct error *e) {
        time_t advanced_s;
        int r = clock_floor_update(&advanced_s, e);

        if (advanced_s > 0)
                printf("advanced the clock by %lld s to the last known time. Check the battery of the "
                       "hardware clock\n",
                       (long long)advanced_s);
        /* Every other node has a service that does this. */
        if (needs_machine_role() == MACHINE_WORKER && !software_service_enabled("", UNIT_NODE_SYNC_TIMER))
                stale_remove_once();
        return r;
}

static int run_content(struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        int r = change_open(&s, e);

        return r < 0 ? r : content_run(&s, e);
}

static int run_unit(const char *name, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if (!strcmp(name, "watch"))
                return watch_run(e);
        if (!strcmp(name, "dns"))
                return loss_service_run(peer_lock_holder_name, e);
        if (!strcmp(name, "approver"))
                return approver_run(e);
        if (!strcmp(name, "content"))
                return run_content(e);
        if (!strcmp(name, "clock"))
                return run_clock(e);
        if (!strcmp(name, "clone-guard"))
                return installed_refuse_clone(NETWORK_WAIT_S, e);
        if (!strcmp(name, "node-shutdown"))
                return halt_run(e);
        if (!strcmp(name, "etcd-guard"))
                return etcd_guard_run(e);
        if ((r = maintenance_config(&c, e)) == -ENOENT) /* the unit is installed on every machine */
                return 0;
        return r < 0 ? r : run_steps(c, e);
}

int cmd_maintenance_units(int argc, char **argv) {
        const struct command *self = tree_find("upkeep");
        struct error e = { .status = EXIT_FAILED };
        struct common common;
        int r;

        if (tree_walk(self, argv + 1, argc - 1).command ==
            tree_find("upkeep status")) /* COMPAT(0.7.0): see the tree */
                return cmd_maintenance(argc, argv);
        if ((r = command_parse_verb(argc, argv, self->path, NULL, &common, &e)) != 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        r = run_unit(common.args[0], &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
