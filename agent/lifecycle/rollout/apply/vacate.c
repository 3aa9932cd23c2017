#include "agent/lifecycle/rollout/apply/vacate.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/text.h"
#include "agent/failover/dns/move.h"
#include "agent/failover/status/verdict.h"
#include "agent/lifecycle/maintenance/state.h"

#define MARK_FILE "cordoned.json"
constexpr int64_t SECOND_US = 1000000;

enum { CALL_MS = 3000 };

/* ---- the file ---- */

struct mark {
        bool exists, rollout, cordoned;
        char boot[LOCK_BOOT]; /* when the master left; "" if an older release wrote the file */
        int64_t left_s;
};

static struct mark mark_load(void) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", MARK_FILE);
        struct mark m = { .exists = o != NULL,
                          .rollout = json_flag(o, "rollout"),
                          .cordoned = o && !json_flag(o, "schedulable"),
                          .left_s = json_int(o, "leftS") };

        snprintf(m.boot, sizeof m.boot, "%s", json_text(o, "boot"));
        return m;
}

/* The file comes before what it records, so that no interruption leaves the master out for ever. */
static int mark_store(const struct vacate *v, bool cordons, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        struct mark m = mark_load();
        int r;

        if (m.exists && (m.cordoned || !cordons) && (m.rollout || !v->rollout))
                return 0;
        boot_id(m.boot);
        o = json_pack("{s:b, s:b, s:s, s:I}", "rollout", m.rollout || v->rollout, "schedulable",
                      !m.cordoned && !cordons, "boot", m.boot, "leftS", (json_int_t)time(NULL));
        r = state_file_store("", MARK_FILE, o);
        /* A full disk must not block a rollback, which uncordons anyway. The record in etcd expires. */
        if (r == 0 || v->rollout || !cordons)
                return 0;
        return error_errno(e, r, UPKEEP_DIR "/" MARK_FILE, "failed to write");
}

enum vacate_state vacate_state(void) {
        const struct mark m = mark_load();

        if (!m.exists)
                return VACATE_IN_SERVICE;
        return m.rollout ? VACATE_ROLLOUT : VACATE_MAINTENANCE;
}

/* ---- leaving ---- */

/* Maintenance uses the control plane endpoint, because a broken local API server is one reason for it. A
 * rollout may be changing that endpoint. */
static int open_api(const struct config *c, bool local, struct kube **ret, struct error *e) {
        int r = local ? kube_open_local(c, ret, e) : kube_open(KUBE_ADMIN_CONF, NULL, ret, e);

        if (r == 0)
                kube_limits(*ret, CALL_MS, 0);
        return r;
}

int vacate_survey(const struct vacate *v, struct impact *ret, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const int r = open_api(v->config, v->rollout, &k, e);

        if (r < 0)
                return r;
        if (v->drain)
                ret->outage = v->no_eviction ? IMPACT_DELETE : IMPACT_DRAIN;
        impact_add_node(ret, v->config->node_name);
        return impact_read(k, ret, IMPACT_ONE_NODE_S, e);
}

void vacate_observe(struct vacate *v, const struct etcd_client *etcd, const struct lock_journal *j,
                    bool healthy) {
        v->etcd = *etcd;
        v->etcd.timeout_ms = CALL_MS;
        v->healthy = healthy;
        if (v->attempt.lock_id != j->id || j->phase != LOCK_BEGUN)
                v->attempt = (struct vacate_attempt){ .lock_id = j->id };
}

static bool run_sequence(struct vacate *v, bool (*step)(const struct sequence *, struct error *),
                         struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct sequence_node node = { .name = v->config->node_name, .drains = v->drain };
        struct sequence s = { .etcd = &v->etcd,
                              .nodes = &node,
                              .n_nodes = 1,
                              .timeout_us = v->timeout_us,
                              .repairs = !v->healthy,
                              .memory = &v->memory };

        /* No wait would repair admin.conf. */
        if (open_api(v->config, v->rollout, &k, e) < 0)
                return true;
        s.kube = k;
        return step(&s, e);
}

bool vacate_may_begin(struct vacate *v, struct error *e) {
        return v->attempt.recorded || run_sequence(v, sequence_may_leave, e);
}

static struct drain drain_of(const struct vacate *v) {
        return (struct drain){ .node = v->config->node_name,
                               .reason = v->rollout ? "upgrade" : "maintenance",
                               .no_eviction = v->no_eviction,
                               .moves_dns = !v->config->dns_disabled,
                               .timeout_us = v->timeout_us };
}

static void warn(struct vacate *v, const char *prefix, const char *text) {
        char *warning = v->memory.warning;

        if (*text)
                text_append(warning, sizeof v->memory.warning, "%s%s%s", *warning ? "; " : "", prefix, text);
}

static bool is_drained(struct vacate *v, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct drain_report report = { 0 };
        struct drain d = drain_of(v);
        struct error why;

        d.report = &report;
        if (!v->attempt.deadline_us)
                v->attempt.deadline_us =
                        monotonic_us() + (drain_limit_s(v->timeout_us) + DRAIN_UNMOUNT_S) * SECOND_US;
        if (open_api(v->config, v->rollout, &k, &why) == 0 && drain_node(k, &d, &why) > 0) {
                warn(v, "", report.warning);
                return true;
        }
        /* The Node knows when the drain began, unless even the cordon fails. */
        if (report.deadline)
                v->attempt.deadline_us = monotonic_us() + (report.deadline - time(NULL)) * SECOND_US;
        v->attempt.overdue = monotonic_us() > v->attempt.deadline_us;
        error_file(e, 0, NULL, STATUS_DRAINING "%s%s%s", why.file, *why.file ? ": " : "", why.message);
        return false;
}

static int move_dns(const struct vacate *v, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct drain d = drain_of(v);
        int r;

        if ((r = open_api(v->config, false, &k, e)) < 0)
                return r;
        if ((r = dns_evacuate_step(k, d.node, e)) != DNS_CORDON)
                return r;
        if ((r = mark_store(v, true, e)) < 0)
                return r;
        if ((r = drain_cordon(k, &d, e)) < 0)
                return r;
        return DNS_CORDON;
}

static bool is_dns_moved(struct vacate *v, struct error *e) {
        int r = move_dns(v, e);
        /* A failure of the first request means that the API is down, and then no pod can move. */
        bool hopeless = r == DNS_STAYS || (r < 0 && !v->attempt.begun_us);

        if (r == DNS_DONE)
                return true;
        if (!v->attempt.begun_us)
                v->attempt.begun_us = monotonic_us();
        if (!hopeless && monotonic_us() - v->attempt.begun_us < DNS_EVACUATE_S * SECOND_US)
                return false;
        warn(v, r == DNS_STAYS ? "" : "continuing without moving CoreDNS: ", e->message);
        return true;
}

bool vacate_step(struct vacate *v, struct error *e) {
        struct vacate_attempt *a = &v->attempt;

        if (a->done)
                return true;
        if (mark_store(v, v->drain, e) < 0)
                return false;
        if (!a->recorded && !run_sequence(v, sequence_leave, e))
                return false;
        a->recorded = true;
        if (v->drain)
                a->done = is_drained(v, e);
        else
                a->done = v->rollout || v->config->dns_disabled || is_dns_moved(v, e);
        return a->done;
}

/* ---- returning ---- */

static bool is_in_maintenance(const struct lock_journal *j, bool healthy) {
        if (j->due.step != LOCK_STEP_COMMAND && j->due.step != LOCK_STEP_MAINTENANCE)
                return false;
        return j->phase == LOCK_BEGUN || (j->phase == LOCK_VERIFYING && !healthy);
}

bool vacate_stays_out(struct vacate_hold *hold, enum vacate_state state, const struct lock_journal *j,
                      const struct lock_facts *f, bool continues) {
        if (state != VACATE_ROLLOUT) {
                *hold = (struct vacate_hold){ 0 };
                return is_in_maintenance(j, f->healthy);
        }
        if (lock_in_step(j) || hold->stepped_us == 0)
                hold->stepped_us = hold->needed_us = f->now_us;
        if (continues && f->now_us < hold->stepped_us + DRAIN_LIMIT_S * SECOND_US)
                hold->needed_us = f->now_us;
        return f->now_us < hold->needed_us + VACATE_STALL_S * SECOND_US;
}

static int uncordon(const struct config *c, bool local, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = open_api(c, local, &k, e);

        return r < 0 ? r : drain_end(k, c->node_name, e);
}

int vacate_end(struct vacate *v, bool drained, struct error *e) {
        const struct mark m = mark_load();
        char boot[LOCK_BOOT];
        int r;

        v->attempt = (struct vacate_attempt){ 0 };
        if (m.cordoned || drained) {
                if ((r = uncordon(v->config, m.rollout || drained, e)) < 0)
                        return r;
        }
        boot_id(boot);
        if ((r = sequence_return(&v->etcd, v->config->node_name, strcmp(boot, m.boot) ? m.left_s : 0, e)) < 0)
                return r;
        state_file_remove("", MARK_FILE);
        return 0;
}
