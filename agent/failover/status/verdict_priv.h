/* The rules of the verdict, and their helpers. verdict.c has the order of the rules. */
#ifndef AGENT_HEALTH_VERDICT_PRIV_H
#define AGENT_HEALTH_VERDICT_PRIV_H

#include "agent/base/util/macros.h"
#include "agent/failover/status/verdict.h"
#include <string.h>

#define FOLLOW "Use `triarch maintenance status` to follow the progress."

/* Returns true if the rule applies, and has then written the verdict. */
typedef bool verdict_rule(const struct status_cluster *c, struct status_verdict *v);
typedef bool master_filter(const struct status_master *m);

struct names {
        char v[STATUS_LINE_SIZE / 2];
};

/* verdict_outage.c */
verdict_rule verdict_quorum_lost;
verdict_rule verdict_no_api_server;
verdict_rule verdict_endpoint_fails;
verdict_rule verdict_no_vip_owner;
verdict_rule verdict_vip_conflict;
verdict_rule verdict_service_conflict;
verdict_rule verdict_unusable_vip;
verdict_rule verdict_nospace;

/* verdict_masters.c */
verdict_rule verdict_takeover_fails;
verdict_rule verdict_component_fails;
verdict_rule verdict_master_condition;

/* verdict_advice.c */
/* Returns false, and appends nothing, unless different VIP keys explain the unreachable masters. */
bool verdict_advise_on_key(const struct status_cluster *c, char line[STATUS_LINE_SIZE]);
void verdict_advise_on_pod(const struct status_cluster *c, const struct status_master *m, const char *pod,
                           char line[STATUS_LINE_SIZE]);

/* verdict_clock.c */
verdict_rule verdict_clock_differs;
verdict_rule verdict_worker_clock;
/* Replaces the texts of a verdict, if status_clock_is_cause(). */
void verdict_blame_clock(const struct status_cluster *c, struct status_verdict *v);
void verdict_advise_on_clock(const struct status_cluster *c, const struct status_master *m,
                             char line[STATUS_LINE_SIZE]);

/* verdict_tolerance.c */
verdict_rule verdict_peers_unknown;
verdict_rule verdict_facts_missing;
verdict_rule verdict_healthy;
bool verdict_tolerance_is_unknown(const struct status_cluster *c);
/* Begins the line with the state and the failure tolerance. */
void verdict_summarize(const struct status_cluster *c, const char *state, char line[STATUS_LINE_SIZE]);

/* verdict_select.c */
void verdict_append(char line[STATUS_LINE_SIZE], const char *format, ...) PRINTF_LIKE(2, 3);
size_t verdict_count(const struct status_cluster *c, master_filter *filter);
struct names verdict_names(const struct status_cluster *c, master_filter *filter, const char *separator);
/* Tells whether the filter selects only masters that are restarting on purpose. A master that reboots cannot
 * report its maintenance, but still holds the lock. */
bool verdict_is_planned(const struct status_cluster *c, master_filter *filter);

static inline const char *noun(const struct status_cluster *c) {
        return c->kubernetes ? "master" : "node";
}

static inline bool fails_check(const struct status_master *m, enum health_check check) {
        return health_fault_check(m->fault) == check;
}

static inline bool is_unreachable(const struct status_master *m) {
        return m->health == STATUS_UNREACHABLE;
}

static inline bool is_failed(const struct status_master *m) {
        return m->health == STATUS_FAILED;
}

static inline bool is_learner(const struct status_master *m) {
        return m->etcd == STATUS_ETCD_LEARNER;
}

static inline bool in_standby(const struct status_master *m) {
        return m->standby && !m->witness;
}

static inline bool in_maintenance(const struct status_master *m) {
        return m->maintenance;
}

static inline bool runs_api_server(const struct status_master *m) {
        return !m->witness && !is_learner(m);
}

static inline bool has_etcd_down(const struct status_master *m) {
        return m->etcd_down;
}

#endif
