/* The rules of the verdict for faults that keep clients from the control plane or from an address. */
#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_priv.h"
#include "agent/failover/status/verdict_takeover.h"

static bool is_other(const struct status_master *m) {
        return !m->self;
}

static bool is_observed(const struct status_master *m) {
        return m->vip_member || m->probed;
}

static void unavailable(const struct status_cluster *c, struct status_verdict *v) {
        v->unavailable = true;
        verdict_append(v->line,
                       "%s is unavailable from this %s: ", c->kubernetes ? "Control plane" : "VIP group",
                       noun(c));
}

/* The etcd check fails, rather than degrades, only if the data is missing or of another cluster. */
static bool lost_own_link_or_data(const struct status_master *m) {
        return m->self && is_failed(m) && (fails_check(m, HEALTH_LINK) || fails_check(m, HEALTH_ETCD));
}

/* A master cannot tell whether the others are down or whether it is cut off from them. A recovery would then
 * discard their newer data, so the note has no command to paste. */
static void advise_on_lost_quorum(const struct status_cluster *c, char note[STATUS_LINE_SIZE]) {
        if (!c->recoverable || (c->complete && !verdict_count(c, is_other)))
                return;
        verdict_append(note,
                       "The other masters may still have a quorum without this one. Run `triarch status` on "
                       "them first.");
        if (!c->local_fault && !c->vip_problem && !verdict_count(c, lost_own_link_or_data))
                verdict_append(note,
                               " Only if most masters are permanently lost, see: triarch recover --help");
}

bool verdict_quorum_lost(const struct status_cluster *c, struct status_verdict *v) {
        size_t all = verdict_count(c, is_observed), reachable = all - verdict_count(c, is_unreachable);

        if (!c->quorum_lost)
                return false;
        unavailable(c, v);
        if (c->n <= 2 && verdict_is_planned(c, in_maintenance) && !verdict_count(c, is_unreachable)) {
                verdict_append(v->line, "quorum is lost during a planned restart. " FOLLOW);
                return true;
        }
        if (all == 0 || reachable > all / 2) {
                verdict_append(v->line,
                               "quorum is lost (the local etcd member has no leader). Check etcd on the "
                               "other masters.");
                advise_on_lost_quorum(c, v->note);
                return true;
        }
        verdict_append(v->line, "quorum is lost (%zu of %zu %ss reachable, %zu needed). ", reachable, all,
                       noun(c), all / 2 + 1);
        if (verdict_advise_on_key(c, v->line))
                return true;
        verdict_append(v->line, "Start or reconnect %s.", verdict_names(c, is_unreachable, ", ").v);
        advise_on_lost_quorum(c, v->note);
        return true;
}

bool verdict_no_vip_owner(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->unowned_vip)
                return false;
        unavailable(c, v);
        verdict_append(v->line, "no %s is known to hold the VIP %s. ", noun(c), c->unowned_vip);
        if (verdict_advise_on_key(c, v->line))
                return true;
        if (verdict_is_planned(c, runs_api_server))
                verdict_append(v->line, "A planned restart is in progress. " FOLLOW);
        else if (verdict_count(c, in_standby) && !verdict_count(c, status_master_may_hold_vip))
                verdict_append(v->line, "Run `triarch vip standby off` on %s.",
                               verdict_names(c, in_standby, " or ").v);
        else if (verdict_count(c, is_unreachable))
                verdict_append(v->line, "Check the network and triarch-agent.service on %s.",
                               verdict_names(c, is_unreachable, ", ").v);
        else
                verdict_append(v->line,
                               "If this lasts more than a few seconds, check the %ss below and `journalctl "
                               "-u triarch-agent`.",
                               noun(c));
        return true;
}

bool verdict_no_api_server(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->kubernetes || !c->complete || verdict_count(c, status_master_may_serve))
                return false;
        unavailable(c, v);
        verdict_append(v->line, "no reachable master has a working API server. %s",
                       verdict_is_planned(c, runs_api_server) ? "A planned restart is in progress. " FOLLOW
                                                              : "Fix the failures shown below.");
        return true;
}

static bool address_conflict(const struct status_cluster *c, bool service, struct status_verdict *v) {
        const struct conflict *found = conflicts_find(&c->conflicts, service);

        if (!found)
                return false;
        if (takeover_find(&c->takeover, TAKEOVER_VIP_UNUSABLE)) {
                unavailable(c, v);
        } else {
                verdict_summarize(c, service ? "needs attention" : "is degraded", v->line);
                verdict_append(v->line, ": ");
        }
        verdict_append(v->line, "%s. Remove the address from that host.", conflict_text(found).message);
        return true;
}

/* Comes before an unusable VIP and unhealthy masters, because the other host also receives their probes. */
bool verdict_vip_conflict(const struct status_cluster *c, struct status_verdict *v) {
        return !c->nospace && address_conflict(c, false, v);
}

bool verdict_service_conflict(const struct status_cluster *c, struct status_verdict *v) {
        return address_conflict(c, true, v);
}

static const char *outage_advice(const struct status_cluster *c, const char *otherwise) {
        if (c->ca_expired)
                return "A CA certificate has expired. To extend it, follow docs/operations/ca-rotation.md.";
        if (c->cert_expired)
                return "A certificate on this master has expired. Run `triarch certs renew all`.";
        if (verdict_is_planned(c, runs_api_server))
                return "A planned restart is in progress. " FOLLOW;
        return otherwise;
}

bool verdict_unusable_vip(const struct status_cluster *c, struct status_verdict *v) {
        const struct takeover_problem *p = takeover_find(&c->takeover, TAKEOVER_VIP_UNUSABLE);
        struct takeover_finding finding;

        if (!p)
                return false;
        takeover_finding_at(c, (size_t)(p - c->takeover.v), &finding); /* it is the first problem */
        unavailable(c, v);
        verdict_append(v->line, "%s. %s", p->message, outage_advice(c, finding.advice));
        return true;
}

static bool serves(const struct status_master *m) {
        return runs_api_server(m) && status_master_works(m);
}

static const char *endpoint_advice(const struct status_cluster *c) {
        if (c->endpoint.is_master)
                return "Check the master with that address.";
        if (verdict_count(c, serves))
                return "Check the load balancer, its backends and the network path to it.";
        return "Fix the failures shown below, then check the load balancer.";
}

bool verdict_endpoint_fails(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->endpoint.fails)
                return false;
        unavailable(c, v);
        verdict_append(v->line, "requests to the endpoint %s fail. %s", c->endpoint.url,
                       outage_advice(c, endpoint_advice(c)));
        return true;
}

bool verdict_nospace(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->nospace)
                return false;
        v->unavailable = true;
        verdict_append(v->line,
                       "Control plane is read-only: etcd has reached its quota (NOSPACE alarm). If the alarm "
                       "does not clear by itself, raise etcd's --quota-backend-bytes on each master.");
        return true;
}
