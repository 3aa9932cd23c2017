#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/prompt.h"
#include "agent/base/common/readdress_paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/key_state.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/lifecycle/remove/reset_plan.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/reset/steps.h"
#include "pki/kubelet.h"

static void print_effect(const struct reset *r) {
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
}

static void print_losses(const struct reset *r, const struct reset_plan *p) {
        if (p->decision.lose & DESTROY_QUORUM)
                clean_line(stderr, "triarch: warning: %s.", p->why.message);
        if (*p->caution.message)
                clean_line(stderr, "triarch: warning: %s.", p->caution.message);
        if (r->discard && !r->keep_kubernetes)
                puts("Nothing is kept: it also deletes all snapshots on this machine, and a CA that you "
                     "provided.");
        else if (p->decision.keep)
                clean_line(stdout, "A last copy of the %s is kept in %s" TRIARCH_SNAPSHOT_DIR ".",
                           p->decision.keep & DESTROY_ETCD_DATA ? "data and keys" : "keys", r->root);
}

/* Hides the manifests of the two components, which a later step deletes. */
static void hand_over(struct config *c) {
        const struct handover h = { .config = c, .prefix = "[reset] ", .limit_us = HANDOVER_STEP_US };
        struct error unused;

        if (config_resolve(c, &unused) < 0)
                return;
        handover_etcd(&h);
        (void)control_pod_hide_existing(POD_CONTROLLER_MANAGER, &unused);
        (void)control_pod_hide_existing(POD_SCHEDULER, &unused);
        (void)handover_leases(&h, HANDOVER_COMPONENTS);
}

/* Resets the running machine. The order matters:
 *
 *  1. The VIP and the other roles move to other masters while this one is still serving.
 *  2. The API server stops before its etcd member. Without etcd, its shutdown takes half a minute.
 *  3. The manifests are removed while the kubelet is still running, because the kubelet stops their pods.
 *  4. The Node is deleted after its pods have stopped, because Kubernetes then replaces them.
 *  5. The data is deleted after etcd has exited. */
static int reset_live(struct reset *r, struct reset_plan *plan, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        const struct config *c = r->config;
        int k;

        if (plan->leaves && c && c->node_name && !c->dns_disabled && !r->last_master)
                dns_evacuate_removed(c->node_name, "[reset]");
        if (plan->leaves && c && !r->keep_kubernetes && r->self == SELF_GENUINE)
                hand_over(r->config);
        if (plan->has_quorum) {
                reset_vip_member(r);
                r->last_master = reset_leaves_only_witnesses(r); /* another master may have left just now */
        }
        if ((k = unit_bus_open(&b, e)) < 0 || (k = reset_control_plane_off(r, b, e)) < 0)
                return k;
        if (!r->keep_kubernetes) {
                if ((k = reset_plan_leave(r, plan, e)) < 0)
                        return k;
        }
        reset_journal_store(r);
        if ((k = reset_etcd_off(r, b, e)) < 0)
                return k;
        reset_node(r);
        reset_journal_store(r);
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
        if (!r->keep_kubernetes) {
                reset_dir_print_kept(r, PKI_KUBELET_DIR, unneeded);
                reset_dir_print_kept(r, KUBE_DIR "/tmp", "kubeadm's backups may contain all Secrets");
        }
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
        if (!r->removed || r->worker || !r->journal.left)
                return;
        puts("Anyone with a copy of this master's keys can still access the cluster. If you no longer trust "
             "this machine, run `triarch vip rotate-key` on another master. Its etcd credentials and CA keys "
             "remain valid until you replace the CAs.");
        if (active)
                puts("This master also had the key that encrypts the Secrets. To replace that key, run "
                     "`triarch "
                     "secrets-encrypt rotate` on another master.");
}

struct input {
        struct common common;
        const char *cert_dir;
        bool yes, discard;
};

/* Reads the machine and asks the cluster. Changes nothing. */
static int examine(const struct input *in, struct reset *r, struct reset_plan *plan, struct error *e) {
        const int k = reset_load(in->common.root, in->cert_dir, r, e);

        if (k < 0)
                return k;
        r->discard = in->discard;
        if (!is_offline_root(r->root))
                reset_identify(r, NULL);
        /* This may be the original, whose member would stay listed without data, and could cost the quorum.
         */
        if (r->self == SELF_SHARED_NODE_IP && !r->worker && !r->keep_kubernetes)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "%s. Disconnect the machine that should not have it, and run this command again",
                        r->not_self.message);
        return reset_plan_make(r, plan, e);
}

static void warn_claims(const struct reset *r) {
        if (!is_offline_root(r->root) && !r->keep_kubernetes && r->self != SELF_CLONE && reset_node_name(r))
                (void)removal_warn_claims_from_here(reset_node_name(r));
}

/* Runs without the lock, so that an open question blocks no service. Nothing that it finds is used later. */
static int preview(const struct input *in, struct error *e) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct reset_plan plan;
        const int k = examine(in, &r, &plan, e);

        if (k < 0 || in->yes)
                return k;
        warn_claims(&r);
        print_effect(&r);
        print_losses(&r, &plan);
        return prompt_confirm(false, stdout, e);
}

static void print_summary(struct reset *r) {
        const bool is_listed = *r->node_name && r->self == SELF_GENUINE && !r->journal.node_gone;

        print_kept(r);
        print_result(r);
        reset_print_snapshots(r);
        reset_print_spared(r);
        if (!is_offline_root(r->root) && r->removed && is_listed)
                printf("The cluster still lists this node. To remove it, run on a master: kubectl delete "
                       "node %s\n",
                       r->node_name);
        print_key_advice(r);
}

static int run_locked(const struct input *in, struct error *e) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct reset_plan plan;
        int k = examine(in, &r, &plan, e);

        if (k < 0)
                return k;
        if (in->yes)
                warn_claims(&r);
        phase_sweep(r.root, r.cert_dir);
        reset_plan_save_snapshot(&r, &plan);
        reset_journal_store(&r);
        k = is_offline_root(r.root) ? reset_tree(&r, e) : reset_live(&r, &plan, e);
        if (k == 0)
                print_summary(&r);
        return k;
}

static int reset_run(const struct input *in, struct error *e) {
        /* The service of a move may hold the lock, and stopping it is already a change. */
        const bool ends_move = !is_offline_root(in->common.root) && root_has("", READDRESS_PENDING);
        CLEANUP(closep) int lock = -1;
        int k;

        if (!in->yes || ends_move) {
                if ((k = preview(in, e)) < 0)
                        return k;
        }
        if (ends_move) {
                if ((k = readdress_abandon(e)) < 0)
                        return k;
        }
        if ((k = phase_lock(in->common.root, &lock, e)) < 0)
                return k;
        return run_locked(in, e);
}

int cmd_reset(int argc, char **argv) {
        struct input in = { .common.without = OPT_NO_JSON };
        const struct binding table[] = {
                { "yes", &in.yes },
                { "force", &in.yes },
                { "discard-all", &in.discard },
                { "cert-dir", &in.cert_dir },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse_only(argc, argv, "reset", table, &in.common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && in.cert_dir && *in.cert_dir != '/')
                r = error_at(&e, "--cert-dir", 0, 0, "\"%s\" is not an absolute path", in.cert_dir);
        if (r == 0 && !is_offline_root(in.common.root) && geteuid() != 0)
                r = error_set(&e, EXIT_FAILED, "this command must be run as root");
        if (r == 0)
                r = reset_run(&in, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
