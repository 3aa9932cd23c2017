#include "agent/lifecycle/remove/reset_plan.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/setup/join/run.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/members/minority.h"

#define DISCARD_ADVICE "To tear down the whole cluster and keep nothing, add --discard-all"

enum { PATIENCE_US = 10'000'000, PAUSE_MS = 500, LEAVE_TRIES = 3 };

bool reset_breaks_quorum(const struct membership *all, const struct membership_master *own,
                         const struct membership_master *lock_holder, struct error *why) {
        const struct membership_count now = membership_count(all, NULL), rest = membership_count(all, own);
        const bool holder_votes =
                lock_holder && lock_holder != own && lock_holder->up && !lock_holder->learner;

        if (own->learner || rest.voters == 0)
                return false;
        /* The member list came from a quorum, so this is one that works now. */
        if (!all->external && rest.up < rest.needed && rest.down)
                return error_set(why, EXIT_PREFLIGHT,
                                 "etcd would lose quorum without %s, because %s is down (%s). Bring it back, "
                                 "or first run `triarch master remove %s`",
                                 own->who.name, rest.down->who.name, rest.down->why, rest.down->who.name) < 0;
        if (now.reachable >= now.needed && rest.reachable < rest.needed && rest.unreachable)
                return error_set(why, EXIT_PREFLIGHT,
                                 "the VIP would lose its majority without %s, because the agent on %s is "
                                 "unreachable. Start it, or first run `triarch master remove %s`",
                                 own->who.name, rest.unreachable->who.name, rest.unreachable->who.name) < 0;
        if (holder_votes && now.up > now.needed && rest.up == rest.needed)
                return error_set(
                               why, EXIT_PREFLIGHT,
                               "the quorum needs %s while %s holds the maintenance lock, and may stop. Wait "
                               "until it finishes; see `triarch maintenance status`",
                               own->who.name, lock_holder->who.name) < 0;
        return false;
}

/* Without a configuration, only etcd can be asked. */
static void probe_etcd_only(const struct reset_cluster *c, struct membership *ret) {
        *ret = (struct membership){ .n = c->masters.n, .agreed = true };
        for (size_t i = 0; i < ret->n; i++) {
                const struct etcd_member *m = &c->masters.v[i];
                const struct etcd_client its = etcd_client_with(&c->files, m->client_url, PROBE_TIMEOUT_MS);
                struct membership_master *to = &ret->v[i];
                struct etcd_members unused;
                struct error why = { 0 };

                *to = (struct membership_master){ .who.id = m->id, .learner = m->learner };
                to->up = *m->client_url && etcd_member_list(&its, &unused, &why) == 0;
                snprintf(to->who.name, sizeof to->who.name, "%s", m->name);
                snprintf(to->why, sizeof to->why, "its etcd does not respond");
        }
}

static const struct membership_master *find_lock_holder(const struct reset_cluster *c,
                                                        const struct membership *all) {
        struct lock_record lock;
        struct error unused;

        if (peer_lock_holder(&c->client, &lock, &unused) <= 0 || lock.stops < LOCK_STOPS_ETCD)
                return NULL;
        return membership_find(all, lock.node);
}

static bool is_needed(const struct reset *r, const struct reset_cluster *c, struct reset_plan *p) {
        const struct membership_master *own;
        struct membership all;

        if (!r->config || membership_read(r->config, &c->client, &all, &p->why) < 0 || !all.agreed) {
                if (!r->own_etcd)
                        return false;
                probe_etcd_only(c, &all);
        }
        if (!(own = membership_by_id(&all, c->own->id)))
                return false;
        if (reset_breaks_quorum(&all, own, find_lock_holder(c, &all), &p->why))
                return true;
        if (!r->last_master && !all.external)
                (void)membership_may_remove(&all, own, &p->caution);
        return false;
}

/* Tests whether a running etcd here may have peers that depend on it. */
static bool runs_with_peers(const struct reset *r) {
        struct vrrp_list list;

        minority_load_list(r->root, &list);
        return r->own_etcd && list.n > 1 && data_dir_in_use(r->etcd_dir);
}

static bool changes_cluster(const struct reset *r) {
        return r->self == SELF_GENUINE && !root_has(r->root, TRIARCH_RETIRED_FILE);
}

/* Returns DESTROY_QUORUM or 0. */
static unsigned survey(struct reset *r, struct reset_plan *p) {
        const bool asks = !is_offline_root(r->root) && !r->keep_kubernetes && r->self != SELF_CLONE;
        struct reset_cluster c;
        struct error failure = { 0 };
        const int k = asks ? reset_ask_cluster(r, &c, &failure) : -ENOENT;

        *p = (struct reset_plan){ .has_quorum = k == 0, .why = failure };
        reset_note_standing(r, p->has_quorum ? &c : NULL);
        if (!changes_cluster(r))
                return 0;
        if ((k == -EACCES || k == -ENOKEY) && runs_with_peers(r)) {
                error_set(
                        &p->why, EXIT_PREFLIGHT,
                        "failed to check whether etcd's quorum needs this master: %.500s. First run `triarch "
                        "master remove %s` on another master",
                        failure.message, reset_node_name(r) ?: "NAME");
                return DESTROY_QUORUM;
        }
        p->n_masters = p->has_quorum ? c.masters.n : 0;
        p->leaves = p->n_masters > 1 && c.own;
        return p->leaves && is_needed(r, &c, p) ? DESTROY_QUORUM : 0;
}

/* A master that has left during the probe looks like one that is down. */
static bool has_shrunk(const struct reset *r, const struct reset_plan *p) {
        struct reset_cluster c;
        struct error unused;

        return p->leaves && reset_ask_cluster(r, &c, &unused) == 0 && c.masters.n < p->n_masters;
}

static void decide(struct reset *r, struct reset_plan *p) {
        unsigned quorum = survey(r, p);

        for (size_t i = 0; i < ETCD_MAX_MEMBERS && quorum && has_shrunk(r, p); i++)
                quorum = survey(r, p);
        p->decision = destroy_decide((struct destroy_facts){
                .at_risk = quorum | reset_last_copies(r, p->leaves),
                .keepable = DESTROY_ETCD_DATA | DESTROY_KEY,
                .discard = r->discard,
        });
}

static bool may_change_soon(const struct reset *r, const struct reset_plan *p) {
        if (p->decision.action == DESTROY_REFUSE)
                return true;
        return !p->has_quorum && !r->discard && !is_offline_root(r->root) && changes_cluster(r) &&
               runs_with_peers(r);
}

static void decide_patiently(struct reset *r, struct reset_plan *p) {
        struct waiting w = wait_begin(PATIENCE_US, PAUSE_MS);

        /* On a slow machine, a single probe may use up the time. */
        decide(r, p);
        if (!may_change_soon(r, p))
                return;
        do
                decide(r, p);
        while (may_change_soon(r, p) && wait_more(&w));
}

int reset_plan_make(struct reset *r, struct reset_plan *ret, struct error *e) {
        decide_patiently(r, ret);
        if (ret->decision.action != DESTROY_REFUSE)
                return 0;
        return error_set(e, EXIT_PREFLIGHT, "%.800s. Nothing was changed. " DISCARD_ADVICE, ret->why.message);
}

static void ignore_omission(const char *, const char *) {
}

void reset_plan_save_snapshot(struct reset *r, const struct reset_plan *p) {
        struct snapshot_day saved = { 0 };
        struct error why;

        if (!(p->decision.keep & DESTROY_ETCD_DATA) || is_offline_root(r->root) || !r->config)
                return;
        /* A snapshot needs the manifests and a running etcd. */
        if (!root_has(r->root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml") || !data_dir_in_use(r->etcd_dir))
                return;
        puts("[reset] saving a last snapshot, because no other master is known to have the data");
        fflush(stdout);
        if (snapshot_daily_extra(r->root, r->config, ignore_omission, &saved, &why) < 0)
                clean_line(stdout, "[reset] keeping etcd's files instead, because the snapshot failed: %s",
                           why.message);
        else if (saved.verdict.missing.n == 0)
                snprintf(r->journal.snapshot, sizeof r->journal.snapshot, "%s", basename(saved.file));
}

static void warn_not_removed(struct reset *r, const struct error *why) {
        reset_warn(
                r,
                "THIS NODE'S ETCD MEMBER WAS NOT REMOVED: %s. If other masters continue with a quorum, run "
                "`triarch master remove %s` on one of them",
                why->message, reset_node_name(r) ?: "NAME");
}

static int fail_needed(const struct error *why, struct error *e) {
        return error_set(
                e, EXIT_FAILED,
                "failed to leave etcd: %.700s. The API server here has stopped, but etcd keeps running "
                "with its data. Run this command again to complete the reset. " DISCARD_ADVICE,
                why->message);
}

/* Tests whether only a quorum, which does not answer, could remove the member. */
static bool is_cut_off(const struct reset *r, const struct reset_plan *p) {
        struct reset_etcd unused;

        return !p->has_quorum && r->own_etcd && changes_cluster(r) && reset_etcd_load(r, &unused);
}

int reset_plan_leave(struct reset *r, struct reset_plan *p, struct error *e) {
        struct vrrp_list list;

        /* The API server may have taken a minute to stop, and other masters may be leaving too. */
        for (unsigned tries = 0; tries < LEAVE_TRIES; tries++) {
                if (!p->has_quorum)
                        decide(r, p);
                if (p->has_quorum)
                        decide_patiently(r, p);
                if (p->decision.action == DESTROY_REFUSE)
                        return fail_needed(&p->why, e);
                if (is_cut_off(r, p))
                        break;
                if (reset_etcd_member(r, join_leave_by_journal, &p->why) == 0)
                        return 0;
                if (r->discard)
                        break;
        }
        if (p->has_quorum && !r->discard)
                return fail_needed(&p->why, e);
        minority_load_list(r->root, &list);
        if (!r->journal.left && list.n != 1)
                warn_not_removed(r, &p->why);
        return 0;
}
