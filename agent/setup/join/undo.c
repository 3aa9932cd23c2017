/* `triarch join --undo`, which runs the steps of reset with two differences. It keeps what the machine had
 * before the join. If the cluster is unreachable, it stops and keeps the keys that the next attempt needs. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/join/config.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/join/existing.h"
#include "agent/setup/join/learner.h"
#include "agent/setup/join/run.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/masters.h"
#include "pki/kubelet.h"
#include <assert.h>

enum { LIMIT_US = 30000000 };

static int fail_unreachable(const struct error *why, bool begun, struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "failed to remove this machine from the cluster: %.700s; %s. Run `triarch join "
                         "--undo` again when the cluster is reachable, or run `triarch reset` to clean up "
                         "this machine without the cluster",
                         why->message,
                         begun ? "the keys are kept for the next attempt" : "nothing was changed");
}

static bool etcd_reachable(struct join_etcd *etcd) {
        const struct join *join = etcd->join;
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };

        if (!join_etcd_is_external(join))
                return join_etcd_list(etcd);
        return etcd_own_client(join->config, join->root, JOIN_ETCD_CALL_MS, &etcd->files, &etcd->client,
                               &etcd->why) == 0 &&
               etcd_get(&etcd->client, MASTERS_KEY, &v, &etcd->why) == 0;
}

/* Returns true if another member has this name. Two masters may each have enrolled a machine with it. */
static bool name_in_use(const struct join_etcd *etcd, const char *name) {
        for (const struct etcd_member *m = etcd->members.v; m < etcd->members.v + etcd->members.n; m++)
                if (m != etcd->own && !strcmp(m->name, name))
                        return true;
        return false;
}

static bool forget_node(struct join_etcd *etcd) {
        const struct join *join = etcd->join;

        /* Without a configuration, no service has run here. */
        if (!join->forget || !root_has(join->root, TRIARCH_CONFIG_FILE))
                return true;
        if (name_in_use(etcd, join->state.node_name))
                return true;
        return join->forget(&etcd->client, join->state.node_name, &etcd->why) >= 0;
}

static bool try_leave(struct join_etcd *etcd) {
        size_t left;

        if (!etcd_reachable(etcd))
                return false;
        if (join_etcd_is_external(etcd->join)) {
                if (masters_delist(etcd->join->config, &etcd->client, &left, &etcd->why) < 0)
                        return false;
                return forget_node(etcd);
        }
        if (etcd->own) {
                if (etcd_member_remove(&etcd->client, etcd->own->id, &etcd->why) < 0)
                        return false;
                progress_print("[reset] removed etcd member %s (%zu remaining)", etcd->peer_url,
                               etcd->members.n - 1);
        }
        if (learner_note_delete(&etcd->client, etcd->peer_url, &etcd->why) < 0)
                return false;
        return forget_node(etcd);
}

static int leave_etcd(struct join *join, struct error *e) {
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, "to leave etcd", LIMIT_US, e);

        while (r == 0 && !try_leave(&etcd))
                if ((r = join_etcd_pause(&etcd, e)) < 0)
                        *e = etcd.why;
        progress_clear();
        return r;
}

/* Deletes the Node. The kubelet must have stopped, or it might register the Node again. */
static int leave_api(struct reset *r, const struct join_etcd *etcd, struct error *e) {
        struct error why;

        if (is_offline_root(r->root) || !root_has(r->root, PKI_KUBELET_HOME "/config.yaml") ||
            r->self != SELF_GENUINE || name_in_use(etcd, r->node_name))
                return 0;
        if (root_has(r->root, KUBE_ADMIN_CONF))
                return reset_node_delete(r, r->node_name, &why) < 0 ? fail_unreachable(&why, true, e) : 0;
        reset_node_not_ready(r);
        if (*r->node_name)
                printf("[reset] this machine is not allowed to delete its Node. Run on a master: kubectl "
                       "delete node "
                       "%s\n",
                       r->node_name);
        return 0;
}

/* Leaves the cluster, in the same order as reset. etcd runs until its member is removed, because the
 * removal may need its vote for a quorum. */
static int leave(struct join *join, struct reset *r, struct unit_bus *b, struct error *e) {
        bool member = join_may_be_member(join->root, &join->state);
        struct join_etcd etcd = { 0 };
        int k;

        if (member) {
                if ((k = join_etcd_begin(&etcd, join, "to leave etcd", LIMIT_US, e)) < 0)
                        return k;
                if (!etcd_reachable(&etcd))
                        return fail_unreachable(&etcd.why, join_has(join->root, JOIN_UNDO), e);
        }
        if (!is_offline_root(r->root))
                reset_identify(r, etcd.members.n ? &etcd.members : NULL);
        member &= r->self == SELF_GENUINE;
        const bool votes = member && (join_etcd_is_external(join) || (etcd.own && !etcd.own->learner));

        if (votes && join->may_undo) {
                if ((k = join->may_undo(join, e)) < 0)
                        return k;
        }
        /* From here on, the join cannot be resumed. */
        if ((k = join_mark(join->root, JOIN_UNDO, e)) < 0)
                return k;
        if (votes)
                reset_vip_member(r);
        if ((k = reset_control_plane_off(r, b, e)) < 0)
                return k;
        if (member) {
                if (leave_etcd(join, &etcd.why) < 0)
                        return fail_unreachable(&etcd.why, true, e);
        }
        if ((k = reset_etcd_off(r, b, e)) < 0 || (k = leave_api(r, &etcd, e)) < 0)
                return k;
        reset_print_spared(r);
        return join_mark(join->root, JOIN_LEFT, e);
}

static int roll_back(struct join *join, struct error *e) {
        CLEANUP(reset_done) struct reset r = { 0 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int k;

        assert(!join->state.finished);
        join->worker = join->state.role == ENROLL_WORKER;
        if ((k = reset_load(join->root, NULL, &r, e)) < 0 ||
            (k = join_found_load(join->root, &r.found, e)) < 0)
                return k;
        if (!is_offline_root(join->root)) {
                if ((k = unit_bus_open(&b, e)) < 0)
                        return k;
        }
        if (!join_has(join->root, JOIN_LEFT)) {
                if ((k = join_load_config(join, e)) < 0 || (k = leave(join, &r, b, e)) < 0)
                        return k;
        }
        r.journal.left = true;
        phase_sweep(join->root, r.cert_dir);
        return reset_machine(&r, b, e);
}

/* JOIN_FOUND precedes the first change, but the journals of older releases lack it. */
static bool has_changed_machine(const struct join *join) {
        for (const struct join_step *step = join_steps(join->state.role); step->word; step++)
                if (!step->enrolls && join_state_has(&join->state, step->word))
                        return true;
        return join_has(join->root, JOIN_FOUND);
}

int join_undo(struct join *join, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase_lock(join->root, &lock, e);

        if (r < 0)
                return r;
        if (!root_has(join->root, JOIN_DIR)) {
                puts("No join is in progress on this machine; nothing was changed.");
                return 0;
        }
        r = join_state_load(join->root, &join->state, e);
        if (r < 0 && r != -ENOENT)
                return r;
        if (join->state.finished)
                return error_set(e, EXIT_FAILED,
                                 "this machine has already finished joining as %s, so nothing was changed. "
                                 "Run `triarch reset` to remove it from the cluster",
                                 join->state.node_name);
        if (r == 0 && has_changed_machine(join)) {
                if ((r = roll_back(join, e)) < 0)
                        return r;
        }
        join_journal_remove(join->root, false);
        if (root_has(join->root, JOIN_DIR))
                return error_set(e, EXIT_FAILED, "failed to remove " JOIN_DIR ". Check its contents");
        puts("The join was undone. Container images, logs and the pods' directories were kept. If kube-proxy "
             "ran here, its rules stay until the next reboot.");
        return 0;
}

void join_leave_by_journal(struct reset *r) {
        CLEANUP(join_done) struct join join = { .root = r->root };
        struct error e = { 0 };

        if (join_state_load(r->root, &join.state, &e) < 0 || join.state.finished ||
            !join_may_be_member(r->root, &join.state) || join_has(r->root, JOIN_LEFT))
                return;
        r->journal.left = join_load_config(&join, &e) == 0 && leave_etcd(&join, &e) == 0;
        if (!r->journal.left)
                reset_warn(r, "this machine may still be an etcd member: %s. Remove the member on a master",
                           e.message);
}
