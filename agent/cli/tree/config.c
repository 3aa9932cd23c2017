/* The commands for the cluster's configuration, its images and Kubernetes upgrades. */
#include "agent/cli/tree/priv.h"
#include "agent/machine/runtime/registry_auth.h"
#include "templates/releases.h"

// clang-format off
#define FILE_OPTION { "file", 'f', OPT_STRING, "FILE", "configuration file, or - for standard input" }
// clang-format on
#define OLDER_RUNTIME                                                                                        \
        FLAG("allow-older-runtime", "let the bundle downgrade containerd, runc or the CNI plugins")
#define NEW_BUNDLE                                                                                           \
        VALUE("bundle", "FILE", "take the images, manifests and container runtime from this bundle"),        \
                OLDER_RUNTIME
#define RESERVE FLAG("reserve-memory", "add the default memory reserve, unless the kubelets have one")
#define PREVIEW_OVERWRITE FLAG("overwrite", "preview the change as if drift were overwritten")
#define IMAGE_OPTIONS                                                                                        \
        VALUE("config", "FILE", "configuration file; default: " TRIARCH_CONFIG_FILE ", if it exists"),       \
                KUBERNETES_VERSION, IMAGE_REPOSITORY, CRI_SOCKET
#define ARCHIVE VALUE("images", "FILE", "image archive, which must be at this path on every master")
#define BUNDLES BUNDLE_OPTIONS("take the kubelet and the images for all nodes")
#define TARGET_OPTIONS                                                                                       \
        ARCHIVE, BUNDLES, OLDER_RUNTIME,                                                                     \
                FLAG("pull", "pull the images now to check that they are available"),                        \
                VALUE("etcd-bridge", "TAG", "use this later etcd patch release as the intermediate version")
#define DIFF FLAG("diff", "also show the changes to files and add-ons")

#define STAGE_OPTIONS                                                                                        \
        FLAG("hold", "stop before the first Secret is written in the new way"),                              \
                FLAG("diff", "also show the changes to files"), ROLLOUT_OPTIONS

const struct command tree_config[] = {
        { .path = "config",
          .needs = NEEDS_MASTER,
          .run = cmd_config,
          .summary = "print, validate or change the configuration of all masters",
          .description = "Manages the configuration that all masters share. Each version of it is called a "
                         "generation. A change is rolled out to one master at a time, and each master is "
                         "verified before the next one starts.",
          .examples = "# Export the configuration, so that you can edit it\ntriarch config show > "
                      "cluster.yaml\n# Roll out the edited file\ntriarch config apply -f cluster.yaml" },
        { .path = "config show",
          .summary = "print the current configuration",
          .usage = "[OPTIONS]",
          .description = "Prints the current generation of the cluster's configuration, ready for editing.",
          .examples =
                  "# Export the configuration, so that you can edit it\ntriarch config show > cluster.yaml",
          .options = OPTIONS(OUTPUT) },
        { .path = "config diff",
          .summary = "show what a configuration file would change, or show drift",
          .usage = "[-f FILE] [--bundle FILE] [OPTIONS]",
          .description = "Shows which files FILE would change on each master, which components would "
                         "restart, and how the change can be rolled back. Without FILE, it shows drift: the "
                         "changes that were made outside triarch.",
          .examples = "# Preview a change\ntriarch config diff -f cluster.yaml\n# Find files that were "
                      "edited manually\ntriarch config diff",
          .options = OPTIONS(FILE_OPTION, NEW_BUNDLE, RESERVE, PREVIEW_OVERWRITE, OUTPUT) },
        { .path = "config apply",
          .summary = "roll out a configuration file to the masters, then the workers",
          .usage = "-f FILE [OPTIONS]\n--bundle FILE [OPTIONS]\n--overwrite [OPTIONS]\n--reserve-memory "
                   "[OPTIONS]",
          .description =
                  "Shows the diff, the steps and their expected duration, asks for confirmation, and rolls "
                  "out the change to one master at a time. "
                  "If the change fails on a master, it is rolled back there and does not start on the others "
                  "(exit status 1). The rollout continues if the command is interrupted.\n"
                  "The workers then get the kubelet's configuration, the endpoint, the registries and the "
                  "time servers: first one alone, then in batches.\n"
                  "With only `--overwrite`, it applies the current configuration again, and discards drift.\n"
                  "With `--bundle`, all nodes first get the bundle's images. The rollout updates containerd, "
                  "runc and the CNI plugins where triarch installed them. The manifests are applied after "
                  "the masters have the change; if an object fails, the exit status is 1.\n"
                  "A change to a field that is immutable in a running cluster is refused (exit status 3).",
          .examples = "# Roll out a change\ntriarch config apply -f cluster.yaml\n# Deliver a new version of "
                      "your application\ntriarch config apply --bundle shop-2.tar",
          .common = NAMES("file", "bundle", "overwrite", "yes"),
          .options = OPTIONS(FILE_OPTION, NEW_BUNDLE, RESERVE, WORKER_OPTIONS, ROLLOUT_OPTIONS) },
        { .path = "config undo",
          .summary = "roll back the last configuration change",
          .usage = "[OPTIONS]",
          .description = "Rolls back the change in progress, or else returns to the previous generation. It "
                         "refuses a version change. `triarch rollout undo` handles both.",
          .examples = "# Return to the previous configuration\ntriarch config undo",
          .options = OPTIONS(WORKER_OPTIONS, ROLLOUT_OPTIONS) },
        { .path = "config accept",
          .suggest_for = "config adopt",
          .summary = "import changes that were made outside triarch",
          .usage = "[OPTIONS]",
          .description = "Imports the changes that were made with kubeadm, or manually on this master, as a "
                         "new generation, and rolls it out to all masters.",
          .examples = "# Keep a flag that was added manually to this master's API server manifest\ntriarch "
                      "config accept",
          .options = OPTIONS(WORKER_OPTIONS, ROLLOUT_OPTIONS) },
        { .path = "config print-defaults",
          .needs = NEEDS_NOTHING,
          .summary = "print a commented configuration with all default values",
          .usage = "",
          .description =
                  "Prints a commented configuration file with every supported field and its default value.",
          .examples = "# Start a new configuration file\ntriarch config print-defaults > cluster.yaml" },
        { .path = "config validate",
          .needs = NEEDS_NOTHING,
          .summary = "check a configuration file",
          .usage = "FILE [OPTIONS]",
          .description = "Checks FILE as `init` and the agent do. An error is reported with its line and "
                         "column (exit status 3).",
          .examples = "# Check a file before you use it\ntriarch config validate cluster.yaml",
          .options = OPTIONS(OUTPUT),
          .args = ARGS_FILE },
        { .path = "config migrate",
          .needs = NEEDS_NOTHING,
          .summary = "convert a kubeadm configuration from v1beta3 to v1beta4",
          .usage = "[OPTIONS]",
          .description =
                  "Converts a kubeadm configuration from v1beta3 to v1beta4. Comments are not preserved.",
          .examples = "# Convert a file\ntriarch config migrate --old-config old.yaml --new-config new.yaml",
          .options = OPTIONS(VALUE("old-config", "FILE", "input file; default: standard input"),
                             VALUE("new-config", "FILE",
                                   "output file, which must not exist; default: standard output")) },
        { .path = "config images",
          .needs = NEEDS_NOTHING,
          .summary = "list, pull, save and load the cluster's container images",
          .description =
                  "Manages the cluster's container images: the control plane, the sandbox (pause) image and "
                  "the add-ons.\n"
                  "Without `--config`, the subcommands use this machine's cluster configuration, if it "
                  "exists. Only root can read that file; other users must specify `--config` or "
                  "`--kubernetes-version`. If no version is specified and the installed kubelet is "
                  "incompatible with the default, these commands and `init` use the kubelet's version.",
          .examples = "# Pull the images before you run init\ntriarch config images pull" },
        { .path = "config images list",
          .summary = "print the image names",
          .usage = "[OPTIONS]",
          .description = "Prints the names of the cluster's container images, one per line.",
          .examples = "# List the images that a configuration file needs\ntriarch config images list "
                      "--config cluster.yaml",
          .options = OPTIONS(IMAGE_OPTIONS, OUTPUT, ROOT) },
        { .path = "config images pull",
          .needs = NEEDS_ROOT,
          .summary = "pull the missing images",
          .usage = "[IMAGE...] [OPTIONS]",
          .description =
                  "Makes the container runtime pull the cluster's missing images, or only the specified "
                  "images, four at a time. Credentials come from `registries` in the configuration and from "
                  "the credentials file. If a pull fails, the error lists the registries that were tried.",
          .examples = "# Pull the images from a private registry\ntriarch config images pull "
                      "--image-repository registry.example.com/k8s",
          .options = OPTIONS(IMAGE_OPTIONS,
                             VALUE("auth-file", "FILE",
                                   "registry credentials; default: the kubelet's, " REGISTRY_AUTH_FILE)) },
        { .path = "config images save",
          .summary = "write the images to an archive",
          .usage = "FILE [IMAGE...] [OPTIONS]",
          .description =
                  "Writes the cluster's images, or only the specified images, to a tar archive in the OCI "
                  "image layout. `triarch config images load`, `ctr images import` and `docker load` can "
                  "read it. An existing FILE is not overwritten. Requires containerd and libarchive.",
          .examples = "# Create an archive for air-gapped machines\ntriarch config images save images.tar",
          .options = OPTIONS(IMAGE_OPTIONS),
          .args = ARGS_FILE },
        { .path = "config images load",
          .needs = NEEDS_ROOT,
          .summary = "import the images from an archive",
          .usage = "FILE [IMAGE...] [OPTIONS]",
          .description =
                  "Imports the images in an archive or a bundle into containerd, so that no registry is "
                  "needed. The "
                  "whole archive is verified first, and existing images are kept. Requires libarchive.",
          .examples = "# Import the images on an air-gapped machine\ntriarch config images load images.tar",
          .options = OPTIONS(IMAGE_OPTIONS),
          .args = ARGS_FILE },
        { .path = "secrets-encrypt",
          .needs = NEEDS_MASTER,
          .run = cmd_secrets_encrypt,
          .summary = "encrypt the Secrets in etcd, and rotate the key",
          .description = "Manages the encryption at rest of Secrets. Each change is a rollout in three "
                         "stages, which restart the API servers one at a time. It continues if the command "
                         "is interrupted or a master loses power. An encryption configuration of your own is "
                         "left unchanged (exit status 2).",
          .examples = "# Encrypt all Secrets\ntriarch secrets-encrypt enable" },
        { .path = "secrets-encrypt enable",
          .summary = "encrypt all Secrets",
          .usage = "[OPTIONS]",
          .description =
                  "Creates a key, distributes it to all masters, and rewrites every Secret with it. It then "
                  "compacts and defragments etcd, and names any member that keeps the plain text. If "
                  "encryption is already enabled, it only drops keys that are no longer active.",
          .examples = "# Encrypt all Secrets\ntriarch secrets-encrypt enable",
          .options = OPTIONS(STAGE_OPTIONS) },
        { .path = "secrets-encrypt rotate",
          .summary = "replace the key that encrypts Secrets",
          .usage = "[OPTIONS]",
          .description = "Creates a new key, rewrites every Secret with it, and stops accepting the old key. "
                         "Older snapshots can still be restored.",
          .examples = "# Replace the key\ntriarch secrets-encrypt rotate",
          .options = OPTIONS(STAGE_OPTIONS) },
        { .path = "secrets-encrypt disable",
          .summary = "store all Secrets as plain text",
          .usage = "[OPTIONS]",
          .description = "Rewrites every Secret as plain text, and removes the encryption configuration from "
                         "the API servers.",
          .examples = "# Decrypt all Secrets\ntriarch secrets-encrypt disable",
          .options = OPTIONS(STAGE_OPTIONS) },
        { .path = "secrets-encrypt status",
          .summary = "show which key encrypts each Secret",
          .usage = "[OPTIONS]",
          .description = "Reads every Secret directly from etcd, and counts the Secrets under each key. It "
                         "does not need the API server, and decrypts nothing. The exit status is 1 if a "
                         "Secret is under a key that the API servers do not accept.",
          .examples = "# Count the Secrets under each key\ntriarch secrets-encrypt status\n# List every "
                      "Secret with its key\ntriarch secrets-encrypt status -v",
          .options = OPTIONS(VERBOSE("also list every Secret"), OUTPUT) },
        { .path = "upgrade",
          .needs = NEEDS_MASTER,
          .run = cmd_upgrade,
          .summary = "upgrade the cluster to another Kubernetes version",
          .description = "Upgrades Kubernetes on all masters to a later patch release or to the next minor "
                         "version, and then on the workers that follow the cluster (see `triarch node`).",
          .examples = "# Show the available upgrades\ntriarch upgrade plan" },
        { .path = "upgrade plan",
          .summary = "show the next versions and what an upgrade would change",
          .usage = "[VERSION] [OPTIONS]",
          .description = "Shows whether the upgrade can start, what blocks it (exit status 2), the next "
                         "command, and the versions of all nodes. Without VERSION, it checks the newest "
                         "release that triarch knows. The cluster is not changed.",
          .examples = "# Show the available upgrades\ntriarch upgrade plan\n# Check one version, including "
                      "its images\ntriarch upgrade plan " TMPL_UPGRADE_EXAMPLE " --download --pull",
          .common = NAMES("download", "bundle", "pull", "diff"),
          .options = OPTIONS(TARGET_OPTIONS, PREVIEW_OVERWRITE, DIFF,
                             VERBOSE("also show the steps, the notes and the commands for manual workers"),
                             OUTPUT) },
        { .path = "upgrade apply",
          .summary = "upgrade the masters one at a time, then the workers",
          .usage = "VERSION [OPTIONS]\n--bundle FILE [OPTIONS]",
          .description =
                  "Pulls the images, takes a snapshot, and moves etcd to an intermediate version if "
                  "necessary. It then drains and upgrades one master at a time, and then the add-ons. The "
                  "workers come last: first one alone, then in batches.\n"
                  "With `--bundle` or `--download`, the other nodes get the bundle from the masters, and "
                  "each "
                  "replaces a kubelet that triarch installed. If a package owns the kubelet, the command "
                  "tells you which package to install, and waits until you have installed it.\n"
                  "If an updated add-on does not become ready, the command names the pod and exits with "
                  "status 1.",
          .examples = "# Upgrade a cluster that was created with --download\n"
                      "triarch upgrade apply " TMPL_UPGRADE_EXAMPLE " --download\n"
                      "# Upgrade an air-gapped cluster, and stop while a rollback is still possible\n"
                      "triarch upgrade apply --bundle next.tar --hold\n"
                      "# Upgrade a cluster whose kubelets come from a package\n"
                      "triarch upgrade apply " TMPL_UPGRADE_EXAMPLE,
          .common = NAMES("download", "bundle", "hold", "yes"),
          .options =
                  OPTIONS(TARGET_OPTIONS, FLAG("hold", "stop at the last point where a rollback is possible"),
                          DISABLE_EVICTION, DIFF, WORKER_OPTIONS, ROLLOUT_OPTIONS) },
        { .path = "upgrade undo",
          .summary = "roll back an upgrade",
          .usage = "[OPTIONS]",
          .description = "Rolls back the upgrade in progress, or else the last upgrade. A rollback is "
                         "possible until the last etcd member runs its new minor version. `triarch rollout "
                         "undo` does the same with fewer options.",
          .examples = "# Return to the previous Kubernetes version\ntriarch upgrade undo",
          .common = NAMES("download", "bundle", "yes"),
          .options = OPTIONS(ARCHIVE, BUNDLES, DISABLE_EVICTION, DIFF, MAX_UNAVAILABLE, ROLLOUT_OPTIONS) },
        { .path = "rollout",
          .needs = NEEDS_MASTER,
          .run = cmd_rollout,
          .summary = "show, retry or roll back the current rollout",
          .description = "Manages the current rollout: a configuration change, an upgrade, a change to the "
                         "encryption of Secrets, or a CA rotation.",
          .examples = "# Show the current rollout\ntriarch rollout status" },
        { .path = "rollout status",
          .summary = "show the progress of the current rollout",
          .usage = "[OPTIONS]",
          .description = "Shows the step and the time left, or where and why the rollout failed.",
          .examples = "# Wait for the masters and the workers\ntriarch rollout status --watch",
          .options = OPTIONS(FLAG("watch", "follow the rollout, and exit with status 1 if it has failed"),
                             OUTPUT) },
        { .path = "rollout retry",
          .summary = "continue a rollout that has halted",
          .usage = "[OPTIONS]",
          .description = "Continues a rollout or a rollback that has halted on a master or a worker, and "
                         "follows it. An upgrade keeps its `--hold`. A change that failed on the first "
                         "master is already rolled back: repeat the command that started it.",
          .examples = "# Continue after you have fixed the cause of a failure\ntriarch rollout retry",
          .options = OPTIONS(CONTROL_OPTIONS) },
        { .path = "rollout undo",
          .summary = "roll back the current rollout",
          .usage = "[OPTIONS]",
          .description = "Rolls back the rollout in progress, or else the last configuration change or "
                         "upgrade. A change of keys returns to its previous stage, and only while it is in "
                         "progress. `triarch upgrade undo` has more options for upgrades.",
          .examples = "# Roll back a change that has halted\ntriarch rollout undo",
          .options = OPTIONS(CONTROL_OPTIONS) },
        { 0 },
};
