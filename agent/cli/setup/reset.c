#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/key_state.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/lifecycle/remove/removal.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/join/run.h"
#include "agent/setup/reset/steps.h"
#include "pki/kubelet.h"

static bool is_live_master(const struct reset *r) {
        return !is_offline_root(r->root) && r->config && !r->worker && !r->keep_kubernetes &&
               r->self == SELF_GENUINE;
}

/* Asks for confirmation. Returns 0 to continue, or a negative value with *e set. Without a terminal,
 * --yes is required. */
static int confirm(const struct reset *r, struct error *e) {
        char answer[16] = "";

        if (!isatty(STDIN_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "reset deletes keys and data, and there is no terminal to ask for "
                                 "confirmation. Use --yes to continue");
        if (is_live_master(r))
                removal_warn_if_needed(r->config);
        if (r->keep_kubernetes)
                printf("This stops triarch on this machine%s%s and deletes its files.\n",
                       is_offline_root(r->root) ? " under " : "", r->root);
        else if (r->self != SELF_GENUINE)
                clean_line(stdout,
                           "This deletes the keys%s on this machine. It does not change the cluster, because "
                           "%s.",
                           r->own_data ? " and the etcd data" : "", r->not_self.message);
        else if (r->worker)
                printf("This takes this worker%s%s out of service: it stops all pods and the kubelet, and "
                       "deletes its "
                       "key.\n",
                       is_offline_root(r->root) ? " under " : "", r->root);
        else
                printf("This deletes the control plane on this machine%s%s: its keys%s%s and its cluster "
                       "membership.\n",
                       is_offline_root(r->root) ? " under " : "", r->root,
                       r->own_data ? ", its etcd data in " : "", r->own_data ? r->etcd_dir : "");
        if (r->last_master && r->self == SELF_GENUINE)
                puts("Only witnesses will remain, so the cluster will have no API server until a master "
                     "joins.");
        fputs("Continue? [y/N] ", stdout);
        fflush(stdout);
        if (!fgets(answer, sizeof answer, stdin) || (*answer != 'y' && *answer != 'Y'))
                return error_set(e, EXIT_FAILED, "reset canceled; nothing was changed");
        return 0;
}

/* Resets the running machine. The order matters:
 *
 *  1. The VIP moves to another master while this one is still serving.
 *  2. The API server stops before its etcd member. Without etcd, its shutdown takes half a minute.
 *  3. The manifests are removed while the kubelet is still running, because the kubelet stops their pods.
 *  4. The Node is deleted after its pods have stopped, because Kubernetes then replaces them.
 *  5. The data is deleted after etcd has exited. */
static int reset_live(struct reset *r, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        const struct config *c = r->config;
        int k;

        /* The node name of a master that was removed may belong to its successor. */
        if (c && c->node_name && !c->dns_disabled && !r->worker && !r->last_master && !r->keep_kubernetes &&
            r->self == SELF_GENUINE && !root_has("", TRIARCH_RETIRED_FILE))
                dns_evacuate_removed(c->node_name, "[reset]");
        reset_vip_member(r);
        if ((k = unit_bus_open(&b, e)) < 0 || (k = reset_control_plane_off(r, b, e)) < 0)
                return k;
        if (!r->keep_kubernetes)
                reset_etcd_member(r, join_leave_by_journal);
        if ((k = reset_etcd_off(r, b, e)) < 0)
                return k;
        reset_node(r);
        reset_node_not_ready(r);
        adopt_print_reset_note(r->root);
        return reset_machine(r, b, e);
}

static int reset_tree(struct reset *r, struct error *e) {
        int k = reset_etcd_off(r, NULL, e);

        if (k < 0)
                return k;
        return reset_machine(r, NULL, e);
}

static void print_kept(struct reset *r) {
        static const char unknown[] = "not known to belong to triarch";
        static const char unneeded[] = "delete these when you no longer need them";
        char etcd_pki[PATH_MAX];

        reset_dir_print_kept(r, r->etcd_dir, unknown);
        reset_dir_print_kept(r, KUBE_MANIFESTS_DIR, unknown);
        if (root_path(etcd_pki, r->cert_dir, "/etcd") == 0)
                reset_dir_print_kept(r, etcd_pki, unknown);
        reset_dir_print_kept(r, r->cert_dir, unneeded);
        if (!r->keep_kubernetes)
                reset_dir_print_kept(r, PKI_KUBELET_DIR, unneeded);
        if (r->keep_kubernetes && root_has(r->root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"))
                reset_warn(r, "the control plane on this machine was kept, because triarch neither created "
                              "nor adopted it. If kubeadm created it, remove it with `kubeadm reset`");
}

static void print_result(const struct reset *r) {
        if (!r->removed) {
                puts("Nothing to reset: no files created by triarch were found.");
                return;
        }
        printf("Deleted %u files. This machine has been reset%s.\n", r->removed,
               r->warnings ? ", except as noted in the warnings above" : "");
        if (r->keep_kubernetes)
                return;
        clean_line(stdout,
                   "Not changed: the data of local volumes, container images, logs, the pods' directories in "
                   "%s/pods, the pod network's "
                   "files in /etc/cni/net.d and /opt/cni/bin, and your own kubeconfig.",
                   reset_kubelet_dir(r->config));
        puts("kube-proxy's rules (iptables, nftables or IPVS) and any remaining interfaces and routes of the "
             "pod network "
             "stay in the kernel. Reboot the machine to remove them.");
}

static void print_snapshots(const struct reset *r) {
        const bool has_others = r->self == SELF_CLONE || (r->left && !r->last_master);

        if (root_has(r->root, TRIARCH_SNAPSHOT_DIR))
                clean_line(stdout,
                           "The cluster's snapshots were kept in %s" TRIARCH_SNAPSHOT_DIR
                           " because %s. They contain all of the cluster's keys. Delete that directory when "
                           "you no longer need them.",
                           r->root,
                           has_others ? "other masters may share that storage"
                                      : "no other master is known to have any");
        if (r->config && r->config->snapshot_copies && root_has(r->root, r->config->snapshot_copies))
                clean_line(stdout, "The copies of the snapshots were kept in %s%s.", r->root,
                           r->config->snapshot_copies);
}

static void print_key_advice(const struct reset *r) {
        const char *active = r->config ? r->config->encryption_keys.active : NULL;

        if (r->kept_ring)
                clean_line(
                        stdout,
                        "The encryption keys were kept in %s%s/" KEY_RING_DIR
                        " because Secrets in an external etcd cannot be read without them%s%s. Delete that "
                        "directory when you no longer need the data.",
                        r->root, r->cert_dir, active ? ". The active key is " : "", active ? active : "");
        if (r->provided && *r->provided)
                clean_line(stdout,
                           "The certificates and keys that you provided were kept, such as %.*s%s. The next "
                           "init uses them. Move them away before this machine joins another cluster.",
                           (int)strcspn(r->provided, "\n"), r->provided,
                           reset_keeps(r, KUBE_KUBELET_CONF)
                                   ? ", and those that your external CA has signed in " KUBE_DIR
                                     ", " TRIARCH_PKI_DIR " and " PKI_KUBELET_DIR
                                   : "");
        if (!r->removed || r->worker || !r->left)
                return;
        puts("Anyone with a copy of this master's keys can still access the cluster. If you no longer trust "
             "this machine, run `triarch vip rotate-key` on another master. Its etcd credentials and CA keys "
             "remain valid until you replace the CAs.");
        if (active)
                puts("This master also had the key that encrypts the Secrets. To replace that key, run "
                     "`triarch "
                     "secrets-encrypt rotate` on another master.");
}

static int reset_run(const struct common *common, const char *cert_dir, bool yes, struct error *e) {
        CLEANUP(reset_done) struct reset r;
        CLEANUP(closep) int lock = -1;
        const bool live = !is_offline_root(common->root);
        int k = reset_load(common->root, cert_dir, &r, e);

        if (k < 0)
                return k;
        if (live)
                reset_identify(&r, NULL);
        /* This may be the original, whose member would stay listed without data, and could cost the quorum.
         */
        if (r.self == SELF_SHARED_NODE_IP && !r.worker && !r.keep_kubernetes)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "%s. Disconnect the machine that should not have it, and run this command again",
                        r.not_self.message);
        if (live && !r.keep_kubernetes && r.self != SELF_CLONE && reset_node_name(&r))
                (void)removal_warn_claims_from_here(reset_node_name(&r));
        if (!yes) {
                if ((k = confirm(&r, e)) < 0)
                        return k;
        }
        if (live) {
                if ((k = readdress_abandon(e)) < 0)
                        return k;
        }
        if ((k = phase_lock(common->root, &lock, e)) < 0)
                return k;
        phase_sweep(common->root, r.cert_dir);
        if (live)
                k = reset_live(&r, e);
        else
                k = reset_tree(&r, e);
        if (k < 0)
                return k;
        print_kept(&r);
        print_result(&r);
        print_snapshots(&r);
        reset_print_spared(&r);
        if (live && r.removed && *r.node_name && r.self == SELF_GENUINE)
                printf("The cluster still lists this node. To remove it, run on a master: kubectl delete "
                       "node %s\n",
                       r.node_name);
        print_key_advice(&r);
        return 0;
}

int cmd_reset(int argc, char **argv) {
        const char *cert_dir = NULL;
        struct common common = { .without = OPT_NO_JSON };
        bool yes = false;
        const struct binding table[] = {
                { "yes", &yes },
                { "force", &yes },
                { "cert-dir", &cert_dir },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse_only(argc, argv, "reset", table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && cert_dir && *cert_dir != '/')
                r = error_at(&e, "--cert-dir", 0, 0, "\"%s\" is not an absolute path", cert_dir);
        if (r == 0 && !is_offline_root(common.root) && geteuid() != 0)
                r = error_set(&e, EXIT_FAILED, "this command must be run as root");
        if (r == 0)
                r = reset_run(&common, cert_dir, yes, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
