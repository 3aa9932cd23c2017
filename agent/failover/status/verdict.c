#include "agent/failover/status/verdict.h"
#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_priv.h"
#include <sys/param.h>

const char *status_health_name(enum status_health h) {
        static const char *const names[] = { "unknown", "healthy", "degraded", "failed", "unreachable" };

        return names[h];
}

/* The code names the first of the worst checks, and the checks of the API server and etcd come before the
 * others. A VIP owner that withholds a fault still reports "healthy", but its code names the failing check.
 */
void status_master_health(struct status_master *m, const char *class, enum health_fault fault,
                          const char *reason) {
        const enum health_check check = health_fault_check(fault);
        bool minor = check == HEALTH_CLOCK || check == HEALTH_KUBELET;
        bool healthy = !strcmp(class, "healthy");

        if (!strcmp(class, "failed"))
                m->health = STATUS_FAILED;
        else if (!strcmp(class, "degraded") || (healthy && fault))
                m->health = STATUS_DEGRADED;
        else if (healthy)
                m->health = STATUS_HEALTHY;
        m->fault = fault;
        m->minor_fault = m->health == STATUS_DEGRADED && minor;
        m->reason = m->health == STATUS_HEALTHY ? "" : reason;
}

void status_note_drain(struct status_cluster *c, const char *node, const char *why, bool failed) {
        const char *found = node && why ? strstr(why, STATUS_DRAINING) : NULL;

        if (found)
                c->drain = (struct status_drain){ node, found + strlen(STATUS_DRAINING), failed };
}

void status_note_lock(struct status_cluster *c, const char *step, const char *note) {
        if (!c->lock_holder || !step || (strcmp(step, "maintenance") != 0 && strcmp(step, "command") != 0))
                return;
        for (struct status_master *m = c->masters; m < c->masters + c->n; m++) {
                if (!*m->name || strcmp(m->name, c->lock_holder) != 0 || is_unreachable(m))
                        continue;
                m->maintenance = true;
                c->lock_note = note && *note ? note : NULL;
        }
}

static bool no_local_view(const struct status_cluster *c, struct status_verdict *v) {
        if (c->retired) {
                verdict_append(v->line,
                               "This master is retired and no longer part of the control plane. To use it "
                               "again, first check with `triarch status` on another master that the cluster "
                               "works. Then run `triarch reset` here, and join the cluster.");
                verdict_append(v->note, "Reason: %s", c->retired);
        } else if (c->no_agent)
                verdict_append(v->line,
                               "Control plane health is unknown: the agent is not running on this machine, "
                               "or has lost its socket. Run `systemctl restart triarch-agent`, or run "
                               "`triarch status` on another master.");
        v->unknown = c->retired || c->no_agent;
        return v->unknown;
}

/* Comes before unhealthy masters, because an expired certificate is often the cause. */
static bool expired_certificate(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->ca_expired && !c->cert_expired)
                return false;
        verdict_append(
                v->line, "Control plane is degraded and might not tolerate the failure of a master: %s",
                c->ca_expired
                        ? "a CA certificate has expired. To extend it, follow docs/operations/ca-rotation.md."
                        : "a certificate on this master has expired. Run `triarch certs renew all`.");
        return true;
}

static bool router_stopped(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->vip_problem)
                return false;
        verdict_append(v->line, "%s is degraded: this %s cannot hold the VIP. Fix the cause: %s",
                       c->kubernetes ? "Control plane" : "VIP group", noun(c), c->vip_problem);
        return true;
}

static bool rollout_halted(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->rollout_halted)
                return false;
        verdict_summarize(c, "needs attention", v->line);
        verdict_append(v->line,
                       ": a rollout is halted. Fix the cause shown below, then run `triarch rollout retry`.");
        return true;
}

static bool is_witness(const struct status_master *m) {
        return m->witness;
}

/* A drain that waits holds the lock, so several rules may have described it. */
static void add_drain(const struct status_cluster *c, struct status_verdict *v) {
        if (c->drain.cause && !v->unavailable)
                verdict_append(v->line, " The drain of %s %s: %.400s.", c->drain.node,
                               c->drain.failed ? "was blocked, so the rollout failed" : "is waiting",
                               c->drain.cause);
}

static void add_lock_note(const struct status_cluster *c, struct status_verdict *v) {
        if (c->lock_note && !v->unavailable)
                verdict_append(v->line, " %.500s.", c->lock_note);
}

/* States the limits of the verdict, unless a rule has written a more urgent note. */
static void add_limits(const struct status_cluster *c, char note[STATUS_LINE_SIZE]) {
        if (*note || !c->kubernetes)
                return;
        if (c->unprivileged)
                verdict_append(note, "Run as root to also check etcd's members, certificates and rollouts.");
        else if (c->external_etcd)
                verdict_append(note, "etcd is external, and its failure tolerance is not checked.");
        else if (verdict_count(c, is_witness) && verdict_count(c, status_master_may_serve) == 2)
                verdict_append(
                        note,
                        "A witness runs no API server: if a master fails, only one API server remains.");
}

void status_verdict(const struct status_cluster *c, struct status_verdict *ret) {
        static verdict_rule *const rules[] = {
                no_local_view,
                verdict_quorum_lost,
                verdict_no_api_server,
                verdict_endpoint_fails,
                verdict_no_vip_owner,
                verdict_vip_conflict,
                verdict_unusable_vip,
                verdict_nospace,
                expired_certificate,
                router_stopped,
                verdict_takeover_fails,
                verdict_component_fails,
                verdict_master_condition,
                rollout_halted,
                verdict_service_conflict,
                verdict_clock_differs,
                verdict_worker_clock,
                verdict_peers_unknown,
                verdict_facts_missing,
                verdict_healthy,
        };

        *ret = (struct status_verdict){ 0 };
        for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
                if (rules[i](c, ret))
                        break;
        if (status_clock_is_cause(c) && !c->retired)
                verdict_blame_clock(c, ret);
        add_drain(c, ret);
        add_lock_note(c, ret);
        add_limits(c, ret->note);
        ret->tolerance = ret->unavailable                  ? 0
                         : verdict_tolerance_is_unknown(c) ? -1
                                                           : MAX(status_tolerance(c, false), 0);
}
