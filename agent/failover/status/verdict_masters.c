/* The rules of the verdict for faults of single masters. */
#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_components.h"
#include "agent/failover/status/verdict_priv.h"
#include "agent/failover/status/verdict_takeover.h"

static bool is_degraded(const struct status_master *m) {
        return m->health == STATUS_DEGRADED;
}

/* A rollout releases the lock before the health checks' hold time has passed. It never affects the clock. */
static bool rollout_explains(const struct status_cluster *c, master_filter *filter) {
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (filter(m) && fails_check(m, HEALTH_CLOCK))
                        return false;
        return c->rollout_running && !c->rollout_halted && !c->lock_halted;
}

/* The states of a master that need attention, the most urgent first. */
static const struct condition {
        master_filter *applies;
        const char *state, *condition, *action; /* the masters' names follow the action */
} conditions[] = {
        { is_unreachable, "is degraded", "unreachable", "Check the power, network and" },
        { in_maintenance, "is under maintenance", "in maintenance",
          "Use `triarch maintenance status` to follow the progress of" },
        { is_failed, "is degraded", "unhealthy", "Fix the failure shown below for" },
        { has_etcd_down, "is degraded", "without a working etcd member", "Check the etcd pod on" },
        { is_degraded, "is degraded", "degraded", "Fix the problem shown below for" },
        { is_learner, "needs attention", "not voting in etcd yet (learner)",
          "Wait for `triarch join` to finish, or run it again, on" },
        { in_standby, "needs attention", "in standby", "When ready, run `triarch vip standby off` on" },
};

static const struct status_master *first_of(const struct status_cluster *c, master_filter *filter) {
        const struct status_master *m = c->masters;

        while (!filter(m))
                m++;
        return m;
}

static bool is_degraded_by_other_than_clock(const struct status_master *m) {
        return is_degraded(m) && m->fault != HEALTH_FAULT_CLOCK;
}

/* Names the command that shows more about the fault of the first such master. */
static void suggest_command(const struct status_cluster *c, master_filter *filter,
                            char line[STATUS_LINE_SIZE]) {
        /* The reasons of the other faults have their own advice. */
        static const char *const logs[HEALTH_FAULTS] = {
                [HEALTH_FAULT_API_SERVER] = "kube-apiserver",
                [HEALTH_FAULT_ETCD] = "etcd",
                [HEALTH_FAULT_SLOW_DISK] = "etcd",
                [HEALTH_FAULT_DISK_TIMEOUT] = "etcd",
                [HEALTH_FAULT_KUBELET] = "kubelet",
        };
        const struct status_master *m = first_of(c, filter);

        if (!c->kubernetes)
                return;
        if (m->fault == HEALTH_FAULT_UNUSABLE)
                verdict_append(line, " Run `triarch status -v` for the details.");
        else if (m->fault == HEALTH_FAULT_DISK_FULL)
                verdict_append(line,
                               " Enlarge its disk, or delete other files there, but none of etcd's own.");
        else if (m->fault == HEALTH_FAULT_API_SERVER || m->fault == HEALTH_FAULT_ETCD)
                verdict_advise_on_pod(c, m, logs[m->fault], line);
        else if (logs[m->fault])
                verdict_append(line, " Run `triarch logs --node %s %s`.", status_master_name(m),
                               logs[m->fault]);
}

static void advise(const struct status_cluster *c, const struct condition *k, const char *who,
                   char line[STATUS_LINE_SIZE]) {
        bool unhealthy = k->applies == is_failed || k->applies == is_degraded || k->applies == has_etcd_down;
        /* A probe asks the static pods, and not the agent. */
        const char *service = c->endpoint.url ? "kubelet.service" : "triarch-agent.service";

        if (k->applies == is_unreachable && verdict_advise_on_key(c, line))
                return;
        if (k->applies == in_maintenance && c->lock_halted)
                verdict_append(line,
                               "Maintenance is halted and waits for you. `triarch maintenance status` shows "
                               "the cause.");
        else if (k->applies == is_unreachable && verdict_is_planned(c, is_unreachable))
                verdict_append(line,
                               "It holds the maintenance lock and may be restarting. If it does not return, "
                               "check its power, network and %s.",
                               service);
        else if (k->applies == is_unreachable)
                verdict_append(line, "%s %s of %s.", k->action, service, who);
        else if ((unhealthy || k->applies == in_standby) && verdict_is_planned(c, k->applies))
                verdict_append(line, "A planned restart is in progress. " FOLLOW);
        else if (unhealthy && rollout_explains(c, k->applies))
                verdict_append(line,
                               "A rollout is in progress and restarts components. If this lasts more than a "
                               "few minutes, see the cause below.");
        else if (k->applies == is_degraded && !verdict_count(c, is_degraded_by_other_than_clock))
                verdict_advise_on_clock(c, first_of(c, is_degraded), line);
        else {
                verdict_append(line, "%s %s.", k->action, who);
                if (unhealthy)
                        suggest_command(c, k->applies, line);
        }
}

bool verdict_master_condition(const struct status_cluster *c, struct status_verdict *v) {
        for (const struct condition *k = conditions; k < conditions + ARRAY_SIZE(conditions); k++) {
                struct names who = verdict_names(c, k->applies, ", ");
                size_t n = verdict_count(c, k->applies);

                if (n == 0)
                        continue;
                if (k->applies == is_degraded && !verdict_count(c, is_degraded_by_other_than_clock) &&
                    verdict_clock_differs(c, v))
                        return true;
                verdict_summarize(c, k->state, v->line);
                verdict_append(v->line, ": %s %s %s. ", who.v, n == 1 ? "is" : "are", k->condition);
                advise(c, k, who.v, v->line);
                return true;
        }
        return false;
}

static const char *takeover_advice(const struct status_cluster *c, const struct takeover_finding *f) {
        const bool restarts = c->lock_holder && !strcmp(c->lock_holder, f->member) && !c->lock_halted;

        return restarts && f->first->kind == TAKEOVER_NOT_READY ? "A planned restart is in progress. " FOLLOW
                                                                : f->advice;
}

static bool is_known_not_to_work(const struct status_master *m) {
        return m->etcd_down || (m->health != STATUS_UNKNOWN && !status_master_works(m));
}

/* A master that does not work is more urgent, and is often the cause. */
bool verdict_takeover_fails(const struct status_cluster *c, struct status_verdict *v) {
        if (verdict_count(c, is_known_not_to_work) || c->rollout_halted)
                return false;
        for (size_t i = 0; i < c->takeover.n; i++) {
                struct takeover_finding finding;

                if (!takeover_finding_at(c, i, &finding) || status_problem_is_planned(c, finding.first))
                        continue;
                verdict_summarize(c, "is degraded", v->line);
                verdict_append(v->line, ": %s. %s", finding.text, takeover_advice(c, &finding));
                return true;
        }
        return false;
}

/* A master that does not work is more urgent, unless a component works nowhere. */
bool verdict_component_fails(const struct status_cluster *c, struct status_verdict *v) {
        struct status_problem p;

        if (c->rollout_halted || !status_problem_at(c, 0, &p))
                return false;
        if (p.kind != STATUS_PROBLEM_OUTAGE && verdict_count(c, is_known_not_to_work))
                return false;
        verdict_summarize(c, p.kind == STATUS_PROBLEM_NODE ? "needs attention" : "is degraded", v->line);
        verdict_append(v->line, ": %s", p.text);
        return true;
}
