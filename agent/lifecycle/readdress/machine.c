/* This machine's role, and the programs that must not run while its files change. */
#include "agent/base/clients/unit_table.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/setup/journal/installed.h"
#include "agent/setup/pods/control.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/members/retired.h"

enum { UNIT_S = 120 };

void readdress_done(struct readdress *x) {
        readdress_journal_done(&x->journal);
        config_freep(&x->config);
}

static int read_etcd(struct member_dirs *ret, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        int r = static_pod_load("", "etcd", &pod, e);

        if (r == -ENOENT)
                return error_errno(e, r, KUBE_ETCD_MANIFEST, "failed to read");
        if (r < 0)
                return r;
        if ((r = data_dir_of_pod("", &pod, ret->data, ret->wal, e)) < 0)
                return r;
        if (*ret->wal)
                return 0;
        r = root_path(ret->wal, ret->data, "/member/wal");
        return r < 0 ? error_errno(e, r, ret->data, "failed to find the WAL") : 0;
}

static int check_worker(struct error *e) {
        if (root_has("", KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"))
                return error_set(e, EXIT_PREFLIGHT,
                                 "triarch does not manage this master. Run `triarch adopt` at the "
                                 "old addresses first");
        if (!root_has("", KUBE_KUBELET_CONF))
                return error_set(e, EXIT_PREFLIGHT,
                                 "this machine is not a node of a cluster. Run this command on "
                                 "each master, witness and worker");
        return 0;
}

int readdress_machine_read(struct readdress *x, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        config_free(TAKE_PTR(x->config));
        if (geteuid() != 0)
                return error_set(e, EXIT_PREFLIGHT, "this command must be run as root");
        if ((r = retired_refuse("", e)) < 0)
                return r;
        if (!root_has("", TRIARCH_CONFIG_FILE))
                return check_worker(e);
        if ((r = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e)) < 0)
                return r;
        if (!c->cluster || !c->advertise_address)
                return check_worker(e);
        if (c->etcd_external.endpoints.n)
                return error_set(e, EXIT_PREFLIGHT,
                                 "this command cannot move a cluster with an external etcd. Keep the old "
                                 "addresses reachable, and replace the nodes one at a time");
        x->config = TAKE_PTR(c);
        return read_etcd(&x->etcd, e);
}

void readdress_warn(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stderr, "triarch: warning: %s", text);
}

int readdress_diagnose(const char *config_file, struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { 0 };
        const struct readdress_journal *j = &x.journal;
        CLEANUP(installed_node_done) struct installed_node node = { 0 };

        if (readdress_journal_load(&x.journal, e) == 0 && readdress_is_open(j))
                return error_set(e, EXIT_FAILED,
                                 "the move to new addresses is not complete%s%s. Run `triarch cluster "
                                 "readdress FILE` %s",
                                 *j->failure ? ": " : "", j->failure,
                                 j->stage == READDRESS_PROPOSED && j->n_masters > 1 && !*j->failure
                                         ? "on the other masters"
                                         : "again");
        installed_node_read(config_file, &node);
        return self_refuse(&node.facts, e);
}

/* ---- stopping and starting ---- */

int readdress_stop(const struct readdress *x, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        /* The hold comes first, so that no timer starts a stopped service again. */
        if ((r = readdress_flag(READDRESS_AGENT, false, e)) < 0)
                return r;
        if ((r = readdress_flag(READDRESS_HOLD, true, e)) < 0)
                return r;
        if ((r = unit_run_sequence(UNITS_READDRESS_STOP, UNIT_S, e)) < 0)
                return r;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        if ((r = unit_stop(b, UNIT_KUBELET, UNIT_S, e)) < 0)
                return r;
        if (!x->config)
                return 0;
        /* etcd will stay down after a reboot, so the service must then continue the move. */
        if ((r = readdress_flag(READDRESS_PENDING, true, e)) < 0)
                return r;
        return control_pods_stop_all(x->config, x->etcd.data, e);
}

int readdress_start_pods(const struct readdress *x, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if (x->config) {
                if ((r = control_pod_show("", POD_ETCD, e)) < 0)
                        return r;
        }
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        return unit_start(b, UNIT_KUBELET, UNIT_S, e);
}

int readdress_start_agent(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = readdress_flag(READDRESS_AGENT, true, e)) < 0)
                return r;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        return unit_start_if_enabled(b, UNIT_AGENT, UNIT_S, e);
}

/* Starting the agent also starts the services that it wants, even if it is already running. */
int readdress_start_services(struct error *e) {
        int r;

        /* In this order, the agent may start at every moment. */
        if ((r = readdress_flag(READDRESS_HOLD, false, e)) < 0)
                return r;
        if ((r = readdress_flag(READDRESS_AGENT, false, e)) < 0)
                return r;
        return unit_run_sequence(UNITS_READDRESS_START, UNIT_S, e);
}
