/* The steps of a repair. A repeated run keeps a new member that has the data, and otherwise starts again. */
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/lifecycle/repair/manifest.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/join/etcd_add.h"
#include "agent/setup/join/etcd_vote.h"
#include "agent/setup/pods/control.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/members/list.h"
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>

#define STEP   "repair"
#define REMEDY "Run `triarch master repair` again to complete the repair"
enum { PAUSE_MS = 500, SIGN_US = 5000000, FILE_LOCK_US = 60000000, FILE_LOCK_PAUSE_MS = 50 };

#define say(...) progress_print("[" STEP "] " __VA_ARGS__)

struct attempt {
        struct repair *repair;
        enum repair_mode mode;
        struct join join;
        bool has_remedy; /* one of join's waits has failed, and their errors end with REMEDY */
};

/* Passes on the result of one of join's waits. */
static int waited(struct attempt *a, int r) {
        a->has_remedy = r < 0;
        return r;
}

/* This restarts the kubelet, which the operator may have stopped since the repair began. */
static int stop_member(const struct attempt *a, struct error *e) {
        const struct repair *x = a->repair;
        const char *stopped = a->mode == REPAIR_AUTOMATIC ? repair_stopped_unit(x->config) : NULL;

        if (stopped)
                return error_set(e, EXIT_FAILED, "%s was stopped during the repair", stopped);
        return control_pods_stop_member(x->config, x->data_dir, e);
}

/* ---- replacing the member ---- */

/* Describes this machine for join's learner steps. */
static void describe_join(const struct repair *x, struct join *ret) {
        const struct membership *all = &x->facts.members;
        struct join_state *s = &ret->state;

        *ret = (struct join){
                .root = "", .config = x->config, .remedy = REMEDY, .ctx = { .config = x->config, .root = "" }
        };
        snprintf(s->address, sizeof s->address, "%s", x->config->advertise_address);
        for (const struct membership_master *m = all->v; m < all->v + all->n; m++)
                if (m->up && !m->self)
                        memcpy(s->endpoints[s->n_endpoints++], m->client_url, sizeof m->client_url);
}

enum replacement {
        REPLACEMENT_PENDING,   /* see etcd->why */
        REPLACEMENT_LISTED,    /* etcd->own is the new learner */
        REPLACEMENT_FORBIDDEN, /* `master remove` has marked this master */
};

/* Makes at most one change, which the member list of the next call confirms. `old` is 0 if there was no
 * member. */
static enum replacement try_replace(const struct repair *x, struct join_etcd *etcd, uint64_t old) {
        struct etcd_members unused;
        uint64_t id;
        int marked;

        if (!join_etcd_list(etcd))
                return REPLACEMENT_PENDING;
        marked = reconcile_marked(&etcd->client, old ?: x->facts.id, &etcd->why);
        if (marked < 0)
                return REPLACEMENT_PENDING;
        if (marked)
                return REPLACEMENT_FORBIDDEN;
        if (etcd->own && etcd->own->id != old)
                return REPLACEMENT_LISTED;
        if (!etcd->own)
                (void)etcd_member_add_learner(&etcd->client, etcd->peer_url, &id, &unused, &etcd->why);
        else if (etcd_member_remove(&etcd->client, old, &etcd->why) == 0)
                say("removed member %" PRIx64 " from etcd", old);
        return REPLACEMENT_PENDING;
}

static int become_learner(struct attempt *a, struct join_etcd *etcd, struct error *e) {
        const struct membership_master *old = repair_own_member(&a->repair->facts.members);
        enum replacement state;
        int r;

        while ((state = try_replace(a->repair, etcd, old ? old->who.id : 0)) == REPLACEMENT_PENDING)
                if ((r = waited(a, join_etcd_pause(etcd, e))) < 0)
                        return r;
        if (state == REPLACEMENT_FORBIDDEN)
                return error_set(e, EXIT_FAILED, "this master has just been removed from the cluster");
        return 0;
}

static int replace_member(struct attempt *a, struct error *e) {
        struct repair *x = a->repair;
        struct repair_journal *journal = &x->facts.journal;
        struct join *j = &a->join;
        struct join_etcd etcd;
        int r;

        if ((r = join_etcd_begin(&etcd, j, "for etcd to replace the member", x->config->timeouts.etcd_call_us,
                                 e)) < 0)
                return r;
        /* Before etcd changes, so that a resumed run accepts a learner whose ID was never stored. */
        journal->member = 0;
        if ((r = repair_journal_store(journal, e)) < 0)
                return r;
        if ((r = become_learner(a, &etcd, e)) < 0)
                return r;
        journal->member = etcd.own->id;
        say("added this machine as a learner with ID %" PRIx64, journal->member);
        if ((r = repair_journal_store(journal, e)) < 0 ||
            (r = members_id_store(TRIARCH_MASTER_ID, journal->member, e)) < 0)
                return r;
        if (join_initial_cluster(&etcd.members, x->config->node_name, etcd.peer_url, j->state.initial_cluster,
                                 sizeof j->state.initial_cluster) < 0)
                return error_set(e, EXIT_FAILED, "etcd has too many members to list in --initial-cluster");
        return reconcile_rebind(&x->cluster.x, journal->member, e);
}

/* A separate WAL directory is renamed as a whole, because etcd deletes it when it creates a new log. */
static int keep_data(const struct repair *x, struct error *e) {
        char parent[PATH_MAX], name[PATH_MAX];
        int r = data_dir_in_use(x->data_dir) ? -EBUSY : data_dir_keep(STEP, x->data_dir, "member");

        if (r == 0 && *x->wal_dir)
                r = data_dir_keep(STEP, dirname(memcpy(parent, x->wal_dir, PATH_MAX)),
                                  basename(memcpy(name, x->wal_dir, PATH_MAX)));
        return r < 0 ? error_errno(e, r, x->data_dir, "failed to move the old data aside") : 0;
}

static int rebuild(struct attempt *a, struct error *e) {
        const struct repair *x = a->repair;
        int r;

        say("stopping etcd%s", x->config->witness ? "" : " and the API server");
        if ((r = stop_member(a, e)) < 0)
                return r;
        if ((r = replace_member(a, e)) < 0)
                return r;
        /* Before the data goes: without the join flags, the first master's etcd would create a new, empty
         * cluster. */
        if ((r = repair_manifest_set(a->join.state.initial_cluster, e)) < 0)
                return r;
        if ((r = keep_data(x, e)) < 0)
                return r;
        if ((r = control_pod_show("", POD_ETCD, e)) < 0)
                return r;
        say("fetching the data from the other members");
        return waited(a, join_etcd_responds(&a->join, e));
}

/* The restart precedes the promotion, so that it never stops a voter. */
static int promote(struct attempt *a, struct error *e) {
        int r;

        say("restarting etcd without the temporary flags");
        if ((r = stop_member(a, e)) < 0)
                return r;
        if ((r = repair_manifest_guard(e)) < 0)
                return r;
        if ((r = control_pod_show("", POD_ETCD, e)) < 0)
                return r;
        return waited(a, join_etcd_promote(&a->join, e));
}

/* Skips what an interrupted run has already done. */
static int become_voter(struct attempt *a, struct error *e) {
        const struct repair_facts *f = &a->repair->facts;
        int r;

        /* This master must keep its vote for the VIP while it is not an etcd member. */
        if ((r = reconcile_reserve(&a->repair->cluster.x, e)) < 0)
                return r;
        if (repair_has_new_member(f))
                return repair_own_member(&f->members)->learner ? promote(a, e) : 0;
        if ((r = rebuild(a, e)) < 0)
                return r;
        return promote(a, e);
}

static int restore_member(struct attempt *a, struct error *e) {
        struct error unused;
        int r;

        assert(a->repair->facts.journal.open);
        if ((r = become_voter(a, e)) < 0) {
                (void)control_pods_start_member(&unused);
                return r;
        }
        if ((r = control_pods_start_member(e)) < 0)
                return r;
        return waited(a, join_etcd_serves(&a->join, e));
}

/* ---- the lock and the journal ---- */

/* Keeps init, join, reset, recover and the maintenance service away from the manifests. */
static int lock_machine(int *ret_phase, int *ret_state, struct error *e) {
        const struct waiting w = wait_begin(FILE_LOCK_US, FILE_LOCK_PAUSE_MS);
        int r = phase_lock("", ret_phase, e);

        if (r == -EBUSY)
                return error_file(
                        e, r, NULL,
                        "a repair or another triarch command is already running on this machine. See "
                        "`triarch logs triarch-repair`");
        if (r < 0)
                return r;
        do
                r = state_lock(ret_state, e);
        while (r == -EBUSY && wait_more(&w));
        return r;
}

static int begin(struct repair *x, struct error *e) {
        struct repair_facts *f = &x->facts;
        const uint64_t id = f->journal.open ? f->id : repair_own_member(&f->members)->who.id;
        struct master_ref self = { .id = id };
        struct error unused;
        int r;

        assert(!*f->lock.node || !strcmp(f->lock.node, f->node)); /* repair_decide() has refused otherwise */
        snprintf(self.name, sizeof self.name, "%s", f->node);
        if (!*f->lock.node) {
                if ((r = removal_acquire_lock(&x->cluster, &self, STEP, e)) < 0)
                        return r;
        }
        if (f->journal.open)
                say("resuming the interrupted repair");
        else
                f->journal = (struct repair_journal){
                        .open = true, .cluster = f->cluster, .damaged = id, .member = id, .began_s = f->now_s
                };
        f->journal.attempts++;
        r = repair_journal_store(&f->journal, e);
        /* Without a journal there is no repair to resume, so the lock must not stay. */
        if (r < 0 && f->journal.attempts == 1)
                (void)peer_lock_release(&x->cluster.x.client, f->node, STEP, &unused);
        return r;
}

static int finish(struct repair *x, struct error *e) {
        int r;

        assert(x->facts.journal.open);
        if ((r = reconcile_unreserve(&x->cluster.x, e)) < 0)
                return r;
        if ((r = peer_lock_release(&x->cluster.x.client, x->facts.node, STEP, e)) < 0)
                return r;
        /* Last, because only an open journal makes the next run repeat the two releases. */
        x->facts.journal.open = false;
        return repair_journal_store(&x->facts.journal, e);
}

static int complete(struct repair *x, enum repair_mode mode, struct error *e) {
        struct attempt a = { .repair = x, .mode = mode };
        int r;

        describe_join(x, &a.join);
        r = restore_member(&a, e);
        if (r == 0)
                r = finish(x, e);
        if (r < 0 && !a.has_remedy)
                text_append(e->message, sizeof e->message, ". " REMEDY);
        return r;
}

/* ---- the command ---- */

/* Retries briefly, because an etcd that has just been restarted has not failed yet. *e explains a refusal. */
static int decide(struct repair *x, enum repair_mode mode, enum repair_verdict *ret, struct error *e) {
        const struct waiting w = wait_begin(SIGN_US, PAUSE_MS);
        int r;

        do {
                if ((r = repair_probe(x, e)) < 0)
                        return r;
                *ret = repair_decide(&x->facts, mode, e);
        } while (*ret == REPAIR_NO_SIGN && wait_more(&w));
        return 0;
}

/* A refusal is an error only for an operator whose member is not healthy. */
static int refuse(enum repair_verdict verdict, enum repair_mode mode, const struct error *why) {
        assert(verdict != REPAIR_ALLOWED);
        if (verdict != REPAIR_HEALTHY && mode != REPAIR_AUTOMATIC)
                return -EBUSY;
        progress_print("Nothing was changed: %s.", why->message);
        return 0;
}

static int wait_until_healthy(const struct repair *x, struct error *e) {
        const struct waiting w = wait_begin(x->config->timeouts.control_plane_us, PAUSE_MS);
        struct progress progress = { .phase = STEP };
        struct cluster_probe probe;

        do {
                const struct master_probe *self =
                        probe_masters(x->config, NULL, &probe, e) < 0 ? NULL : probe_self(&probe);

                if (self && self->in_sync && (self->serves || x->config->witness))
                        return 0;
                progress_update(&progress, &w, "for this master to become healthy", probe.unhealthy_reason);
        } while (wait_more(&w));
        return error_set(
                e, EXIT_FAILED,
                "the etcd member was repaired, but this master is not healthy: %s. See `triarch status`",
                probe.unhealthy_reason);
}

/* Without a journal, this attempt does not count against the limit of one repair a day. */
static int abandon(struct repair *x, struct error *e) {
        int r;

        if ((r = control_pods_start_member(e)) < 0 || (r = finish(x, e)) < 0)
                return r;
        repair_journal_remove("");
        progress_print("The etcd member of %s is healthy again, so the interrupted repair was canceled.",
                       x->facts.node);
        return 0;
}

static int repair(struct repair *x, enum repair_mode mode, struct error *e) {
        int r;

        if (repair_has_healed(&x->facts))
                return abandon(x, e);
        if (x->facts.damaged)
                say("etcd's data is %s: %s", repair_damage_name(&x->facts), x->facts.last_error);
        if ((r = begin(x, e)) < 0)
                return r;
        if ((r = complete(x, mode, e)) < 0)
                return r;
        if ((r = wait_until_healthy(x, e)) < 0)
                return r;
        progress_print("The etcd member of %s was repaired. %s old data is kept in %s.", x->facts.node,
                       x->facts.missing ? "Any" : "Its", x->data_dir);
        return 0;
}

int repair_run(struct repair *x, enum repair_mode mode, struct error *e) {
        CLEANUP(closep) int phase = -1, state = -1;
        enum repair_verdict verdict = REPAIR_BLOCKED;
        int r;

        /* A refusal needs no lock, so the service's retries do not get in the way of `triarch recover`. */
        if ((r = decide(x, mode, &verdict, e)) < 0)
                return r;
        if (verdict != REPAIR_ALLOWED)
                return refuse(verdict, mode, e);

        if ((r = lock_machine(&phase, &state, e)) < 0)
                return r;
        /* Again, because the previous holder of the locks may have changed the member. */
        if ((r = decide(x, mode, &verdict, e)) < 0)
                return r;
        if (verdict != REPAIR_ALLOWED)
                return refuse(verdict, mode, e);

        r = repair(x, mode, e);
        progress_clear();
        return r;
}
