#include "agent/failover/daemon/agent.h"
#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"

int cmd_agent(int argc, char **argv) {
        CLEANUP(config_freep) struct config *c = NULL;
        const char *file = TRIARCH_CONFIG_FILE;
        bool keep = false;
        struct common common = { .without = OPT_NO_JSON | OPT_NO_ROOT };
        struct error e;
        int r;
        const struct binding table[] = {
                { "config", &file },
                { "keep-address", &keep },
                { 0 },
        };

        r = command_parse_only(argc, argv, "agent", table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (config_load(file, NULL, &c, &e) < 0)
                return error_print(&e);
        return agent_run(c, keep);
}
