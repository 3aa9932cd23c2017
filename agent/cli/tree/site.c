/* The commands for a whole site. */
#include "agent/cli/tree/priv.h"

const struct command tree_site[] = {
        { .path = "cluster",
          .needs = NEEDS_MASTER,
          .run = cmd_cluster,
          .summary = "shut down or move the whole cluster",
          .description = "Groups the operations that affect all machines of the cluster at the same time.",
          .examples = "# Prepare all machines to be switched off\ntriarch cluster shutdown" },
        { .path = "cluster shutdown",
          .summary = "stop the applications so that all machines can be switched off",
          .usage = "[OPTIONS]",
          .description = "Saves a snapshot, pauses automatic maintenance, and stops the applications on all "
                         "nodes with their grace periods. Afterwards, switch the machines off. The cluster "
                         "resumes automatically when they start again, in any order.\n"
                         "PodDisruptionBudgets do not apply. Pods without a controller and system-critical "
                         "pods run until the power-off. The exit status is 1 if the snapshot fails or an "
                         "application does not stop in time.",
          .examples =
                  "# In a UPS script\ntriarch cluster shutdown --yes --timeout 2m\n# Start the applications "
                  "again without a restart of the machines\ntriarch cluster shutdown --cancel",
          .options = OPTIONS(YES, VALUE("timeout", "DURATION", "how long the command may take; default: 5m"),
                             FLAG("cancel", "cancel a running or completed shutdown")) },
        { .path = "cluster readdress",
          .needs = NEEDS_ROOT,
          .summary = "move the cluster to the new IP addresses of its machines",
          .usage = "FILE [--dry-run] [--lost NODES]\n--cancel",
          .description = "Moves a cluster whose machines already have their new addresses. The old network "
                         "is not needed. Run the command with the same FILE on each master and witness, and "
                         "then on each worker.\n"
                         "Each line of FILE has an old and a new address: a node IP, the VIP, or a range "
                         "FIRST-LAST of serviceAddresses. Add /PREFIX to the new VIP if the prefix length "
                         "changes. FILE may be `-` for standard input.\n"
                         "Nothing changes until all masters have accepted the same mapping. The command on "
                         "the last master waits until all have moved. To complete an interrupted move, run "
                         "the command again. A cluster with an external etcd cannot be moved.",
          .examples = "# Check the mapping, and show the changes on this machine\ntriarch cluster readdress "
                      "addresses.txt --dry-run\n# Move this machine\ntriarch cluster readdress addresses.txt",
          .unit_option = "service",
          .options = OPTIONS(
                  FLAG("dry-run", "check the mapping and show the changes, but change nothing"),
                  LIST("lost", "NODES",
                       "move without these broken masters, by name or old node IP; replace them afterwards"),
                  FLAG("cancel", "withdraw the mapping from a master that is waiting for the others"),
                  FLAG("service", "continue an accepted move; used by triarch-readdress.service")) },
        { 0 },
};
