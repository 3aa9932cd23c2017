#include "agent/failover/status/report_facts.h"
#include "agent/base/common/node_findings.h"
#include "agent/base/util/text.h"
#include "agent/failover/health/reads.h"
#include "agent/failover/status/report_cluster.h"

enum { US_PER_S = 1000000 };

/* Tells whether a master's etcd or API server does not work, or not yet. */
static bool is_out_of_order(enum vrrp_class class, enum health_fault fault) {
        const enum health_check check = health_fault_check(fault);

        return class != VRRP_HEALTHY && (check == HEALTH_API_SERVER || check == HEALTH_ETCD);
}

/* ---- what triarch-watch.service publishes ---- */

static struct fact watcher_is_silent(void) {
        return fact_unknown(FACT_FAILED, "triarch-watch.service does not report. Run `systemctl restart "
                                         "triarch-watch`, and read its journal");
}

static struct fact known(bool is_bad) {
        return (struct fact){ .state = is_bad ? FACT_BAD : FACT_GOOD };
}

static bool has_faulty_component(const struct member_info *info) {
        for (unsigned i = 0; info && i < COMPONENTS; i++)
                if (component_is_faulty(info->components.v[i].state) ||
                    info->components.v[i].leader == LEADER_NONE)
                        return true;
        return false;
}

/* A state that the watcher itself calls unknown is no gap: that component restarts, or has no probe. */
static struct fact components_fact(const struct report *r) {
        if (!r->sources.watcher_is_due || r->config->witness)
                return fact_skipped(FACT_DISABLED);
        return r->sources.components ? known(has_faulty_component(r->info)) : watcher_is_silent();
}

static struct fact certificates_fact(const struct report *r) {
        if (!r->sources.watcher_is_due)
                return fact_skipped(FACT_DISABLED);
        if (!r->expiry || r->expiry->n == 0)
                return watcher_is_silent();
        return known(report_certificate_expires_soon(r, r->info));
}

static bool own_checks_have_expired(const struct report *r) {
        for (size_t i = 0; r->findings && i < r->findings->n; i++) {
                const struct node_finding *f = &r->findings->v[i];

                if (!strcmp(f->node, r->config->node_name) && node_finding_is_unchecked(f))
                        return true;
        }
        return false;
}

/* The findings never change the verdict's state, so none of them counts as bad. */
static struct fact repeated_checks_fact(const struct report *r) {
        if (!r->sources.watcher_is_due)
                return fact_skipped(FACT_DISABLED);
        return r->sources.findings && !own_checks_have_expired(r) ? fact_good() : watcher_is_silent();
}

static struct fact rollout_fact(const struct report *r) {
        const struct summary *s = r->summary;

        if (!r->sources.watcher_is_due)
                return fact_skipped(FACT_DISABLED);
        if (!s || fact_is_stale(r->wall.tv_sec - s->written_s, SUMMARY_STALE_S))
                return watcher_is_silent();
        if (!summary_is_fresh(s, r->wall.tv_sec))
                return fact_unknown(FACT_FAILED, "triarch-watch.service cannot read from etcd. Run `triarch "
                                                 "maintenance status` for the cause");
        return known(summary_rollout(s) == SUMMARY_HALTED || s->lock_halted);
}

/* ---- the agent's own probes ---- */

static struct fact etcd_space_fact(const struct report *r) {
        if (!r->config->cluster || !r->etcd || r->config->etcd_external.endpoints.n > 0)
                return fact_skipped(FACT_DISABLED);
        if (!r->space.size)
                return fact_unknown(FACT_FAILED, "this master's etcd does not serve its metrics at "
                                                 "health.etcd.endpoint. Check `triarch logs etcd`");
        return known(etcd_space_is_low(&r->space));
}

/* triarch-dns.service creates the objects, and the verdict already says if that does not run. */
static struct fact read_probe_fact(const struct report *r) {
        if (!r->sources.reads || !r->nodes)
                return fact_skipped(FACT_DISABLED);
        if (r->sources.reads_refused)
                return fact_unknown(FACT_FAILED, "the agent cannot read the Lease kube-system/" READS_LEASE
                                                 ", so a failover can take some seconds longer. `journalctl "
                                                 "-u triarch-dns` shows why it is not restored");
        return fact_good();
}

/* ---- the other members ---- */

/* Returns the i-th of the other members that exchange their health with this one, or NULL. */
static const struct report_member *peer_at(const struct report *r, size_t i) {
        for (size_t k = 0; r->n_transports && k < r->transports->n_members; k++) {
                const struct report_member *m = &r->transports->members[k];

                if (!m->self && m->session && m->known && m->checks[HEALTH_LINK].enabled && i-- == 0)
                        return m;
        }
        return NULL;
}

static struct fact clocks_fact(const struct report *r) {
        char names[FACT_REASON_SIZE / 2] = "";
        const struct report_member *m;
        struct clock_findings wrong;

        if (!r->clock && !r->config->cluster)
                return fact_skipped(FACT_DISABLED);
        for (size_t i = 0; (m = peer_at(r, i)); i++)
                if (!m->compared)
                        text_append(names, sizeof names, "%s%s", *names ? ", " : "", m->name);
        if (*names)
                return fact_unknown(FACT_FAILED,
                                    "the round trip to %s takes over 1 s, which is too long to compare them. "
                                    "Check the network and the load of the machines",
                                    names);
        report_clock_findings(r, &wrong);
        return known(wrong.n > 0);
}

static struct fact other_masters_fact(const struct report *r) {
        struct fact all = fact_good();
        const struct report_member *m;

        if (!r->config->cluster)
                return fact_skipped(FACT_DISABLED);
        for (size_t i = 0; (m = peer_at(r, i)); i++) {
                if (is_out_of_order(m->class, m->fault)) /* the verdict does not count on it */
                        continue;
                if (m->info && m->info->missing)
                        return fact_unknown(FACT_STALE, "%s cannot check %s. Run `triarch status` there",
                                            m->name, subjects_text(m->info->missing).v);
                if (!m->info)
                        all = fact_unknown(FACT_FAILED,
                                           "only the short messages of %s arrive. Check the MTU, and run "
                                           "`triarch status` there",
                                           m->name);
                else if (all.state == FACT_GOOD)
                        all = known(has_faulty_component(m->info) ||
                                    report_certificate_expires_soon(r, m->info));
        }
        return all;
}

/* ---- the age ---- */

/* A fact that is stale already has had its time at its source. */
static struct fact settle(struct facts_history *h, struct fact f, uint64_t now_us, bool is_starting) {
        if (!fact_is_missing(&f)) {
                *h = (struct facts_history){ f.state, now_us };
                return f;
        }
        if (h->last == FACT_UNKNOWN && is_starting)
                h->at_us = now_us;
        f.age_s = (int64_t)((now_us - h->at_us) / US_PER_S);
        if (h->last == FACT_BAD || f.cause == FACT_STALE)
                return f;
        return fact_aged(h->last == FACT_GOOD ? fact_good() : fact_skipped(FACT_STARTING), f.age_s,
                         FACTS_LIMIT_S, f.reason);
}

void facts_track(struct facts_tracker *t, const struct report *r) {
        static struct fact (*const checks[SUBJECTS])(const struct report *r) = {
                [SUBJECT_COMPONENTS] = components_fact,           [SUBJECT_CERTIFICATES] = certificates_fact,
                [SUBJECT_REPEATED_CHECKS] = repeated_checks_fact, [SUBJECT_ETCD_SPACE] = etcd_space_fact,
                [SUBJECT_READ_PROBE] = read_probe_fact,           [SUBJECT_CLOCKS] = clocks_fact,
                [SUBJECT_OTHER_MASTERS] = other_masters_fact,     [SUBJECT_ROLLOUT] = rollout_fact,
        };
        const bool is_starting = is_out_of_order(r->health->published, r->health->fault);

        for (enum subject s = 0; s < SUBJECTS; s++) {
                if (!t->observed)
                        t->history[s].at_us = r->now_us;
                t->now.v[s] = subject_table[s].by_agent
                                      ? settle(&t->history[s], checks[s](r), r->now_us, is_starting)
                                      : fact_skipped(FACT_DISABLED);
        }
        t->observed = true;
}

struct facts report_facts(const struct report *r) {
        struct facts all = facts_all(fact_skipped(FACT_DISABLED));

        if (r->facts)
                return *r->facts;
        for (enum subject s = 0; s < SUBJECTS; s++)
                if (subject_table[s].by_agent && r->config->cluster)
                        all.v[s] = fact_skipped(FACT_STARTING);
        return all;
}

void report_facts_metrics(FILE *f, const struct report *r) {
        const struct facts all = report_facts(r);

        report_metric_head(f, "subject_unknown", "gauge", "1 if the agent cannot check the subject.");
        for (enum subject s = 0; s < SUBJECTS; s++)
                if (subject_table[s].by_agent)
                        fprintf(f, "triarch_subject_unknown{subject=\"%s\"} %d\n", subject_table[s].name,
                                fact_is_missing(&all.v[s]));
}
