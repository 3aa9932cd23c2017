#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_components.h"
#include <string.h>
#include <sys/param.h>

bool status_master_works(const struct status_master *m) {
        return (m->health == STATUS_HEALTHY || m->minor_fault) && !m->maintenance;
}

bool status_master_may_serve(const struct status_master *m) {
        return !m->witness && m->etcd != STATUS_ETCD_LEARNER && m->health != STATUS_FAILED &&
               m->health != STATUS_UNREACHABLE;
}

bool status_master_may_hold_vip(const struct status_master *m) {
        return status_master_may_serve(m) && !m->standby;
}

bool status_problem_is_planned(const struct status_cluster *c, const struct takeover_problem *p) {
        return p->kind == TAKEOVER_OTHER_VIP && c->rollout_running && !c->rollout_halted;
}

static bool affects_quorum(const struct takeover_problem *p) {
        return p->kind == TAKEOVER_ETCD || p->kind == TAKEOVER_ELECTION;
}

static size_t blocked_paths(const struct takeover_problems *all, const char *name) {
        size_t n = 0;

        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++)
                n += affects_quorum(p) && (!strcmp(p->node, name) || !strcmp(p->seen_by, name));
        return n;
}

/* Chooses one end of a blocked path, the same for both directions. Without the chosen masters, all others can
 * reach each other. */
static const char *worse_end(const struct takeover_problems *all, const struct takeover_problem *p) {
        size_t at_node = blocked_paths(all, p->node), at_observer = blocked_paths(all, p->seen_by);

        if (at_node != at_observer)
                return at_node > at_observer ? p->node : p->seen_by;
        return strcmp(p->node, p->seen_by) > 0 ? p->node : p->seen_by;
}

static bool is_cut_off(const struct takeover_problems *all, const struct status_master *m) {
        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++)
                if (affects_quorum(p) && !strcmp(worse_end(all, p), m->name))
                        return true;
        return false;
}

static bool affects_clients(const struct takeover_problem *p) {
        return p->kind == TAKEOVER_API || p->kind == TAKEOVER_NOT_READY || p->kind == TAKEOVER_UNUSABLE;
}

static bool fails_clients(const struct takeover_problems *all, const struct status_master *m) {
        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++)
                if (affects_clients(p) && !strcmp(p->node, m->name))
                        return true;
        return false;
}

/* A master that only some members cannot use stays healthy, so spare masters do not help if it can win the
 * election. Without a majority election, two masters that cannot reach each other both win. */
static bool wrong_master_may_win(const struct status_cluster *c) {
        const struct takeover_problems *all = &c->takeover;

        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (status_master_works(m) && status_master_may_hold_vip(m) && fails_clients(all, m))
                        return true;
        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++)
                if ((p->kind == TAKEOVER_OTHER_VIP && !status_problem_is_planned(c, p)) ||
                    (p->kind == TAKEOVER_ELECTION && !c->majority_election) || p->kind == TAKEOVER_KINDS)
                        return true;
        return all->n == TAKEOVER_PROBLEMS_MAX;
}

static bool is_connected(const struct status_cluster *c, const struct status_master *m, bool optimistic) {
        return m->health != STATUS_UNREACHABLE && (optimistic || !is_cut_off(&c->takeover, m));
}

bool status_components_are_unchecked(const struct status_cluster *c) {
        return fact_is_missing(&c->facts.v[SUBJECT_COMPONENTS]) ||
               fact_is_missing(&c->facts.v[SUBJECT_OTHER_MASTERS]);
}

/* While the checks run, an unknown state only means that the component restarts, or has no probe. */
static bool is_certain_instance(const struct status_cluster *c, const struct status_master *m,
                                unsigned component) {
        return status_master_works(m) &&
               (m->components.v[component].state != COMPONENT_UNKNOWN || !status_components_are_unchecked(c));
}

/* Returns how many masters can fail before none runs the component. It uses its own master's API server. */
static int spare_instances(const struct status_cluster *c, unsigned component, bool optimistic) {
        int instances = 0;

        if (status_component_leader(c, component) == LEADER_NONE)
                return -1;
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                instances += is_connected(c, m, optimistic) &&
                             (optimistic || is_certain_instance(c, m, component)) &&
                             status_master_may_serve(m) && !status_component_fails(c, m, component);
        return instances - 1;
}

int status_tolerance(const struct status_cluster *c, bool optimistic) {
        int voters = 0, voters_up = 0, members = 0, members_up = 0, servers = 0, spare;

        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++) {
                bool connected = is_connected(c, m, optimistic);
                bool up = connected && (optimistic || status_master_works(m));
                bool votes = m->etcd != STATUS_ETCD_NONE && m->etcd != STATUS_ETCD_LEARNER;

                voters += votes;
                voters_up += votes && up && !m->etcd_down && (optimistic || !m->etcd_unchecked);
                members += m->vip_member;
                members_up += m->vip_member && connected && (optimistic || !m->maintenance);
                servers += up && status_master_may_hold_vip(m) &&
                           (optimistic || !c->kubernetes || !m->api_unchecked);
        }
        spare = servers - 1;
        for (unsigned component = 0; component < COMPONENTS; component++)
                spare = MIN(spare, spare_instances(c, component, optimistic));
        if (c->kubernetes && !c->external_etcd)
                spare = MIN(spare, voters_up - (voters / 2 + 1));
        if (c->majority_election)
                spare = MIN(spare, members_up - (members / 2 + 1));
        if (c->endpoint.is_master)
                spare = MIN(spare, 0);
        if (!optimistic && (c->cert_expired || wrong_master_may_win(c)))
                spare = MIN(spare, 0);
        return spare;
}
