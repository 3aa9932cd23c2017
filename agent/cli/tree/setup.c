/* The commands that add machines to a cluster and remove them. */
#include "agent/base/common/ports.h"
#include "agent/cli/tree/priv.h"
#include "templates/releases.h"

#define PATCHES                                                                                              \
        VALUE("patches", "DIR",                                                                              \
              "directory of patches for the static pods and the kubelet, in kubeadm's format")
#define IGNORE_PREFLIGHT                                                                                     \
        LIST("ignore-preflight-errors", "NAME,...",                                                          \
             "checks whose errors are reported as warnings, or \"all\"")

static const struct command_option init_options[] = {
        VALUE("config", "FILE", "configuration file, or - for standard input; options override its fields"),
        BUNDLE_OPTIONS("install the missing programs and the images"),
        FLAG("schedule-on-masters", "let applications run on the masters, which then get no taint"),
        ADDRESS_OPTIONS,
        VALUE("interface", "IF",
              "network interface for the VIP; default: the one whose network contains the VIP"),
        VALUE("apiserver-bind-port", "PORT", "API server port; default: " PORT_TEXT(PORT_API_SERVER)),
        LIST("apiserver-cert-extra-sans", "NAME,...",
             "additional DNS names and IP addresses for the API server's certificate"),
        KUBERNETES_VERSION,
        IMAGE_REPOSITORY,
        VALUE("profile", "default|hardened", "hardened: apply the settings of the CIS Kubernetes Benchmark"),
        VALUE("pod-network-cidr", "CIDR", "IP address range for pods"),
        VALUE("service-cidr", "CIDR", "IP address range for services"),
        LIST("service-addresses", "RANGES",
             "addresses for Services of type LoadBalancer, such as FIRST-LAST"),
        VALUE("service-dns-domain", "NAME", "DNS domain for services; default: cluster.local"),
        CERT_DIR,
        CRI_SOCKET,
        PATCHES,
        FLAG("dry-run", "print the changes as a diff without making them; secrets are only named"),
        LIST("skip-phases", "NAME,...", "phases to skip, each as PHASE or PHASE/SUB-PHASE"),
        IGNORE_PREFLIGHT,
        VALUE("token-ttl", "DURATION", "lifetime of the printed join token; default: 2h"),
        FLAG("skip-token-print", "do not create or print a join token"),
        ROOT,
        VERBOSE("print every file, unit and object"),
        { 0 },
};

const struct command tree_setup[] = {
        { .path = "init",
          .needs = NEEDS_ROOT,
          .run = cmd_init,
          .summary = "set up this machine as the first master",
          .usage = "--vip ADDR/PREFIX [OPTIONS]\n--config FILE [OPTIONS]",
          .description = "Sets up this machine as the first master of a new cluster, and prints the join "
                         "command for the other masters. By default, it prints a summary of each step; `-v` "
                         "adds the details.\n"
                         "Each phase keeps the files that match the configuration and creates the missing "
                         "ones. A file that conflicts with the configuration is an error. To complete an "
                         "interrupted run, run the command again. A second run with the same options changes "
                         "nothing, except that it replaces expired certificates. To reuse the options of the "
                         "first run, specify `--config " TRIARCH_CONFIG_FILE "`.",
          .examples = "# Download Kubernetes, and create a cluster with its API at 192.0.2.10\n"
                      "triarch init --vip 192.0.2.10/24 --download\n"
                      "# Install Kubernetes on a bare, air-gapped machine, for a cluster without workers\n"
                      "triarch init --vip 192.0.2.10/24 --bundle bundle.tar --schedule-on-masters\n"
                      "# Preview what a configuration file would create\n"
                      "triarch init --config cluster.yaml --dry-run",
          .common = NAMES("vip", "download", "bundle", "kubernetes-version", "schedule-on-masters", "config",
                          "dry-run"),
          .options = init_options },
        { .path = "init phase",
          .summary = "list the phases of init, or run one of them",
          .usage = "[NAME [SUB-PHASE]] [OPTIONS]",
          .description = "Runs one phase of `init`, with the same options. Without a NAME, it lists the "
                         "phases in the order in which `init` runs them. On an existing master, a phase "
                         "needs no options, because it uses " TRIARCH_CONFIG_FILE ".",
          .examples = "# Check whether this machine can become a master\n"
                      "triarch init phase preflight --vip 192.0.2.10/24\n"
                      "# Re-create a deleted admin.conf on a master\n"
                      "triarch init phase kubeconfig admin",
          .common = NAMES("config", "vip", "dry-run"),
          .options = init_options,
          .args = ARGS_PHASE },
        { .path = "join",
          .needs = NEEDS_ROOT,
          .run = cmd_join,
          .summary = "join this machine to a cluster as a master, witness or worker",
          .usage = "HOST[:PORT] --token-file FILE --discovery-token-ca-cert-hash sha256:HEX "
                   "[OPTIONS]\n--config FILE [OPTIONS]\n--undo",
          .description =
                  "Joins this machine to a cluster, by default as a master. HOST is an existing master or "
                  "the VIP. To get the full join command, run `triarch token create --print-join-command` on "
                  "a master. By default, `join` prints a summary of each step; `-v` adds the details.\n"
                  "The CA hash authenticates HOST. The token's secret never leaves this machine, and the "
                  "node's private keys are generated here. The etcd member is added as a learner and then "
                  "promoted. Joins run one at a time; a waiting join removes a learner that makes no "
                  "progress for two minutes. To complete an interrupted join, run the command again, even if "
                  "the token has expired since.\n"
                  "A worker receives none of the cluster's keys. HOST signs its kubelet's first client "
                  "certificate, and the kubelet renews it. A witness votes in etcd and in the VIP election, "
                  "but runs no API server and no workloads. It needs one core and 512 MiB, and stores all "
                  "etcd data and the cluster's keys.\n"
                  "If the masters have a bundle, `join` gets it from them, installs the programs that this "
                  "machine lacks, and loads the images.\n"
                  "A JoinConfiguration supplies the token, hash, node name and addresses that the options "
                  "omit. Its taints, kubelet arguments, patches and timeouts override the cluster's for this "
                  "machine.\n"
                  "`--undo` removes the etcd member, Node, units, host settings and files of an unfinished "
                  "join, and the programs that triarch installed. It fails while the cluster is unreachable, "
                  "or needs this master, and can be repeated.",
          .examples =
                  "# Join as a master, with the token in a file\n"
                  "triarch join 192.0.2.11 --token-file token.txt --discovery-token-ca-cert-hash sha256:HEX\n"
                  "# Join as a worker, with a JoinConfiguration\n"
                  "triarch join --worker --config join.yaml\n"
                  "# Roll back an unfinished join\n"
                  "triarch join --undo",
          .common = NAMES("token-file", "discovery-token-ca-cert-hash", "worker", "witness", "undo"),
          .options = OPTIONS(
                  VALUE("token-file", "FILE",
                        "read the first token in the first 4096 bytes of FILE, or - for standard input; "
                        "without a token, join prompts for one on a terminal"),
                  VALUE("token", "TOKEN",
                        "the join token itself; visible in the shell history and briefly in process "
                        "listings"),
                  LIST("discovery-token-ca-cert-hash", "sha256:HEX[,...]",
                       "hash of the cluster CA's public key"),
                  VALUE("config", "FILE",
                        "JoinConfiguration file; without controlPlane, this machine joins as a worker"),
                  FLAG("worker", "join as a worker; requires a worker token"),
                  FLAG("witness", "join as a witness; requires a master token"),
                  FLAG("control-plane",
                       "join as a master, as with kubeadm; this is the default without --config"),
                  NODE_NAME,
                  VALUE("apiserver-advertise-address", "ADDR",
                        "node IP; default: the source address used to reach HOST"),
                  CRI_SOCKET, PATCHES, IGNORE_PREFLIGHT,
                  LIST("skip-phases", "NAME,...",
                       "phases to skip: preflight, host, host/SUB-PHASE, runtime or images"),
                  FLAG("dry-run", "print what would be done without changing anything or using up the token"),
                  FLAG("undo", "roll back an unfinished join"),
                  VERBOSE("print every file, unit and object")) },
        { .path = "token",
          .needs = NEEDS_MASTER,
          .run = cmd_token,
          .summary = "create, list and delete join tokens",
          .description = "Manages join tokens. Tokens are stored in etcd, so a joining machine can use a "
                         "token with any master or with the VIP.",
          .examples =
                  "# Print the join command for a new master\ntriarch token create --print-join-command" },
        { .path = "token create",
          .summary = "create a join token",
          .usage = "[OPTIONS]",
          .description = "Creates and prints a token that lets a master or witness join, or with `--worker` "
                         "a worker. The token cannot be used for anything else.",
          .examples = "# Print the join command for a new master\ntriarch token create --print-join-command\n"
                      "# Create a token for five workers that is valid for two hours\ntriarch token create "
                      "--worker --uses 5 --ttl 2h",
          .options =
                  OPTIONS(FLAG("worker", "create a token for workers instead of masters"),
                          VALUE("ttl", "DURATION", "time until the token expires; default: 30m"),
                          VALUE("uses", "N", "number of machines that may use the token, 1 to 8; default: 1"),
                          VALUE("node", "NAME[=ADDRESS]", "allow only this machine to use the token"),
                          FLAG("print-join-command", "print the full join command"), IGNORE_CLOCK, ROOT) },
        { .path = "token list",
          .summary = "list the join tokens",
          .usage = "[OPTIONS]",
          .description =
                  "Lists each token's ID, role, expiration time and remaining uses. Secrets are not shown.",
          .examples = "# List the tokens as JSON\ntriarch token list -o json",
          .options = OPTIONS(OUTPUT, ROOT) },
        { .path = "token delete",
          .summary = "delete a join token",
          .usage = "ID [OPTIONS]",
          .description = "Deletes a token. ID is the first six characters of the token; the full token is "
                         "also accepted.",
          .examples = "# Delete the token with the ID abcdef\ntriarch token delete abcdef",
          .options = OPTIONS(ROOT) },
        { .path = "bundle",
          .needs = NEEDS_NOTHING,
          .run = cmd_bundle,
          .summary = "create, sign and check bundles of the Kubernetes programs and images",
          .description = "Manages bundles. A bundle is one file with the kubelet, kubectl, containerd, runc, "
                         "the CNI plugins and all images for one Kubernetes version and one architecture. "
                         "`init` and `upgrade apply` install it with `--bundle`, and the other machines get "
                         "it from the masters.",
          .examples =
                  "# Create a bundle on a machine with internet access\ntriarch bundle create bundle.tar" },
        { .path = "bundle create",
          .summary = "download the programs and images, and write them to a bundle",
          .usage = "FILE [OPTIONS]",
          .description =
                  "Downloads the programs and images for this machine's architecture, and writes them to "
                  "FILE, which must not exist. It needs neither root nor a container runtime, and uses the "
                  "proxy in `https_proxy`. To resume an interrupted download, run the command again.\n"
                  "Every download is verified against a digest from `--digests`, from triarch's built-in "
                  "table or from the original host, but never from the mirror.\n"
                  "The directory for `--from` must have `kubelet`, `kubectl` and `runc`; "
                  "`containerd-*.tar.gz`, or `containerd` and `containerd-shim-runc-v2`; and "
                  "`cni-plugins-*.tgz`, or the plugins in a subdirectory `cni`. The default version is then "
                  "that of its kubelet.",
          .examples = "# Create a bundle for one Kubernetes version\ntriarch bundle create "
                      "--kubernetes-version " TMPL_DEFAULT_VERSION " bundle.tar\n"
                      "# Download from public mirrors in China\ntriarch bundle create --mirror cn "
                      "--image-repository registry.aliyuncs.com/google_containers bundle.tar\n"
                      "# Use your own programs and images, and download nothing\ntriarch bundle create "
                      "--from programs --images images.tar bundle.tar",
          .common = NAMES("kubernetes-version", "config", "mirror"),
          .options = OPTIONS(
                  KUBERNETES_VERSION, IMAGE_REPOSITORY,
                  VALUE("config", "FILE", "configuration file that determines the version and the images"),
                  DOWNLOAD_OPTIONS,
                  VALUE("from", "DIR", "take the programs from DIR instead of downloading them"),
                  VALUE("images", "FILE",
                        "take the images from this archive of `config images save` instead of downloading "
                        "them"),
                  LIST("manifests", "PATHS",
                       "carry the manifests in these files or directories, and the images that they name"),
                  VALUE("namespace", "NAME", "namespace for the objects of `--manifests` that have none"),
                  LIST("image", "NAME,...", "also carry these images, such as those that an operator starts"),
                  LIST("skip-image", "NAME,...",
                       "ignore these images of the manifests; `*` matches any text")),
          .args = ARGS_FILE },
        { .path = "bundle sign",
          .summary = "write a signed copy of a bundle",
          .usage = "FILE OUTPUT --key FILE",
          .description =
                  "Verifies a bundle and its signatures, and writes a signed copy to OUTPUT, which must not "
                  "exist. The copy keeps the signatures of other keys. The command prints the public "
                  "key. A cluster that has keys in `bundleKeys` accepts only bundles that one of them "
                  "has signed.\n"
                  "Create the key with `openssl genpkey -algorithm ed25519 -out bundle.key`.",
          .examples = "# Sign a bundle\ntriarch bundle sign bundle.tar signed.tar --key bundle.key",
          .options =
                  OPTIONS(VALUE("key", "FILE", "Ed25519 private key in PEM format, or - for standard input")),
          .args = ARGS_FILE },
        { .path = "bundle check",
          .summary = "verify a bundle and list its contents",
          .usage = "FILE [OPTIONS]",
          .description = "Verifies every file in a bundle against its digest, and prints the contents and "
                         "the bundle's ID. To detect a bundle that was replaced in transit, compare the ID "
                         "with the one that `bundle create` printed. If `--config` or this machine's cluster "
                         "has `bundleKeys`, the command also verifies the signature.\n"
                         "It also checks the version and architecture of the contents, and warns about each "
                         "image that the cluster needs and the bundle lacks.",
          .examples = "# Verify a bundle after you have copied it\ntriarch bundle check bundle.tar",
          .options = OPTIONS(
                  KUBERNETES_VERSION, IMAGE_REPOSITORY,
                  VALUE("config", "FILE", "configuration file that determines the version and the images"),
                  VALUE("digests", "FILE",
                        "SHA-256 digests of the bundle or its programs, in sha256sum's format"),
                  OUTPUT),
          .args = ARGS_FILE },
        { .path = "bundle serve",
          .internal = true,
          .usage = "[OPTIONS]",
          .description = "Sends the stored programs and images to a node of the cluster, over the TCP "
                         "connection on standard input. triarch-bundle.socket runs it for each connection.",
          .options = OPTIONS(ROOT) },
        { .path = "adopt",
          .needs = NEEDS_ROOT,
          .run = cmd_adopt,
          .summary = "take over a running master that uses kubeadm and keepalived",
          .usage = "[OPTIONS]\n--finish [--dry-run]\n--undo",
          .description =
                  "Takes over a running master that uses kubeadm and keepalived. Run it on each master, and "
                  "on the VIP holder last. No Kubernetes component restarts. To complete an interrupted run, "
                  "run the command again.\n"
                  "The command first compares the running components with the cluster's configuration. If "
                  "they differ, it lists each difference and exits with status 2. The agent then takes over "
                  "the VIP with keepalived's VRID, VRRP version, interval and priority, and keepalived is "
                  "stopped and masked. The command prints the longest API downtime that it measured. It also "
                  "creates the ClusterRoleBinding kubeadm:apiserver-kubelet-client if it is missing.\n"
                  "After all masters are adopted, run `triarch adopt --finish` once, on any master. It "
                  "switches the VIP from plain VRRP to the lease, which needs a majority of the masters.",
          .examples = "# Check this master and print the resulting configuration\ntriarch adopt --dry-run\n"
                      "# Take over this master\ntriarch adopt\n"
                      "# Complete the adoption after the last master\ntriarch adopt --finish",
          .common = NAMES("dry-run", "finish", "undo"),
          .unit_option = "service",
          .options = OPTIONS(
                  VALUE("kubeadm-config", "FILE",
                        "read kubeadm's configuration from FILE instead of the cluster's ConfigMaps"),
                  VALUE("keepalived-conf", "FILE",
                        "keepalived's configuration; default: the static pod's, or "
                        "/etc/keepalived/keepalived.conf"),
                  VALUE("keepalived-unit", "UNIT",
                        "unit that runs keepalived; default: the static pod, or keepalived.service"),
                  VALUE("node-name", "NAME", "node name; default: the etcd member's name, or the host name"),
                  VALUE("apiserver-advertise-address", "ADDR",
                        "node IP; default: the API server's advertise address"),
                  VALUE("patches", "DIR", "directory of the patches that were passed to kubeadm"),
                  LIST("ignore-preflight-errors", "NAME,...",
                       "checks and differences to report as warnings, or \"all\""),
                  FLAG("dry-run", "run the checks and print the configuration without changing anything"),
                  FLAG("finish", "switch all adopted masters from plain VRRP to the lease; can be combined "
                                 "only with --dry-run"),
                  FLAG("service", "internal: perform this master's part of --finish (triarch-adopt.service)"),
                  FLAG("undo", "stop the agent and start keepalived again; cannot be combined with --root"),
                  ROOT) },
        { .path = "reset",
          .needs = NEEDS_ROOT,
          .run = cmd_reset,
          .summary = "revert the changes that init or join made to this machine",
          .usage = "[OPTIONS]",
          .description =
                  "Reverts the changes that `init` or `join` made to this machine. It removes the machine's "
                  "etcd member and, on a master, its Node from the cluster. It stops the services and all "
                  "pods, and "
                  "deletes everything that triarch created here, including keys and data.\n"
                  "On a clone, or on a master that has lost its node IP, it cleans only the machine. Remove "
                  "such a master with `triarch master remove`, but not the original of a clone.\n"
                  "It refuses to break a working quorum. If the cluster continues without this master, it "
                  "deletes the snapshots. Otherwise it keeps them, and adds a last copy of the data and "
                  "keys.",
          .examples = "# Reset this machine without asking for confirmation\ntriarch reset --yes\n"
                      "# Tear down a cluster in any state; run this on each node\ntriarch reset --yes "
                      "--discard-all",
          .options = OPTIONS(
                  YES, { "force", 'f', OPT_FLAG, NULL, "same as --yes, as in kubeadm" },
                  FLAG("discard-all", "also break a quorum, and keep no snapshot, etcd data or key"),
                  VALUE("cert-dir", "DIR", "certificate directory, if it cannot be detected"), ROOT) },
        { 0 },
};
