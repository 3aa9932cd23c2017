/* `triarch join --undo`: the parts of reset, with two differences. What the machine had before stays. And
 * where the cluster cannot be told, it stops, and keeps the keys that the next try needs. */
#include "agent/base/clean.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/clients/etcd_kv.h"
#include "agent/clients/etcd_own.h"
#include "agent/join/etcd.h"
#include "agent/join/learner.h"
#include "agent/join/reset.h"
#include "agent/members/masters.h"
#include "pki/kubelet.h"

enum { LIMIT_US = 30000000 };

static int not_told(const struct error *why, bool begun, struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "the cluster cannot be told that this machine leaves: %.700s; %s. Run `triarch join "
                         "--undo` again when it answers. `triarch reset` clears this machine without it",
                         why->message, begun ? "the keys stay here until then" : "nothing was changed");
}

static bool answers(struct join_etcd *x) {
        const struct join *j = x->join;
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };

        if (!join_etcd_is_external(j))
                return join_etcd_list(x);
        return etcd_own_client(j->config, j->root, JOIN_ETCD_CALL_MS, &x->files, &x->client, &x->why) == 0 &&
               etcd_get(&x->client, MASTERS_KEY, &v, &x->why) == 0;
}

/* Two masters may each have let a machine of that name in. */
static bool has_namesake(const struct join_etcd *x, const char *name) {
        for (const struct etcd_member *m = x->members.v; m < x->members.v + x->members.n; m++)
                if (m != x->own && !strcmp(m->name, name))
                        return true;
        return false;
}

static bool forgotten(struct join_etcd *x) {
        const struct join *j = x->join;

        return !j->forget || !root_has(j->root, TRIARCH_CONFIG_FILE) || has_namesake(x, j->state.node_name) ||
               j->forget(&x->client, j->state.node_name, &x->why) >= 0;
}

static bool try_leave(struct join_etcd *x) {
        size_t left;

        if (!answers(x))
                return false;
        if (join_etcd_is_external(x->join))
                return masters_delist(x->join->config, &x->client, &left, &x->why) >= 0 && forgotten(x);
        if (x->own) {
                if (etcd_member_remove(&x->client, x->own->id, &x->why) < 0)
                        return false;
                clean_line(stdout, "[reset] etcd member %s removed, %zu are left", x->peer_url,
                           x->members.n - 1);
        }
        return learner_note_delete(&x->client, x->peer_url, &x->why) >= 0 && forgotten(x);
}

int join_leave_etcd(struct join *j, struct error *e) {
        struct join_etcd x;
        int r = join_etcd_begin(&x, j, "to leave etcd", LIMIT_US, e);

        while (r == 0 && !try_leave(&x))
                if ((r = join_etcd_pause(&x, e)) < 0)
                        *e = x.why;
        return r;
}

/* When the kubelet has ended, which might register it just then. */
static int leave_api(struct reset *r, const struct join_etcd *x, struct error *e) {
        struct error why;

        if (*r->root || !root_has(r->root, PKI_KUBELET_HOME "/config.yaml") || has_namesake(x, r->node_name))
                return 0;
        if (root_has(r->root, KUBE_ADMIN_CONF))
                return reset_node_delete(r, r->node_name, &why) < 0 ? not_told(&why, true, e) : 0;
        reset_node_not_ready(r);
        printf("[reset] this machine may not delete its Node; on a master: kubectl delete node %s\n",
               r->node_name);
        return 0;
}

/* In the order of reset. etcd runs until it is removed: the quorum may need its vote for that. */
static int leave(struct join *j, struct reset *r, struct unit_bus *b, struct error *e) {
        bool member = join_may_be_member(j->root, &j->state);
        struct join_etcd x = { 0 };
        int k;

        if (member && (k = join_etcd_begin(&x, j, "to leave etcd", LIMIT_US, e)) < 0)
                return k;
        if (member && !answers(&x))
                return not_told(&x.why, join_has(j->root, JOIN_UNDO), e);
        if ((k = join_mark(j->root, JOIN_UNDO, e)) < 0)
                return k;
        if (member && (join_etcd_is_external(j) || (x.own && !x.own->learner)))
                reset_vip_member(r);
        if ((k = reset_control_plane_off(r, b, e)) < 0)
                return k;
        if (member && join_leave_etcd(j, &x.why) < 0)
                return not_told(&x.why, true, e);
        if ((k = reset_etcd_off(r, b, e)) < 0 || (k = leave_api(r, &x, e)) < 0)
                return k;
        return join_mark(j->root, JOIN_LEFT, e);
}

static int roll_back(struct join *j, struct error *e) {
        CLEANUP(reset_done) struct reset r = { 0 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int k;

        j->worker = j->state.role == ENROLL_WORKER;
        if ((k = reset_load(j->root, NULL, &r, e)) < 0 || (k = join_found_load(j->root, &r.found, e)) < 0 ||
            (!*j->root && (k = unit_bus_open(&b, e)) < 0))
                return k;
        if (!join_has(j->root, JOIN_LEFT) &&
            ((k = join_load_config(j, e)) < 0 || (k = leave(j, &r, b, e)) < 0))
                return k;
        r.left = true;
        phase_sweep(j->root, r.cert_dir);
        return reset_machine(&r, b, e);
}

int join_undo(struct join *j, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase_lock(j->root, &lock, e);

        if (r < 0)
                return r;
        if (!root_has(j->root, JOIN_DIR)) {
                puts("No join is under way on this machine: nothing was changed.");
                return 0;
        }
        if ((r = join_state_load(j->root, &j->state, e)) < 0 && r != -ENOENT)
                return r;
        if (j->state.finished)
                return error_set(e, EXIT_FAILED,
                                 "this machine has finished its join, as %s: nothing was changed; `triarch "
                                 "reset` takes it out of the cluster",
                                 j->state.node_name);
        /* Enrolment alone changes nothing but the journal. */
        if ((j->state.n_done > 1 || (r == 0 && join_has(j->root, JOIN_FOUND))) && (r = roll_back(j, e)) < 0)
                return r;
        join_journal_remove(j->root, false);
        if (root_has(j->root, JOIN_DIR))
                return error_set(e, EXIT_FAILED, JOIN_DIR " cannot be removed; look at what is in it");
        puts("The join is taken back. Container images, logs and the kubelet's own state stay.");
        return 0;
}
