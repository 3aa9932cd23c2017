/* The troubleshooting commands, the commands about triarch itself, and the internal commands. */
#include "agent/cli/tree/priv.h"

const struct command tree_diagnose[] = {
        { .path = "check",
          .needs = NEEDS_MASTER,
          .run = cmd_check,
          .summary = "test the pod network, Services, DNS, ports and etcd's disk",
          .usage = "[OPTIONS]",
          .description = "Tests whether the cluster works for applications: traffic between pods on "
                         "different nodes with full-size packets, a Service, DNS, the API from a pod, "
                         "`kubectl logs`, the ports between the masters, and the fsync time of etcd's disk. "
                         "Each failure names the nodes and the likely cause.\n"
                         "The command starts temporary pods in kube-system, on all masters and on up to 12 "
                         "randomly chosen workers. It pulls no image. It deletes the pods when it completes "
                         "or is interrupted.\n"
                         "The exit status is 1 if a test failed, and 2 if nothing failed but something could "
                         "not be tested.",
          .examples = "# Test the cluster\ntriarch check\n# Test the masters and two new workers\ntriarch "
                      "check --nodes host4,host5",
          .options = OPTIONS(LIST("nodes", "NAMES", "test these workers instead of a random sample"),
                             VALUE("timeout", "DURATION", "time that a pod may take to start; default: 30s"),
                             VALUE("image", "NAME", "pause image that the nodes have; default: detected"),
                             OUTPUT) },
        { .path = "drill",
          .needs = NEEDS_AGENT,
          .run = cmd_drill,
          .summary = "test failover: move the VIP to each master and measure the downtime",
          .usage = "[OPTIONS]",
          .description =
                  "Tests failover by moving the VIP to each master and back to its original holder. "
                  "Meanwhile, this machine sends an API request to the VIP every 10 ms, each on a new TLS "
                  "connection, or less often while the API server has a backlog. The command prints the "
                  "longest gap between responses for each move.\n"
                  "After each move, the API must respond and the cluster must become healthy again. "
                  "Otherwise, the VIP is moved back and the exit status is 1. The drill refuses to start "
                  "(exit status 2) unless the API responds, every master is healthy, reachable and not in "
                  "standby, and every etcd member is a started voter.",
          .examples = "# Move the VIP through all masters three times\ntriarch drill --rounds 3\n# Test a "
                      "VIP for a service other than Kubernetes\ntriarch drill --url "
                      "https://192.0.2.10/healthz --ca-file ca.crt",
          .options = OPTIONS(VALUE("group", "N", "test the VIP that has this virtualRouterID"),
                             VALUE("rounds", "N", "number of rounds through all masters; default: 1"),
                             VALUE("url", "URL", "URL to probe; default: https://VIP:PORT/livez"),
                             VALUE("ca-file", "FILE", "CA certificate for the URL; default: the cluster CA"),
                             CONFIG, SOCKET, OUTPUT) },
        { .path = "logs",
          .needs = NEEDS_ROOT,
          .run = cmd_logs,
          .summary = "show the control plane's logs from all masters, in time order",
          .usage = "[OPTIONS] [COMPONENT...]",
          .description = "Prints the logs of a time window from all masters, merged in time order. It "
                         "includes rotated files, crashed containers, and the logs that a rollback kept. It "
                         "needs neither the API server nor etcd. On a worker, it shows only that machine.\n"
                         "A COMPONENT is `triarch` or one of its units, `kubelet`, `containerd`, `crio`, "
                         "`chrony`, `kernel`, `etcd`, `kube-apiserver`, `kube-controller-manager` or "
                         "`kube-scheduler`. The default is all of them. The prefixes `kube-` and `triarch-` "
                         "are optional. `node-failover` stands for `triarch-dns`.\n"
                         "A TIME is a duration before now (`10m`, `2h`, `1d`), a local time (`14:05`, "
                         "`yesterday`, `yesterday 14:05`, `2026-11-23 14:05`), or an RFC 3339 timestamp.\n"
                         "Notes about what is missing go to standard error. The exit status is 1 if a master "
                         "did not respond or a log could not be read.",
          .examples = "# Find out why the API servers do not start\ntriarch logs --since 5m "
                      "kube-apiserver\n# Show what all components logged during one minute\ntriarch logs "
                      "--since 14:05 --until 14:06\n# Search the etcd log of one master\ntriarch logs "
                      "--since yesterday --node cp2 --grep leader etcd",
          .choices = "triarch|triarch-agent|triarch-upkeep|node-failover|kubelet|containerd|crio|chrony|"
                     "kernel|etcd|kube-"
                     "apiserver|kube-controller-manager|kube-scheduler",
          .options = OPTIONS(
                  VALUE("since", "TIME", "beginning of the window; default: 10 minutes before its end"),
                  VALUE("until", "TIME", "end of the window, which is not included; default: now"),
                  LIST("node", "NAMES", "show only these masters, by name or IP address"),
                  VALUE("grep", "TEXT",
                        "show only lines that contain this literal text; case is ignored unless it has a "
                        "capital letter"),
                  FLAG("scan",
                       "read all files completely; use it if a clock was set back and lines are missing"),
                  CONFIG, ROOT, OUTPUT) },
        { .path = "report",
          .needs = NEEDS_ROOT,
          .run = cmd_report,
          .summary = "collect a support archive that contains no secrets",
          .usage = "[OPTIONS]",
          .description = "Creates a support archive (tar, gzip, mode 0600). It contains the agent's status "
                         "and history, the etcd members, the configuration, the static pods and their logs, "
                         "the logs of "
                         "triarch, the kubelet, containerd, chrony and the kernel, the network and kernel "
                         "state, and a "
                         "list of files. errors.txt lists the items that could not be collected.\n"
                         "With `--all`, the archive has a directory for each master. This needs neither the "
                         "API server nor etcd. If a master does not respond, the archive is still written, "
                         "and the exit status is 1.\n"
                         "Private keys and tokens are not included, and any text that looks like a secret is "
                         "replaced with `[removed]`. Review the archive before you share it: it contains "
                         "host names, IP addresses and log lines.",
          .examples = "# Collect from all masters\ntriarch report --all\n# Collect a support archive with "
                      "longer logs\ntriarch report --output report.tar.gz "
                      "--journal-lines 10000",
          .options = OPTIONS(
                  FLAG("all", "collect from all masters instead of only this machine"),
                  VALUE("output", "FILE", "archive to write; default: ./triarch-report-HOST-TIME.tar.gz"),
                  VALUE("journal-lines", "N",
                        "number of recent log lines per unit or container; default: 2000"),
                  CONFIG, SOCKET, ROOT) },
        { 0 },
};

const struct command tree_other[] = {
        { .path = "completion",
          .needs = NEEDS_NOTHING,
          .run = cmd_completion,
          .summary = "print the completion script for bash, zsh or fish",
          .usage = "bash|zsh|fish",
          .description = "Prints the script that completes triarch's commands, options and arguments in a "
                         "shell. The .deb and .rpm packages already install these scripts; bash loads its "
                         "script if the bash-completion package is installed.",
          .examples =
                  "# Enable completion in the current bash session\nsource <(triarch completion bash)\n# "
                  "Enable completion in the current zsh session, after compinit\nsource <(triarch completion "
                  "zsh)\n# Enable completion in the current fish session\ntriarch completion fish | source",
          .choices = "bash|zsh|fish" },
        { .path = "help",
          .needs = NEEDS_NOTHING,
          .run = cmd_help,
          .summary = "show the help of a command",
          .usage = "[COMMAND [SUBCOMMAND...]] [--all]",
          .description = "Shows a command's description, examples and options. Without a COMMAND, it lists "
                         "the most common commands.",
          .examples = "# Show the help of a subcommand\ntriarch help snapshot save\n# List all "
                      "commands\ntriarch help --all",
          .options = OPTIONS(
                  FLAG("all", "list all commands; with a COMMAND, also the options for systemd units")),
          .args = ARGS_COMMAND },
        { .path = "version",
          .needs = NEEDS_NOTHING,
          .run = cmd_version,
          .summary = "print the version",
          .usage = "[OPTIONS]",
          .description = "Prints the version of triarch.",
          .examples = "# Print the version as JSON\ntriarch version -o json",
          .options = OPTIONS(OUTPUT) },
        { .path = "agent",
          .needs = NEEDS_NOTHING,
          .run = cmd_agent,
          .internal = true,
          .summary = "run the node agent, which manages the VIP and checks health",
          .usage = "[OPTIONS]",
          .description = "Runs the node agent until it receives SIGTERM. The agent takes part in the VIP "
                         "election, checks this machine's health, responds to `triarch status` and serves "
                         "metrics. triarch-agent.service runs it. It can also provide a VIP for a service "
                         "other than Kubernetes.\n"
                         "The agent waits, and logs why, if an interface, address, key or member list does "
                         "not exist yet. It exits with status 3 if the configuration is invalid. SIGHUP "
                         "makes it reload its keys.",
          .examples = "# Run a standalone agent in the foreground\ntriarch agent --config vip.yaml",
          .options = OPTIONS(CONFIG, FLAG("keep-address",
                                          "keep a VIP that another program assigned to this machine, and "
                                          "take it over when the machine is healthy (used by adopt)")) },
        { .path = "enroll",
          .needs = NEEDS_NOTHING,
          .internal = true,
          .run = cmd_enroll,
          .usage = "[OPTIONS]",
          .description = "Runs the enrollment server, which sends the cluster's keys to joining machines "
                         "that authenticate with a token. triarch-enroll.socket starts it on demand, and it "
                         "exits when it is idle.",
          .options = OPTIONS(
                  VALUE("listen", "ADDRESS:PORT",
                        "listen on this address (IPv6 in brackets) instead of systemd's socket"),
                  VALUE("idle-timeout", "SECONDS", "exit after this long without a client; default: 60"),
                  ROOT) },
        { .path = "check-probe",
          .needs = NEEDS_NOTHING,
          .internal = true,
          .run = cmd_check_probe,
          .usage = "[OPTIONS] [KIND TARGET PORT]...",
          .description = "Makes the measurements of `triarch check` inside one of its pods.",
          .options = OPTIONS(
                  FLAG("serve", "accept the connections of the other pods"),
                  VALUE("results", "FILE", "write the results to this file; default: standard output")) },
        { .path = "log-server",
          .needs = NEEDS_NOTHING,
          .internal = true,
          .run = cmd_log_server,
          .usage = "[OPTIONS]",
          .description = "Sends logs or a support report to the master that is connected to standard input. "
                         "triarch-logs.socket starts it for each connection. It only reads, and it refuses a "
                         "client that has no master's certificate.",
          .options = OPTIONS(ROOT) },
        { .path = "reconcile",
          .needs = NEEDS_NOTHING,
          .internal = true,
          .run = cmd_reconcile,
          .usage = "[--follow | --time | --retire] [OPTIONS]",
          .description = "Synchronizes the VIP's member list with the voting members of etcd, one change at "
                         "a time. Without options, it runs once.",
          .options = OPTIONS(
                  FLAG("follow", "keep running and reconcile after every change (triarch-reconcile.service)"),
                  FLAG("time",
                       "only update chrony's peers from the local member list (triarch-time.service)"),
                  FLAG("retire", "only stop the control plane on a master that was removed; other machines "
                                 "refuse (triarch-retire.service)"),
                  ROOT) },
        { 0 },
};
