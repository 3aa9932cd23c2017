#include "agent/daemon/agent.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/cli/command.h"

static const char usage[] =
        "Usage: triarch agent [--config FILE] [--keep-address]\n\n"
        "Runs the node agent, which keeps the VIP available. The agent takes part in VRRP, checks this\n"
        "machine's health, responds to `triarch status` and serves metrics. It runs until it receives\n"
        "SIGTERM, and is normally started by triarch-agent.service.";

int cmd_agent(int argc, char **argv) {
        CLEANUP(config_freep) struct config *c = NULL;
        const char *file = TRIARCH_CONFIG_FILE;
        bool keep = false;
        struct common common = { .without = OPT_NO_JSON | OPT_NO_ROOT };
        struct error e;
        int r;
        const struct opt table[] = {
                { "config", 0, OPT_STRING, &file, "FILE",
                  "configuration file; default: " TRIARCH_CONFIG_FILE },
                { "keep-address", 0, OPT_FLAG, &keep, NULL,
                  "take over a VIP that another program assigned to this machine (used by adopt)" },
                { 0 },
        };

        r = opt_parse_only(argc, argv, usage, table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (config_load(file, NULL, &c, &e) < 0)
                return error_print(&e);
        return agent_run(c, keep);
}
