#include "agent/join/reset.h"
#include "agent/adopt/master.h"
#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/cli/command.h"
#include "agent/clients/unit.h"
#include "agent/dns/move.h"
#include "agent/init/phase.h"
#include <errno.h>

#define USAGE                                                                                                \
        "Usage: triarch reset [--force] [OPTIONS]\n\n"                                                       \
        "Takes this machine back to before init or join: its etcd member and a master's Node are removed\n"  \
        "from the cluster, its services are stopped, and everything that triarch made here, keys and data "  \
        "included, is deleted."

/* 0 go on; else the exit status. Who cannot be asked must say --force. */
static int confirm(const struct reset *r, struct error *e) {
        char answer[16] = "";

        if (!isatty(STDIN_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "reset deletes keys and data: without a terminal to ask on, give --force");
        if (r->worker)
                printf("This takes this worker%s%s out of service: its kubelet, and its key.\n",
                       *r->root ? " under " : "", r->root);
        else
                printf("This deletes the control plane on this machine%s%s: its keys, etcd data in %s, and "
                       "its membership.\n",
                       *r->root ? " under " : "", r->root, r->etcd_dir);
        if (r->last_master)
                puts("Only witnesses stay: the cluster has no API server until a master joins.");
        fputs("Go on? [y/N] ", stdout);
        fflush(stdout);
        if (!fgets(answer, sizeof answer, stdin) || (*answer != 'y' && *answer != 'Y'))
                return error_set(e, EXIT_FAILED, "nothing was changed");
        return 0;
}

/* The address moves to another master first, while this one still serves; the API server ends before its
 * etcd, without which it takes half a minute for it; the manifests go while the kubelet still runs, for it
 * ends their pods; the data goes when etcd has ended. */
static int reset_live(struct reset *r, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        const struct config *c = r->config;
        int k;

        /* The node name of a master that was removed may belong to its successor. */
        if (c && c->node_name && !c->dns_disabled && !r->worker && !r->last_master &&
            !root_has("", TRIARCH_RETIRED_FILE))
                dns_evacuate_leaver(c->node_name, "[reset]");
        reset_vip_member(r);
        if ((k = unit_bus_open(&b, e)) < 0 || (k = reset_control_plane_off(r, b, e)) < 0)
                return k;
        reset_etcd_member(r);
        reset_node(r);
        if ((k = reset_etcd_off(r, b, e)) < 0)
                return k;
        reset_node_not_ready(r);
        adopt_tell_reset(r->root);
        return reset_machine(r, b, e);
}

static int reset_tree(struct reset *r, struct error *e) {
        int k = reset_etcd_off(r, NULL, e);

        return k < 0 ? k : reset_machine(r, NULL, e);
}

static int reset_run(const struct common *common, const char *cert_dir, bool force, struct error *e) {
        CLEANUP(reset_done) struct reset r;
        CLEANUP(closep) int lock = -1;
        int k = reset_load(common->root, cert_dir, &r, e);

        if (k < 0 || (!force && (k = confirm(&r, e)) < 0))
                return k;
        if ((k = phase_lock(common->root, &lock, e)) < 0)
                return k;
        phase_sweep(common->root, r.cert_dir);
        if ((k = *common->root ? reset_tree(&r, e) : reset_live(&r, e)) < 0)
                return k;
        if (!r.removed)
                puts("There was nothing of triarch's here.");
        else
                printf("%u files were deleted: this machine is as it was before%s. Not touched: container "
                       "images, CNI, the kubelet's own state in /var/lib/kubelet, your own "
                       "kubeconfig.\n",
                       r.removed, r.warnings ? ", apart from the warnings above" : "");
        if (root_has(common->root, TRIARCH_SNAPSHOT_DIR))
                clean_line(stdout,
                           "The cluster's snapshots stay in %s" TRIARCH_SNAPSHOT_DIR
                           ", as no other master is known to have any. They hold all its keys: when you need "
                           "them no more, delete that directory.",
                           common->root);
        if (r.removed && *r.node_name && !*common->root)
                printf("The cluster still lists the node; on a master: kubectl delete node %s\n",
                       r.node_name);
        if (r.removed && !r.worker && r.left)
                puts("Who has copies of this master's keys can still open the cluster: if it is not trusted "
                     "any "
                     "more, run `triarch vip rotate-key` on another master, and know that its access to etcd "
                     "and the CAs' keys end only with new CAs.");
        return 0;
}

int cmd_reset(int argc, char **argv) {
        const char *cert_dir = NULL;
        struct common common = { .without = OPT_NO_JSON };
        bool force = false;
        const struct opt table[] = {
                { "force", 'f', OPT_FLAG, &force, NULL, "do not ask" },
                { "cert-dir", 0, OPT_STRING, &cert_dir, "DIR",
                  "where the certificates are, if nothing else tells" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = opt_parse_only(argc, argv, USAGE, table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && cert_dir && *cert_dir != '/')
                r = error_at(&e, "--cert-dir", 0, 0, "\"%s\" is not an absolute path", cert_dir);
        if (r == 0)
                r = reset_run(&common, cert_dir, force, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
