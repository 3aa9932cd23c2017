/* The commands for the daily operation of the masters and the VIP. */
#include "agent/cli/tree/priv.h"

#define REMOVAL_OPTIONS                                                                                      \
        DISABLE_EVICTION, VALUE("timeout", "DURATION", "how long the drain may take; default: 5m"),          \
                APPLICATION_TIMEOUT, IGNORE_CLOCK, YES
#define DESTROYED                                                                                            \
        FLAG("old-machine-destroyed",                                                                        \
             "confirm that NODE will never run again, so its name and node IP can be reused")
#define BEGIN_OPTIONS                                                                                        \
        FLAG("drain", "cordon this node and evict its pods first, and uncordon it afterwards"),              \
                FLAG("disable-eviction", "with --drain: delete the pods, ignoring PodDisruptionBudgets"),    \
                APPLICATION_TIMEOUT,                                                                         \
                FLAG("again", "proceed even if the same work failed on another master"), EVENTS

const struct command tree_operate[] = {
        { .path = "status",
          .needs = NEEDS_NOTHING,
          .run = cmd_status,
          .summary = "show whether the control plane is healthy",
          .usage = "[OPTIONS]",
          .description = "Shows whether the control plane is healthy, whether it can lose another master, "
                         "and what to do about any problem. A table of the masters follows. `-v` adds the "
                         "details: health checks, the VIP election and recent events.\n"
                         "The information comes from this machine's agent. Run the command as root on a "
                         "master to include etcd, add-ons, certificates and snapshots. On a worker, it shows "
                         "whether that worker is Ready and synced, and its warnings.\n"
                         "With `--check`, the exit status is 0 if the control plane is healthy, 1 if it is "
                         "degraded or needs attention, 2 if it is unavailable or read-only, and 3 if its "
                         "health is unknown. Without it, the exit status is 0 whenever the agent responds.",
          .examples = "# Check the control plane\ntriarch status\n# Show all details\ntriarch status -v\n"
                      "# Report the health to a script\ntriarch status --check -o json",
          .options = OPTIONS(
                  FLAG("check", "report the health in the exit status"),
                  FLAG("clock-step", "if this clock is wrong, print the right time for `date -us`"), SOCKET,
                  CONFIG, OUTPUT, VERBOSE("show health checks, protocol details and recent events")) },
        { .path = "master",
          .needs = NEEDS_MASTER,
          .alias = "member",
          .run = cmd_master,
          .summary = "list, remove, replace or repair masters",
          .description = "Lists, removes, replaces or repairs masters. Except for a repair, run it on a "
                         "working master. A change that would lose the etcd quorum is refused. `member` is "
                         "an alias of `master`.",
          .examples = "# List the masters\ntriarch master list" },
        { .path = "master list",
          .summary = "list the masters and check the quorum",
          .usage = "[OPTIONS]",
          .description = "Queries every master, lists the results, and reports whether etcd has a quorum.",
          .examples = "# List the masters as JSON\ntriarch master list -o json",
          .options = OPTIONS(OUTPUT) },
        { .path = "master remove",
          .summary = "remove another master from the cluster",
          .usage = "NODE [OPTIONS]",
          .description = "Removes another master from etcd, the VIP's member list and Kubernetes, and "
                         "rotates the VIP key. A running master is drained first. NODE is a name, node IP or "
                         "ID from `triarch master list`. To forget a "
                         "machine that a recovery removed, add `--old-machine-destroyed`.\n"
                         "The command asks before it deletes a pod without a controller, unless "
                         "`--disable-eviction` is given, and before it frees the stateful pods of a master "
                         "that does not answer. It also asks if it cannot list the pods. It names the claims "
                         "of local volumes, but asks about them only at a terminal.",
          .examples = "# Check that the cluster keeps its quorum without cp3\ntriarch master remove cp3 "
                      "--dry-run\n# Remove cp3\ntriarch master remove cp3",
          .options =
                  OPTIONS(FLAG("dry-run", "check the quorum and the applications without changing anything"),
                          DESTROYED, REMOVAL_OPTIONS) },
        { .path = "master replace",
          .summary = "print the join command for a machine that replaces a master",
          .usage = "NODE [OPTIONS]",
          .description =
                  "Prints the join command for a new machine. NODE is not removed until the new machine runs "
                  "that command, which also drains it. This command asks the questions of `triarch master "
                  "remove`, and the join stops if it would lose another pod. NODE is a name, node IP or ID "
                  "from `triarch master list`.",
          .examples = "# Replace cp3 with a reinstalled machine that has the same name and node IP\ntriarch "
                      "master replace cp3 --old-machine-destroyed",
          .options = OPTIONS(VALUE("ttl", "DURATION", "how long the join command is valid; default: 30m"),
                             DESTROYED, IGNORE_CLOCK, YES) },
        { .path = "master repair",
          .summary = "rebuild this master's damaged etcd member from the others",
          .usage = "[OPTIONS]",
          .description = "Removes this machine's etcd member, moves its data aside, and adds it again with "
                         "the data of the other members, which must be healthy. Run it on the damaged master "
                         "or witness. The old data is kept. Run it again to complete an interrupted repair.",
          .examples = "# Repair this master after a power cut\ntriarch master repair",
          .unit_option = "automatic",
          .options =
                  OPTIONS(FLAG("force", "repair a failed member even without a known sign of damaged data"),
                          VALUE("via", "IP", "the node IP of a healthy master, if this machine knows none"),
                          FLAG("automatic", "repair only under the conditions of `etcdAutoRepair`")) },
        { .path = "node",
          .needs = NEEDS_MASTER,
          .run = cmd_node,
          .summary = "list the nodes, and update or remove workers",
          .description =
                  "Lists the nodes, and updates or removes workers. A worker follows the cluster's "
                  "upgrades and settings through triarch-node-sync.timer, which `triarch join` enables.",
          .examples = "# Show the version and the state of every node\ntriarch node list" },
        { .path = "node list",
          .summary = "show the role, versions, generation and state of every node",
          .usage = "[OPTIONS]",
          .description = "Lists all nodes, with the reason why a worker is behind. A worker in the state "
                         "`manual` does not follow the cluster.",
          .examples = "# List the nodes as JSON\ntriarch node list -o json",
          .options = OPTIONS(OUTPUT) },
        { .path = "node remove",
          .summary = "drain a worker and delete its Node",
          .usage = "NAME [OPTIONS]",
          .description = "Drains a worker and deletes its Node. Afterwards, run `triarch reset` on the "
                         "worker. If the drain times out, the worker is uncordoned and stays in the cluster. "
                         "A worker that still runs pods without a kubelet is refused. Evicted pods lose "
                         "their emptyDir volumes.\n"
                         "An unreachable worker is deleted without a drain, so make sure that it is off. The "
                         "command asks if that frees stateful pods, or deletes a pod without a controller. "
                         "It names the claims of local volumes, but asks about them only at a terminal.",
          .examples = "# Remove worker7\ntriarch node remove worker7",
          .options = OPTIONS(REMOVAL_OPTIONS) },
        { .path = "node out-of-service",
          .summary = "free the stateful pods of a machine that is powered off",
          .usage = "NAME [OPTIONS]",
          .description = "Sets the taint `node.kubernetes.io/out-of-service` on a master or worker, so that "
                         "Kubernetes deletes its pods and detaches their volumes. Run it only if you know "
                         "that the machine is off. It refuses with exit status 1 while the machine answers "
                         "or its kubelet renews its Lease, which takes about 15 seconds to check. triarch "
                         "removes the taint when the node is back.",
          .examples = "# Let the StatefulSet pods of worker7 start on other nodes\ntriarch node "
                      "out-of-service worker7",
          .options = OPTIONS(YES) },
        { .path = "node rollout",
          .summary = "continue or follow the rollout over the workers",
          .usage = "[OPTIONS]",
          .description = "Updates the workers that do not have the current generation, and follows the "
                         "progress. Run it after `--skip-workers`, or to change the options of a rollout in "
                         "progress. After a failure, use `triarch rollout retry`. It exits with status 1 if "
                         "a worker fails, or is Ready but left behind.",
          .examples = "# Update the workers that were skipped, five at a time\ntriarch node rollout "
                      "--max-unavailable 5",
          .options = OPTIONS(FLAG("again", "retry a rollout that failed on a worker"), MAX_UNAVAILABLE,
                             APPLICATION_TIMEOUT, DISABLE_EVICTION,
                             FLAG("no-wait", "do not follow the rollout"), EVENTS) },
        { .path = "node approve",
          .summary = "approve a node's addresses for its serving certificate",
          .usage = "[NAME... | --all] [OPTIONS]",
          .description = "Shows the addresses that nodes report and that triarch has not verified, and "
                         "approves them after a confirmation. Their kubelets then get serving certificates "
                         "from the cluster's CA, if `kubeletServingCertificates` or the hardened profile is "
                         "set. Without a name, it only lists the addresses.\n"
                         "It refuses the addresses of the API server, of Services and of other nodes.",
          .examples = "# List the addresses that are not approved\ntriarch node approve\n# Approve those of "
                      "one worker\ntriarch node approve host4",
          .options = OPTIONS(FLAG("all", "approve the addresses of all nodes"), YES) },
        { .path = "node enable",
          .needs = NEEDS_WORKER,
          .summary = "make this worker follow the cluster",
          .usage = "",
          .description =
                  "Enables triarch-node-sync.timer on a worker that kubeadm or an older triarch release "
                  "joined. If the worker lacks the current generation, the masters then update it.",
          .examples = "# Let rollouts update this worker\ntriarch node enable" },
        { .path = "node disable",
          .needs = NEEDS_WORKER,
          .summary = "stop this worker from following the cluster",
          .usage = "",
          .description = "Disables triarch-node-sync.timer, and tells the masters. Rollouts then leave this "
                         "worker alone, and print the commands that you must run on it.",
          .examples = "# Update this worker with other tools from now on\ntriarch node disable" },
        { .path = "node sync",
          .needs = NEEDS_WORKER,
          .internal = true,
          .summary = "check now whether this worker has to change",
          .usage = "[OPTIONS]",
          .description = "Reads what the masters have published, with the kubelet's credentials, and fetches "
                         "the programs and images for it. When the masters signal this worker, it changes "
                         "the files and restarts the kubelet. It restores the old files if the node does not "
                         "become healthy. triarch-node-sync.timer runs it every minute.",
          .examples = "# Check now, without waiting for the timer\ntriarch node sync",
          .options =
                  OPTIONS(FLAG("wait", "during a rollout, keep running until the masters signal this worker"),
                          ROOT) },
        { .path = "node watch-images",
          .internal = true,
          .usage = "",
          .description = "Watches the cluster's list of images on a worker, and loads new images at once. "
                         "It also resets the worker's connections to lost nodes. "
                         "triarch-node-images.service runs it." },
        { .path = "node coordinate",
          .internal = true,
          .usage = "",
          .description =
                  "Cordons, drains and signals the workers in batches, or stays in standby while another "
                  "master does. It exits when nothing is left to do. triarch-workers.service runs it." },
        { .path = "vip",
          .needs = NEEDS_AGENT,
          .run = cmd_vip,
          .summary = "show and manage the virtual IP (VIP)",
          .description =
                  "Shows and manages the virtual IP (VIP). All subcommands except `status` require root.",
          .examples = "# Show which node holds the VIP\ntriarch vip status" },
        { .path = "vip status",
          .summary = "show the holder of each VIP and all members",
          .usage = "[OPTIONS]",
          .description = "Shows the holder of each VIP and the state of all members, as this machine's agent "
                         "sees them. It also shows each master's rank, and why the VIP does not go there.",
          .examples = "# Show which node holds the VIP\ntriarch vip status",
          .options = OPTIONS(SOCKET, OUTPUT) },
        { .path = "vip move",
          .summary = "move the VIP to another node",
          .usage = "[NODE] [OPTIONS]",
          .description =
                  "Transfers the VIP to NODE, or to the best other node. On a node that does not hold "
                  "the VIP, the agent sends the request to the holder. Without `--force`, the command "
                  "refuses a node that ranks worse than the holder, or is down, unreachable or in standby.",
          .examples = "# Move the VIP to cp2\ntriarch vip move cp2",
          .options = OPTIONS(
                  VALUE("group", "N", "virtualRouterID of the group; required if there are several groups"),
                  FLAG("force", "move the VIP even if NODE ranks worse than the holder, or is unavailable"),
                  SOCKET) },
        { .path = "vip standby",
          .summary = "keep the VIP away from this node, or allow it again",
          .usage = "on|off [OPTIONS]",
          .description =
                  "With `on`, this node releases its VIPs and acquires none until you run `triarch vip "
                  "standby off`, or its agent restarts. Without `--force`, the command refuses to leave a "
                  "VIP without a holder.",
          .examples = "# Keep the VIP away from this node\ntriarch vip standby on\n# Allow this node to hold "
                      "the VIP again\ntriarch vip standby off",
          .options = OPTIONS(VALUE("group", "N", "virtualRouterID of the group; default: all groups"),
                             FLAG("force", "proceed even if no healthy node can take over the VIP"), SOCKET),
          .choices = "on|off" },
        { .path = "vip flush",
          .internal = true,
          .summary = "remove the VIPs from this machine's interfaces",
          .usage = "[OPTIONS]",
          .description = "Removes the VIPs from this machine's interfaces, and succeeds if there are none. "
                         "It does not need the agent. A running agent adds the VIPs that it holds again.",
          .examples = "# Remove a VIP that a stopped agent left behind\ntriarch vip flush",
          .options = OPTIONS(CONFIG, ROOT) },
        { .path = "vip reload",
          .summary = "make the agent reload its VIP keys",
          .usage = "[OPTIONS]",
          .description = "Makes the agent reload its VIP keys, and waits for the result. If the keys are "
                         "invalid, the command fails and the agent keeps its current keys.",
          .examples = "# Load a key file that was copied from another member\ntriarch vip reload",
          .options = OPTIONS(CONFIG, SOCKET) },
        { .path = "vip rotate-key",
          .summary = "replace the key that authenticates VIP messages",
          .usage = "[--new | --send | --drop-old] [OPTIONS]",
          .description = "Replaces the VIP key of the `sealed` transport while all members stay reachable. "
                         "In a cluster, run it once on any master, without options.\n"
                         "If the members are listed in the configuration file, the rotation has three steps. "
                         "Run it with `--new` on one member, copy the key file to the others, and run "
                         "`triarch vip reload` there. Then run it with `--send` on each member, and finally "
                         "with `--drop-old` on each. A step that would make a member unreachable is refused.",
          .examples = "# Rotate the key on all masters of a cluster\ntriarch vip rotate-key\n# Start a "
                      "manual rotation, or create the first key\ntriarch vip rotate-key --new",
          .options = OPTIONS(FLAG("new", "generate a new key and accept it"),
                             FLAG("send", "start sending with the newest key"),
                             FLAG("drop-old", "remove all keys except the newest"), CONFIG, SOCKET, ROOT) },
        { .path = "services",
          .needs = NEEDS_AGENT,
          .run = cmd_services,
          .summary = "show the addresses for Services of type LoadBalancer",
          .usage = "[OPTIONS]",
          .description =
                  "Shows each address from `serviceAddresses` with its Service, the master that holds it, "
                  "and the reason. It also lists the Services that were refused an address. It asks this "
                  "machine's agent, so it works while the API servers are down.",
          .examples = "# Show which master holds the address of each Service\ntriarch services",
          .options = OPTIONS(SOCKET, OUTPUT) },
        { .path = "services run",
          .internal = true,
          .usage = "",
          .description = "Runs the allocator, and passes its results to the agent. It does nothing without "
                         "`serviceAddresses`. triarch-services.service runs it on every master." },
        { .path = "services allocate",
          .internal = true,
          .usage = "",
          .description =
                  "Switches to the user triarch-services, and assigns addresses to Services. `triarch "
                  "services run` starts it, and passes its settings and its token on standard input." },
        { .path = "maintenance",
          .needs = NEEDS_MASTER,
          .run = cmd_maintenance,
          .summary = "reboot or patch the masters, and manage automatic maintenance",
          .description = "Runs disruptive work, such as a reboot or a package upgrade, on one master at a "
                         "time. The masters coordinate through the maintenance lock in etcd.\n"
                         "Automatic maintenance uses the same lock. It restarts components that must load a "
                         "new certificate, and defragments etcd.",
          .examples =
                  "# Reboot this master as soon as it is safe\ntriarch maintenance run -- systemctl reboot" },
        { .path = "maintenance run",
          .summary = "run a command while holding the maintenance lock",
          .usage = "[OPTIONS] -- COMMAND [ARGUMENT...]",
          .description = "Waits until the maintenance lock is free, the other etcd members form a quorum, "
                         "another API server responds, and this master's applications have their other "
                         "replicas. It then moves the VIP and the CoreDNS pods to other nodes, runs COMMAND, "
                         "and exits with its status.\n"
                         "The lock is released when this master has been healthy for two minutes, also after "
                         "a reboot. If the command is interrupted before COMMAND starts, it releases the "
                         "lock. Without `--disable-eviction`, a drain waits for PodDisruptionBudgets and for "
                         "pods that have no controller.",
          .examples = "# Reboot this master as soon as it is safe\ntriarch maintenance run -- systemctl "
                      "reboot\n# Drain this node, then upgrade its packages\ntriarch maintenance run --drain "
                      "-- apt-get -y upgrade",
          .options = OPTIONS(BEGIN_OPTIONS, IGNORE_CLOCK) },
        { .path = "maintenance begin",
          .summary = "acquire the maintenance lock for this master",
          .usage = "[OPTIONS]",
          .description =
                  "Prepares this master like `triarch maintenance run`, and exits while the master keeps the "
                  "lock. You may repeat the command. Run `triarch maintenance end` after the work.",
          .examples = "# Acquire the lock and drain this node\ntriarch maintenance begin --drain",
          .options = OPTIONS(BEGIN_OPTIONS, IGNORE_CLOCK) },
        { .path = "maintenance end",
          .summary = "finish maintenance and release the lock",
          .usage = "[OPTIONS]",
          .description =
                  "Finishes the maintenance that `triarch maintenance begin` started. The lock is released "
                  "when this master is healthy again. A master that fails while it holds the lock keeps the "
                  "lock until it recovers, or until you run this command with `--node` on another master.",
          .examples = "# Finish maintenance on this master\ntriarch maintenance end\n# Release the lock of "
                      "cp3, which will not come back\ntriarch maintenance end --node cp3",
          .options =
                  OPTIONS(VALUE("node", "NAME",
                                "release the lock of this master, if it is down or you have inspected it")) },
        { .path = "maintenance status",
          .summary = "show which master holds the maintenance lock",
          .usage = "[OPTIONS]",
          .description =
                  "Shows which master holds the maintenance lock, what each master is waiting for, and the "
                  "upcoming and completed steps, with the longest downtime measured at the VIP. For a "
                  "rollout or maintenance in progress, it shows the step and the time left.",
          .examples = "# Find out why maintenance is waiting\ntriarch maintenance status",
          .options = OPTIONS(FLAG("watch", "follow the rollout or maintenance in progress until it is over"),
                             OUTPUT) },
        { .path = "maintenance pause",
          .suggest_for = "upkeep pause",
          .summary = "pause automatic maintenance on all masters",
          .usage = "",
          .description =
                  "Pauses automatic maintenance on all masters until you run `triarch maintenance resume`. "
                  "Certificates are still renewed, and manual commands still run.",
          .examples = "# Prevent automatic restarts during a change freeze\ntriarch maintenance pause" },
        { .path = "maintenance resume",
          .suggest_for = "upkeep resume",
          .summary = "resume automatic maintenance",
          .usage = "",
          .description = "Resumes automatic maintenance on all masters, after `triarch maintenance pause` or "
                         "a recovery.",
          .examples = "# Allow automatic restarts again\ntriarch maintenance resume" },
        { .path = "maintenance defragment",
          .suggest_for = "upkeep defragment",
          .summary = "defragment the local etcd member now",
          .usage = "[OPTIONS]",
          .description = "Shrinks the local etcd member's database file now, under the maintenance lock. An "
                         "external etcd is not changed.\n"
                         "When etcd raises the NOSPACE alarm, the masters free space automatically, but wait "
                         "for unreachable members. To continue without such a member, run this command with "
                         "`--force` on each other master.",
          .examples = "# Reclaim disk space after deleting many objects\ntriarch maintenance defragment",
          .options = OPTIONS(FLAG("force", "if etcd is full, do not wait for members that are down")) },
        { .path = "upkeep",
          .needs = NEEDS_NOTHING,
          .internal = true,
          .run = cmd_maintenance_units,
          .description = "Only systemd units run this command. See `triarch maintenance --help`." },
        /* COMPAT(0.7.0): its Ansible role runs this command on masters that it has already upgraded. */
        { .path = "upkeep status",
          .internal = true,
          .usage = "[OPTIONS]",
          .description = "Runs `triarch maintenance status`." },
        { .path = "upkeep run",
          .internal = true,
          .usage = "",
          .description = "Performs the unfinished and due maintenance steps on this machine, and exits. "
                         "triarch-upkeep.service runs it after each boot, after each certificate renewal, "
                         "and every hour." },
        { .path = "upkeep watch",
          .internal = true,
          .usage = "",
          .description = "Starts triarch-upkeep.service when a configuration change or an upgrade needs this "
                         "master. It also sends the kubelet's probes to the API server; the master is "
                         "degraded while they are rejected. triarch-watch.service runs it." },
        { .path = "upkeep dns",
          .internal = true,
          .usage = "",
          .description = "Removes the pods of a lost node from their Services, as far as `nodeFailover` "
                         "allows, and keeps ready CoreDNS pods on at least two nodes. "
                         "triarch-dns.service runs it on every master and witness." },
        { .path = "upkeep content",
          .internal = true,
          .usage = "",
          .description = "Applies the cluster's manifests if they have changed or failed, and fetches and "
                         "loads the listed images that this master lacks. triarch-content.service runs it." },
        { .path = "upkeep approver",
          .internal = true,
          .usage = "",
          .description = "Approves a kubelet's request for a serving certificate if it has only the name and "
                         "the verified addresses of that node. It exits unless the cluster signs these "
                         "certificates. triarch-approver.service runs it on every master." },
        { .path = "upkeep etcd-guard",
          .internal = true,
          .usage = "",
          .description = "Keeps an etcd member that has lost its data from creating a new cluster. "
                         "triarch-etcd-guard.service runs it." },
        { .path = "upkeep clone-guard",
          .internal = true,
          .usage = "",
          .description = "Exits with status 2 on a clone of a running node. kubelet.service runs it before "
                         "each start." },
        { .path = "upkeep node-shutdown",
          .internal = true,
          .usage = "",
          .description = "Takes this node out of its Services, stops its pods in order, and hands over a "
                         "master's roles. It does nothing unless "
                         "the machine is shutting down. triarch-node-shutdown.service runs it." },
        { .path = "upkeep clock",
          .internal = true,
          .usage = "",
          .description = "Saves the time. At boot, it first advances a clock that is behind the saved time. "
                         "triarch-clock.service runs it." },
        { 0 },
};
