/* The steps of a repair. A repeated run keeps a new member that has the data, and otherwise starts again. */
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/lifecycle/repair/manifest.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/pods/control.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/members/list.h"
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>

#define STEP   "repair"
#define REMEDY "Run `triarch master repair` again to complete the repair"
enum { PAUSE_MS = 500, SIGN_US = 5000000, FILE_LOCK_US = 60000000, FILE_LOCK_PAUSE_MS = 50 };

#define say(...) progress_print("[" STEP "] " __VA_ARGS__)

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

/* Returns 1 once a new learner is listed, or 0 with etcd->why. `old` is 0 if there was no member. */
static int try_replace(const struct repair *x, struct join_etcd *etcd, uint64_t old, struct error *e) {
        struct etcd_members unused;
        uint64_t id;
        int r;

        if (!join_etcd_list(etcd) ||
            (r = reconcile_marked(&etcd->client, old ?: x->facts.id, &etcd->why)) < 0)
                return 0;
        if (r > 0)
                return error_set(e, EXIT_FAILED, "this master has just been removed from the cluster");
        if (etcd->own && etcd->own->id != old)
                return 1;
        if (!etcd->own)
                (void)etcd_member_add_learner(&etcd->client, etcd->peer_url, &id, &unused, &etcd->why);
        else if (etcd_member_remove(&etcd->client, old, &etcd->why) == 0)
                say("removed member %" PRIx64 " from etcd", old);
        return 0;
}

static int replace_member(struct repair *x, struct join *j, struct error *e) {
        const struct membership_master *old = repair_own_member(&x->facts.members);
        struct repair_journal *journal = &x->facts.journal;
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, j, "for etcd to replace the member", x->config->timeouts.etcd_call_us,
                                e);

        journal->member = 0;
        if (r < 0 || (r = repair_journal_store(journal, e)) < 0)
                return r;
        while ((r = try_replace(x, &etcd, old ? old->who.id : 0, e)) == 0 &&
               (r = join_etcd_pause(&etcd, e)) == 0)
                ;
        if (r < 0)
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

/* The manifest has the join flags for as long as there is no data. Without them, the first master's etcd
 * would create a new, empty cluster. */
static int rebuild(struct repair *x, struct join *j, struct error *e) {
        int r;

        say("stopping etcd%s", x->config->witness ? "" : " and the API server");
        if ((r = control_pods_stop_member(x->config, x->data_dir, e)) < 0 || (r = replace_member(x, j, e)) < 0 ||
            (r = repair_manifest_set(j->state.initial_cluster, e)) < 0 || (r = keep_data(x, e)) < 0 ||
            (r = control_pod_show("", POD_ETCD, e)) < 0)
                return r;
        say("fetching the data from the other members");
        return join_etcd_responds(j, e);
}

/* The restart precedes the promotion, so that it never stops a voter. */
static int promote(const struct repair *x, struct join *j, struct error *e) {
        int r;

        say("restarting etcd without the temporary flags");
        if ((r = control_pods_stop_member(x->config, x->data_dir, e)) < 0 || (r = repair_manifest_guard(e)) < 0 ||
            (r = control_pod_show("", POD_ETCD, e)) < 0)
                return r;
        return join_etcd_promote(j, e);
}

static int restore_member(struct repair *x, struct error *e) {
        const bool has_new = repair_has_new_member(&x->facts);
        const bool votes = has_new && !repair_own_member(&x->facts.members)->learner;
        struct error unused;
        struct join j;
        int r;

        describe_join(x, &j);
        if ((r = reconcile_reserve(&x->cluster.x, e)) < 0 || (!has_new && (r = rebuild(x, &j, e)) < 0) ||
            (!votes && (r = promote(x, &j, e)) < 0)) {
                (void)control_pods_start_member(&unused);
                return r;
        }
        return (r = control_pods_start_member(e)) < 0 ? r : join_etcd_serves(&j, e);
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
        while ((r = state_lock(ret_state, e)) == -EBUSY && wait_more(&w))
                ;
        return r;
}

static int begin(struct repair *x, struct error *e) {
        struct repair_facts *f = &x->facts;
        const uint64_t id = f->journal.open ? f->id : repair_own_member(&f->members)->who.id;
        struct master_ref self = { .id = id };
        struct error unused;
        int r;

        snprintf(self.name, sizeof self.name, "%s", f->node);
        if (!*f->lock.node && (r = removal_acquire_lock(&x->cluster, &self, STEP, e)) < 0)
                return r;
        if (f->journal.open)
                say("resuming the interrupted repair");
        else
                f->journal = (struct repair_journal){
                        .open = true, .cluster = f->cluster, .damaged = id, .member = id, .began_s = f->now_s
                };
        f->journal.attempts++;
        if ((r = repair_journal_store(&f->journal, e)) < 0 && f->journal.attempts == 1)
                (void)peer_lock_release(&x->cluster.x.client, f->node, STEP, &unused);
        return r;
}

static int finish(struct repair *x, struct error *e) {
        int r = reconcile_unreserve(&x->cluster.x, e);

        if (r < 0 || (r = peer_lock_release(&x->cluster.x.client, x->facts.node, STEP, e)) < 0)
                return r;
        x->facts.journal.open = false;
        return repair_journal_store(&x->facts.journal, e);
}

/* ---- the command ---- */

/* Returns the verdict. It retries briefly, because an etcd that has just been restarted has not failed yet.
 */
static int decide(struct repair *x, enum repair_mode mode, struct error *e) {
        const struct waiting w = wait_begin(SIGN_US, PAUSE_MS);
        int r;

        while ((r = repair_probe(x, e)) == 0 &&
               (r = (int)repair_decide(&x->facts, mode, e)) == REPAIR_NO_SIGN && wait_more(&w))
                ;
        return r;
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

int repair_run(struct repair *x, enum repair_mode mode, struct error *e) {
        CLEANUP(closep) int phase = -1, state = -1;
        int r;

        /* A refusal needs no lock, so the service's retries do not get in the way of `triarch recover`. */
        if ((r = decide(x, mode, e)) == REPAIR_ALLOWED && (r = lock_machine(&phase, &state, e)) == 0)
                r = decide(x, mode, e);
        if (r == REPAIR_HEALTHY || (r > 0 && mode == REPAIR_AUTOMATIC)) {
                progress_print("Nothing was changed: %s.", e->message);
                return 0;
        }
        if (r != REPAIR_ALLOWED)
                return r < 0 ? r : -EBUSY;
        if (x->facts.damaged)
                say("etcd's data is %s: %s", repair_damage_name(&x->facts), x->facts.last_error);
        if ((r = begin(x, e)) < 0)
                return r;
        if ((r = restore_member(x, e)) == 0 && (r = finish(x, e)) == 0) {
                if ((r = wait_until_healthy(x, e)) == 0)
                        progress_print("The etcd member of %s was repaired. %s old data is kept in %s.",
                                       x->facts.node, x->facts.missing ? "Any" : "Its", x->data_dir);
        } else if (!strstr(e->message, REMEDY))
                text_append(e->message, sizeof e->message, ". " REMEDY);
        progress_clear();
        return r;
}
