/* `triarch cluster`: the dispatcher for its subcommands. */
#include "agent/cli/verbs.h"

int cmd_cluster(int argc, char **argv) {
        static const struct verb verbs[] = {
                { "shutdown", cluster_shutdown },
                { "readdress", cluster_readdress },
                { 0 },
        };

        return verbs_dispatch("cluster", verbs, argc, argv);
}
