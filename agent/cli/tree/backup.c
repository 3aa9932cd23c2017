/* The commands for certificates, snapshots and disaster recovery. */
#include "agent/cli/tree/priv.h"

#define KEY VALUE("key", "FILE", "private key of an encrypted snapshot, or - for standard input")
// clang-format off
#define FORCE { "force", 'f', OPT_FLAG, NULL, "replace an existing regular file" }
// clang-format on
#define KINDS "all|cluster|etcd|front-proxy|service-account"
#define ROTATION_OPTIONS                                                                                     \
        LIST("without", "NODE,...", "continue without these workers, which must then join again"),           \
                FLAG("force", "continue although pods, tokens or webhooks depend on the old keys"),          \
                FLAG("diff", "also show the changes to files"), IGNORE_CLOCK, ROLLOUT_OPTIONS,               \
                WORKER_OPTIONS

const struct command tree_backup[] = {
        { .path = "certs",
          .needs = NEEDS_MASTER,
          .run = cmd_certs,
          .summary = "check and renew this machine's certificates",
          .description = "Checks and renews this machine's certificates. triarch-certs.service renews them "
                         "automatically after two thirds of their lifetime.",
          .examples = "# Show when the certificates expire\ntriarch certs check-expiration" },
        { .path = "certs check-expiration",
          .needs = NEEDS_ROOT,
          .summary = "show when the certificates expire, and which ones are being served",
          .usage = "[OPTIONS]",
          .description = "Shows when this machine's certificates expire, including those of the kubelet and "
                         "triarch. The table and the JSON fields (CertificateExpirationInfo) are the same as "
                         "kubeadm's. On a running machine, the SERVED column shows whether the API server, "
                         "etcd and the kubelet are serving the certificate on disk or an older one.\n"
                         "A missing certificate is not an error. If a certificate exists but cannot be read, "
                         "the command shows the others and then fails.",
          .examples = "# Show when the certificates expire\ntriarch certs check-expiration",
          .options = OPTIONS(CONFIG, CERT_DIR, OUTPUT, ROOT) },
        { .path = "certs renew",
          .summary = "renew this master's certificates",
          .usage = "[all | NAME] [OPTIONS]",
          .description =
                  "Renews this master's certificates with the local CA. It needs neither etcd nor the API "
                  "server. NAME is a name that `triarch certs check-expiration` lists, such as apiserver, "
                  "etcd-server or admin.conf. For an external CA, the command writes a CSR to FILE.csr "
                  "instead.\n"
                  "Subjects, SANs and key files are preserved, and the SANs in the configuration are added. "
                  "A kubeconfig gets a new key and the current CA certificate. The previous files are saved "
                  "in /var/lib/triarch/certs. A deleted kubelet client certificate is issued again. The "
                  "command fails if any other certificate is missing, or expires within two weeks and cannot "
                  "be renewed here.\n"
                  "triarch-certs.service renews the certificates that are due every day. Before the kubelet "
                  "starts, it renews the certificates that expire within two days. If a server does not "
                  "serve its new certificate within 75 seconds, the renewal is rolled back (exit status 1).",
          .examples = "# Renew all certificates\ntriarch certs renew all\n# Renew only the API server's "
                      "serving certificate\ntriarch certs renew apiserver",
          .unit_option = "due",
          .options = OPTIONS(
                  FLAG("due", "renew only certificates that have passed two thirds of their lifetime"),
                  IGNORE_CLOCK, CONFIG, OUTPUT, ROOT),
          .choices = "all|admin.conf|apiserver|apiserver-etcd-client|apiserver-kubelet-client|"
                     "controller-manager.conf|enroll|etcd-healthcheck-client|etcd-peer|etcd-server|"
                     "front-proxy-client|healthcheck-client|kubelet-server|kubelet.conf|scheduler.conf|"
                     "super-admin.conf" },
        { .path = "certs kubeconfig",
          .summary = "print a new kubeconfig for an administrator",
          .usage = "[OPTIONS]",
          .description =
                  "Prints a kubeconfig with a new key, a new certificate and the cluster's current CAs. "
                  "It has the same user and rights as admin.conf, and connects to the control plane "
                  "endpoint. It changes no file, and needs neither "
                  "etcd nor the API server.\n"
                  "Kubernetes cannot revoke a certificate, so choose a short lifetime.",
          .examples = "# Create a kubeconfig that is valid for 30 days\ntriarch certs kubeconfig --ttl 30d > "
                      "admin.kubeconfig",
          .options =
                  OPTIONS(VALUE("ttl", "DURATION",
                                "lifetime from 1m to 3650d; default: certificateValidityPeriod (one year)"),
                          IGNORE_CLOCK, CONFIG, ROOT) },
        { .path = "certs rotate-ca",
          .summary = "replace or extend the CAs and the service account key",
          .usage = "[" KINDS "] [OPTIONS]",
          .description = "Creates new keys, and rolls them out in two stages: first all masters accept them, "
                         "then they issue. The default is all keys.\n"
                         "The old keys stay accepted until you run `triarch certs rotate-ca finish`, so "
                         "clients, workers and pods keep working.",
          .examples = "# Replace all keys\ntriarch certs rotate-ca\n"
                      "# Give all CAs ten more years\ntriarch certs rotate-ca --same-key",
          .common = NAMES("same-key", "yes"),
          .options = OPTIONS(FLAG("same-key", "keep the keys, and only extend the CA certificates"),
                             VALUE("cert", "FILE", "use this certificate as the new CA"),
                             VALUE("key", "FILE", "the key for --cert; omit it for an external CA"),
                             ROTATION_OPTIONS),
          .choices = KINDS },
        { .path = "certs rotate-ca status",
          .summary = "show the stage of each key, and what depends on the old keys",
          .usage = "[OPTIONS]",
          .description =
                  "Shows the stage of each key, what still depends on the old keys, and the next step.",
          .examples = "# Check whether the old keys can be dropped\ntriarch certs rotate-ca status",
          .options = OPTIONS(OUTPUT) },
        { .path = "certs rotate-ca finish",
          .summary = "drop the old keys",
          .usage = "[" KINDS "] [OPTIONS]",
          .description =
                  "Drops the old keys, or after `undo` the new ones. It refuses while something depends on "
                  "them (exit status 2). Kubeconfigs that the dropped CA issued then stop working.",
          .examples = "# An hour after the rotation, drop the old keys\ntriarch certs rotate-ca finish",
          .common = NAMES("yes", "without"),
          .options = OPTIONS(ROTATION_OPTIONS),
          .choices = KINDS },
        { .path = "certs rotate-ca undo",
          .summary = "return to the old keys",
          .usage = "[" KINDS "] [OPTIONS]",
          .description = "Lets the old keys issue again; `finish` then drops the new keys. To roll back only "
                         "a stage that is in progress or has halted, use `triarch rollout undo`.\n"
                         "After `finish`, `undo all` or `undo` with a key's name accepts the old keys again, "
                         "but they never issue again.",
          .examples = "# Let the old keys issue again\ntriarch certs rotate-ca undo\n"
                      "# Accept the old cluster CA again after finish\ntriarch certs rotate-ca undo cluster",
          .common = NAMES("yes", "no-wait"),
          .options = OPTIONS(ROTATION_OPTIONS),
          .choices = KINDS },
        { .path = "certs generate-csr",
          .needs = NEEDS_ROOT,
          .summary = "generate keys and certificate signing requests for an external CA",
          .usage = "[OPTIONS]",
          .description =
                  "Generates private keys and certificate signing requests (CSRs) for an external CA. A CA "
                  "is external if the certificate directory contains its certificate but not its key. This "
                  "applies to ca, front-proxy-ca and etcd/ca; `init` creates any CA that is absent.\n"
                  "The CSR for FILE.crt is FILE.csr, and the CSR for a kubeconfig's NAME.conf.crt is "
                  "NAME.conf.csr. Have the CA sign them, put the certificates next to the CSRs, and run "
                  "`init` with the same options. A master without the CA key cannot enroll other machines.",
          .examples = "# Generate the CSRs for the first master\ntriarch certs generate-csr --config "
                      "cluster.yaml",
          .options = OPTIONS(VALUE("config", "FILE", "the configuration file that you will pass to init"),
                             CERT_DIR, ADDRESS_OPTIONS, ROOT) },
        { .path = "snapshot",
          .needs = NEEDS_MASTER,
          .run = cmd_snapshot,
          .summary = "back up the cluster's data, keys and configuration to one file",
          .description = "Creates and checks snapshots. A snapshot contains the etcd database and the files "
                         "needed to restore it: the cluster's keys, certificates and configuration. To "
                         "restore one, use `triarch recover`.",
          .examples = "# Back up the cluster\ntriarch snapshot save backup.tar.zst" },
        { .path = "snapshot save",
          .summary = "write a snapshot to a file",
          .usage = "FILE [OPTIONS]\n--daily [OPTIONS]",
          .description =
                  "Writes a snapshot of this master's etcd member to FILE, or to standard output if FILE is "
                  "`-`. The member does not need a quorum, but the snapshot is then doubtful. The file is a "
                  "tar "
                  "archive compressed with zstd, has mode 0600, and is written atomically. It contains "
                  "etcd.db for "
                  "`etcdctl snapshot restore`, and SHA256SUMS. A link, device or pipe is never replaced. An "
                  "unusable "
                  "snapshot is saved too, but the exit status is 1; with `--daily`, also for a doubtful "
                  "one.\n"
                  "triarch-snapshot.timer runs the command with `--daily`, which keeps the snapshots of "
                  "seven days, or fewer on a nearly full disk. If `snapshotCopies` is configured, the "
                  "command writes an encrypted copy to that directory, which must exist. It does nothing on "
                  "a machine without a local etcd member.",
          .examples = "# Back up the cluster\ntriarch snapshot save backup.tar.zst\n# Encrypt the backup "
                      "with a public key from `triarch snapshot new-key`\ntriarch snapshot save "
                      "backup.sealed --seal-to PUBLIC-KEY",
          .options = OPTIONS(
                  VALUE("seal-to", "KEY", "encrypt the snapshot with this public key"), FORCE,
                  FLAG("daily",
                       "save in " TRIARCH_SNAPSHOT_DIR
                       " and prune old snapshots; cannot be combined with FILE, --seal-to or --force"),
                  IGNORE_CLOCK, CONFIG, ROOT),
          .args = ARGS_FILE },
        { .path = "snapshot list",
          .needs = NEEDS_ROOT,
          .summary = "list this master's daily snapshots",
          .usage = "[OPTIONS]",
          .description = "Lists this master's snapshots, with the verdict that each got when it was saved. "
                         "It also lists "
                         "the copies of etcd's data that kubeadm left during upgrades.",
          .examples = "# List the daily snapshots\ntriarch snapshot list",
          .options = OPTIONS(OUTPUT, ROOT) },
        { .path = "snapshot check",
          .needs = NEEDS_NOTHING,
          .summary = "verify that a snapshot can restore the cluster",
          .usage = "FILE [OPTIONS]",
          .description =
                  "Verifies every checksum in a snapshot, that its keys decrypt its data, and that it has "
                  "every file "
                  "that a master needs to start. It prints the verdict (good, doubtful or unusable), and "
                  "what a "
                  "restore needs. It writes nothing, and exits with status 1 if the snapshot is unusable.",
          .examples = "# Verify an encrypted snapshot\ntriarch snapshot check backup.sealed --key backup.key",
          .options = OPTIONS(KEY, OUTPUT),
          .args = ARGS_FILE },
        { .path = "snapshot unseal",
          .needs = NEEDS_NOTHING,
          .summary = "decrypt an encrypted snapshot",
          .usage = "FILE NEW-FILE --key FILE [OPTIONS]",
          .description = "Decrypts the snapshot FILE and writes it to NEW-FILE, or to standard output if "
                         "NEW-FILE is `-`.",
          .examples = "# Decrypt a snapshot for use with other tools\ntriarch snapshot unseal backup.sealed "
                      "backup.tar.zst --key backup.key",
          .options = OPTIONS(KEY, FORCE),
          .args = ARGS_FILE },
        { .path = "snapshot new-key",
          .needs = NEEDS_NOTHING,
          .summary = "generate a key pair for encrypted snapshots",
          .usage = "",
          .description = "Prints a new key pair in the format that `triarch snapshot check --key` reads. "
                         "triarch does not store the private key. Keep it outside the cluster, in a file "
                         "that only you can read.",
          .examples = "# Generate a key pair\ntriarch snapshot new-key > backup.key" },
        { .path = "recover",
          .needs = NEEDS_ROOT,
          .run = cmd_recover,
          .summary = "restore a master's lost files, or the cluster after most masters are lost",
          .usage = "[--from FILE]\n--lost NODES [--disk DIRS]\n--lost NODES --from FILE [--key FILE] "
                   "[--go-back]\n--check "
                   "[OPTIONS]",
          .description =
                  "If this master has lost files, such as /etc/kubernetes, but its etcd data is intact, "
                  "restores "
                  "only those files, from the newest local snapshot or from `--from`.\n"
                  "Otherwise, recovers a cluster that has permanently lost a majority of its masters. This "
                  "machine "
                  "becomes the only member. The command refuses to run while etcd has a quorum or one of the "
                  "lost masters responds. To complete an interrupted recovery, run the command again.\n"
                  "It uses the newest data from the local etcd member and the `--disk` directories, or else "
                  "the snapshot in `--from`. A CORRUPT alarm in the data is reported as a warning. A new "
                  "machine that has the name and node IP of the snapshot's master also gets that master's "
                  "files. Install the kubelet and the container runtime there first.\n"
                  "The old data is moved within etcd's directory, not deleted. Join tokens are deleted, and "
                  "automatic maintenance is paused.",
          .examples = "# Continue with this master's own data after cp2 and cp3 are lost\ntriarch recover "
                      "--lost cp2,cp3\n# Test a snapshot without changing the cluster\ntriarch recover "
                      "--check --from backup.tar.zst",
          .options = OPTIONS(
                  LIST("lost", "NODES",
                       "all other masters, by name or node IP, separated by commas; each must be wiped or "
                       "disconnected"),
                  VALUE("from", "FILE",
                        "a triarch or etcdctl snapshot, or a copy of member/snap/db; it may be compressed"),
                  KEY, LIST("disk", "DIRS", "etcd data directories of lost masters; the newest data is used"),
                  FLAG("go-back", "restore the snapshot even though this single-master cluster is healthy"),
                  FLAG("drop-unreadable",
                       "omit the Secrets whose encryption key is lost for good, and list them"),
                  FLAG("check", "only restore to a temporary file in TMPDIR or /var/tmp, and show the data's "
                                "age and contents"),
                  { "output", 'o', OPT_STRING, "text|json", "output format of --check; default: text" },
                  ROOT) },
        { 0 },
};
