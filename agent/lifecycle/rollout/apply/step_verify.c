/* Verification of a step or of its rollback (rules 3 and 7 of agent/lifecycle/maintenance/lock_rules.h). */
#include "agent/base/clients/agent.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/unit.h"
#include "agent/failover/health/checks.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/rollout/apply/readiness.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/host.h"
#include "agent/lifecycle/rollout/core/no_return.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/machine/runtime/cri_compare.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/log_tail.h"
#include "agent/machine/runtime/pod_reason.h"
#include "agent/state/render/manifest_copy.h"
#include <assert.h>
#include <sys/stat.h>
#include <time.h>

enum { STUCK_S = 60 };         /* a pod that the kubelet cannot set up for this long has failed */
enum { MISCONFIGURED_S = 30 }; /* so has a pod whose probe is rejected for this long */
enum {
        UNCOMPARED_S = 20
}; /* a container that the runtime cannot describe is judged by its probes after this */
enum { BASE_S = 10 }; /* a pod may still exit this long after the pods that it needs are healthy */
/* A kubelet of another minor version computes other hashes for the static pods, so it replaces them all. It
 * has begun to do so after this time. */
enum { REPLACE_S = 8 };
/* Shortly after a boot the API server may exit because etcd is not up yet, which says nothing about its
 * manifest. */
constexpr int64_t BOOT_US = 120000000;
constexpr int64_t OVERDUE_US = 90000000;

struct verifying {
        const struct config *config;
        const struct plan *plan;
        const struct lock_facts *facts;
        struct step step;
        enum plan_part lead, part; /* the step's leading part; the one that is being checked */
        bool back, booted;         /* it is being rolled back; the boot ID has changed */
        struct step_watch *watch;
        struct kept_connection *kept;
};

/* Fails the step. The reason is stored before the journal records the failure, so the first reason is
 * kept. */
static enum lock_check fail(struct verifying *x, const char *fmt, ...) PRINTF_LIKE(2, 3);
static enum lock_check fail(struct verifying *x, const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(x->step.why, sizeof x->step.why, fmt, ap);
        va_end(ap);
        (void)step_store(&x->step, NULL);
        return LOCK_CHECK_FAILED;
}

static int64_t written_us(const struct verifying *x) {
        const struct plan_work *work = &x->plan->parts[x->part];
        struct stat st;

        return work->n_files > 0 && stat(work->files[0].path, &st) == 0 ? step_microseconds(st.st_mtim)
                                                                        : INT64_MAX;
}

/* `what` completes "waiting for etcd to". Errors are normal while a component starts, so `detail` is shown
 * only when the start is overdue. */
static enum lock_check pending(const struct verifying *x, const char *what, const char *detail) {
        int64_t since_us = plan_part_is_pod(x->part) ? written_us(x) : x->step.began_us;
        bool explain = *detail && step_wall_us() - OVERDUE_US > since_us;

        error_set(&x->watch->missing, EXIT_FAILED, "waiting for %s to %s%s%s", plan_part_name(x->part), what,
                  explain ? ": " : "", explain ? detail : "");
        return LOCK_CHECK_PENDING;
}

/* Returns true unless the container may have exited because it had to wait for another pod of this step. */
static bool had_its_base(const struct verifying *x, const struct cri_exited *ended) {
        int64_t base_us = x->watch->pods[x->part].base_us;

        return x->part == x->lead ||
               (base_us != 0 &&
                (ended->created_us >= base_us || ended->finished_us >= base_us + BASE_S * INT64_C(1000000)));
}

/* Returns true if a container's exit fails the step. It never does during a rollback, because the failed
 * container may start once more before the kubelet has read the old file. Nor does it while etcd is
 * unavailable, because the other components then exit. */
static bool exit_counts(const struct verifying *x, const struct cri_exited *ended) {
        int64_t boot_us = step_wall_us() - (int64_t)facts_now_us();

        return !x->back && ended->created_us >= written_us(x) && had_its_base(x, ended) &&
               (x->part == PLAN_ETCD || x->facts->read != LOCK_RECORD_UNREAD) &&
               (!x->booted || ended->created_us > boot_us + BOOT_US);
}

static time_t written_s(const struct verifying *x) {
        return (time_t)(written_us(x) / 1000000);
}

/* Fails the step if a container of the new manifest has exited. Returns whether it did. */
static bool fail_if_exited(struct verifying *x, struct cri *cri) {
        const char *name = plan_part_name(x->part);
        char log_tail[LOG_TAIL_SIZE];
        struct cri_exited ended;

        if (cri_container_exited(cri, name, x->config->node_name, &ended, &x->watch->missing) <= 0 ||
            !exit_counts(x, &ended))
                return false;
        log_tail_of_pod("", name, written_s(x), log_tail);
        fail(x, "%s exited with status %d%s%s", name, ended.status, *log_tail ? ": " : "", log_tail);
        return true;
}

static enum lock_check verify_absent(struct verifying *x, struct cri *cri) {
        const char *name = plan_part_name(x->part);
        char reason[LOG_TAIL_SIZE];
        enum pod_reason found;

        if (fail_if_exited(x, cri))
                return LOCK_CHECK_FAILED;
        found = pod_reason_find(name, written_s(x), reason);
        if (found == POD_REASON_PERMANENT && !x->back && !x->booted && time(NULL) - STUCK_S > written_s(x))
                return fail(x, "the kubelet cannot start %s: %s", name, reason);
        /* A back-off is that of the old pod, because an exit of the new one fails the step. */
        return pending(x, "restart", found == POD_REASON_CRASH ? "" : reason);
}

/* The components delegate authorization to the API server, and it needs etcd. So a probe says nothing about
 * the manifest unless the API server is up, and a closed port only if the component answers elsewhere. */
static bool is_misconfigured(const struct verifying *x, enum kubelet_probe_outcome outcome) {
        const struct lock_facts *f = x->facts;

        for (size_t i = 0; outcome == KUBELET_PROBE_REJECTED && i < f->n_masters; i++)
                if (f->masters[i].self)
                        return f->masters[i].answers || f->masters[i].witness;
        return outcome == KUBELET_PROBE_UNREACHABLE && f->healthy;
}

/* A rollback restores what ran before, whatever its probes say. */
static enum lock_check verify_probes(struct verifying *x, struct cri *cri) {
        const char *name = plan_part_name(x->part);
        struct pod_watch *w = &x->watch->pods[x->part];
        uint64_t now_us = facts_now_us();
        struct readiness r;

        if (x->back || x->step.way == PLAN_OLD)
                return LOCK_CHECK_PASSED;
        readiness_check(x->config, cri, x->kept, name,
                        x->step.baseline >> step_baseline_shift(x->lead, x->part), &r);
        if (!is_misconfigured(x, r.probe.outcome))
                w->failing_us = 0;
        else if (w->failing_us == 0)
                w->failing_us = now_us;
        else if (now_us - w->failing_us > (MISCONFIGURED_S + r.delay_s) * UINT64_C(1000000))
                return fail(x, "%s does not become ready: %s", name, r.probe.why);
        return r.probe.outcome == KUBELET_PROBE_OK ? LOCK_CHECK_PASSED
                                                   : pending(x, "become ready", r.probe.why);
}

/* The comparison is an extra safeguard. A runtime that cannot answer it must neither fail a good change nor
 * block a rollback. */
static enum lock_check verify_uncompared(const struct verifying *x, const struct cri_container *runs) {
        const bool lasts = step_wall_us() - runs->started_us > UNCOMPARED_S * INT64_C(1000000);

        return x->back || lasts ? LOCK_CHECK_PASSED : LOCK_CHECK_PENDING;
}

/* A kubelet that has not read the new manifest yet may start the old container once more, so only a lasting
 * difference fails the step. */
static enum lock_check verify_container(struct verifying *x, struct cri *cri,
                                        const struct cri_container *runs) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const char *name = plan_part_name(x->part);
        char difference[CRI_DIFFERENCE_SIZE];

        if (x->back && runs->started_us < x->step.began_us) /* the step never replaced it */
                return LOCK_CHECK_PASSED;
        /* A rollback may restore the operator's file, with YAML that only the kubelet accepts. */
        if (static_pod_load("", name, &pod, NULL) < 0)
                return x->back || x->step.way == PLAN_OLD ? LOCK_CHECK_PASSED
                                                          : pending(x, "have a valid manifest", "");
        if (cri_compare(cri, runs->id, &pod, name, difference, &x->watch->missing) < 0)
                return verify_uncompared(x, runs);
        if (!*difference)
                return LOCK_CHECK_PASSED;
        if (x->back || !x->facts->healthy || step_wall_us() - runs->started_us < OVERDUE_US)
                return pending(x, "restart", difference);
        return fail(x,
                    "the running %s does not match its manifest: %s. Check that the kubelet "
                    "reads " KUBE_MANIFESTS_DIR,
                    name, difference);
}

static enum lock_check verify_pod(struct verifying *x, struct cri *cri) {
        struct pod_watch *w = &x->watch->pods[x->part];
        struct cri_container runs;
        enum lock_check check;
        bool same;
        int r = cri_container_find(cri, plan_part_name(x->part), x->config->node_name, &runs,
                                   &x->watch->missing);

        if (r < 0)
                return LOCK_CHECK_PENDING;
        /* The kubelet may never have seen the manifest that was rolled back. */
        if (r == 0 || (runs.started_us < written_us(x) && !(x->back && runs.started_us < x->step.began_us)))
                return verify_absent(x, cri);
        if (strcmp(w->container, runs.id) != 0) {
                if ((check = verify_container(x, cri, &runs)) != LOCK_CHECK_PASSED)
                        return check;
        }
        same = !*w->container || !strcmp(w->container, runs.id);
        if (!*w->container || !same)
                w->failing_us = 0;
        memcpy(w->container, runs.id, sizeof w->container);
        if (same)
                return verify_probes(x, cri);
        /* The kubelet's first restart has no back-off, so it can fall between two checks. */
        return fail_if_exited(x, cri) ? LOCK_CHECK_FAILED : pending(x, "become ready again", "");
}

/* Checks the step's pods in the order in which they need one another, up to the first that does not pass. */
static enum lock_check verify_pods(struct verifying *x) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        enum lock_check check = LOCK_CHECK_PASSED;
        struct manifest_copy copy;

        if (cri_new(x->config->cri_socket, &cri, &x->watch->missing) < 0)
                return LOCK_CHECK_PENDING;
        for (enum plan_part p = x->lead; plan_part_is_pod(p) && check == LOCK_CHECK_PASSED; p++) {
                if (!(x->step.parts & PACE_PART(p)))
                        continue;
                x->part = p;
                /* Even if the right pod runs now, the kubelet may choose the copy at its next scan. */
                if (!x->back && manifest_copy_find("", plan_part_name(p), &copy) && !copy.identical)
                        return fail(x, MANIFEST_COPY_FORMAT, copy.path, copy.pod);
                if (x->watch->pods[p].base_us == 0)
                        x->watch->pods[p].base_us = step_wall_us();
                check = verify_pod(x, cri);
        }
        return check;
}

/* The old flags may be too old for the kubelet that was installed in the meantime. */
static enum lock_check verify_stopped(const struct verifying *x, const char *state) {
        if (x->back && x->part == PLAN_KUBELET &&
            !rollout_bundle_has_kubelet(x->plan, step_rollback_direction(&x->step), &x->watch->missing))
                return LOCK_CHECK_PENDING;
        return pending(x, "start", state);
}

static enum lock_check verify_unit(struct verifying *x, const char *unit) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct error *e = &x->watch->missing;
        char state[32], log_tail[LOG_TAIL_SIZE] = "";
        struct step now = x->step;

        if (unit_bus_open(&b, e) < 0 || unit_state(b, unit, state, e) < 0 ||
            step_read_unit(b, unit, &now, e) < 0)
                return LOCK_CHECK_PENDING;
        if (!x->back && !x->booted && (now.failures > x->step.failures || !strcmp(state, "failed"))) {
                if (x->part == PLAN_KUBELET)
                        log_tail_of_kubelet((time_t)(x->step.began_us / 1000000), log_tail);
                return fail(x, "%s has failed (see `journalctl -u %s`)%s%s", unit, unit,
                            *log_tail ? ": " : "", log_tail);
        }
        if (strcmp(state, "active") != 0)
                return verify_stopped(x, state);
        if (now.unit_us == x->step.unit_us)
                return LOCK_CHECK_PASSED;
        /* Operators often restart the kubelet after installing its package. The verification then starts
         * over. */
        now.healthy_us = 0;
        (void)step_store(&now, NULL);
        return pending(x, "become ready again", "");
}

static enum lock_check verify_kubelet(struct verifying *x) {
        enum lock_check check = verify_unit(x, UNIT_KUBELET);

        if (check == LOCK_CHECK_PASSED && x->plan->drains && !x->booted &&
            step_wall_us() < x->step.unit_us + REPLACE_S * INT64_C(1000000))
                return pending(x, "replace the static pods", "");
        return check;
}

/* A new limit can make the clock check fail, but no setting moves a clock by a minute. */
static bool is_unrelated_fault(const json_t *report, const json_t *check) {
        char reason[HEALTH_REASON];
        struct clock_check clock;
        enum health_fault fault;

        snprintf(reason, sizeof reason, "%s: %s", json_text(check, "name"), json_text(check, "reason"));
        fault = health_fault_read(json_text(check, "fault"), reason);
        if (fault != HEALTH_FAULT_CLOCK)
                return health_fault_is_lasting(fault);
        clock_check_status(report, CLOCK_SERIOUS_S, &clock);
        return clock.trust != CLOCK_TRUSTED;
}

static bool agent_is_healthy(const json_t *report) {
        const json_t *checks = json_object_get(report, "checks"), *check;
        size_t i;

        if (strcmp(json_text(report, "class"), "degraded") != 0)
                return !strcmp(json_text(report, "class"), "healthy");
        json_array_foreach(checks, i, check) {
                if (strcmp(json_text(check, "class"), "healthy") != 0 && !is_unrelated_fault(report, check))
                        return false;
        }
        return json_array_size(checks) > 0;
}

static enum lock_check verify_agent(struct verifying *x) {
        CLEANUP(jread_decref) json_t *report = NULL;
        enum lock_check check = verify_unit(x, UNIT_AGENT);

        if (check != LOCK_CHECK_PASSED)
                return check;
        if (agent_status(x->config->socket_path, &report, &x->watch->missing) < 0)
                return LOCK_CHECK_PENDING;
        if (x->back || x->step.way == PLAN_OLD || agent_is_healthy(report))
                return LOCK_CHECK_PASSED;
        return pending(x, "report this master as healthy", json_text(report, "reason"));
}

static enum lock_check verify_part(struct verifying *x, enum plan_direction way) {
        if (*x->step.why && !x->back)
                return LOCK_CHECK_FAILED;
        switch (x->part) {
        case PLAN_HOST:
                return host_verified(x->plan, way, &x->watch->missing) ? LOCK_CHECK_PASSED
                                                                       : LOCK_CHECK_PENDING;
        case PLAN_CREDENTIALS:
                return credentials_verified(x->plan, way, &x->watch->missing) ? LOCK_CHECK_PASSED
                                                                              : LOCK_CHECK_PENDING;
        case PLAN_KUBELET:
                return verify_kubelet(x);
        case PLAN_AGENT:
                return verify_agent(x);
        default:
                return verify_pods(x);
        }
}

/* Returns the step's parts that are in state `way`. */
static unsigned parts_at(const struct verifying *x, enum plan_direction way) {
        unsigned parts = 0;

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (x->step.parts & PACE_PART(p) && plan_is_at(x->plan, p, way))
                        parts |= PACE_PART(p);
        return parts;
}

static bool has_drift(const struct verifying *x) {
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (x->step.parts & PACE_PART(p) && plan_drift(x->plan, p))
                        return true;
        return false;
}

/* Completes a step that was interrupted between two manifests. The lock had allowed it, and may be
 * unavailable by now. After a long interruption the others may no longer be able to spare this etcd member,
 * so a step that has not reached it is reverted instead, and then begins again. */
static void complete_pods(const struct verifying *x) {
        unsigned written = parts_at(x, x->step.way);
        enum plan_direction way =
                written & PACE_PART(x->lead) ? x->step.way : plan_other_direction(x->step.way);
        struct error unused;

        if (written && plan_part_is_pod(x->lead))
                (void)FEATURE_TRY(put, x->plan, way, &unused);
        for (enum plan_part p = x->lead; plan_part_is_pod(p) && written; p++)
                if (x->step.parts & PACE_PART(p) && !plan_drift(x->plan, p))
                        (void)plan_put_files(x->plan, p, way, &unused);
}

/* Restores the step's other pods while etcd must wait for its rollback, if no API server is left. They are
 * down or useless then, so stopping them costs nothing. */
static void restore_api_server(const struct verifying *x) {
        const struct lock_facts *f = x->facts;
        struct error unused;

        if (x->lead != PLAN_ETCD || !(x->step.parts & PACE_PART(PLAN_APISERVER)) || f->n_masters < 2 ||
            has_drift(x))
                return;
        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].answers && !f->masters[i].witness)
                        return;
        (void)FEATURE_TRY(put, x->plan, step_rollback_direction(&x->step), &unused);
        for (enum plan_part p = PLAN_APISERVER; plan_part_is_pod(p); p++)
                if (x->step.parts & ~parts_at(x, step_rollback_direction(&x->step)) & PACE_PART(p))
                        (void)plan_put_files(x->plan, p, step_rollback_direction(&x->step), &unused);
}

/* Returns true if the step or its rollback was performed. For parts other than pods, the plan is marked
 * before the state file. After a power loss, the etcd that grants the lock may not be running, so a part
 * that was begun counts as done, and is then verified or rolled back. */
static bool is_done(const struct verifying *x, enum plan_direction way) {
        if (plan_part_is_pod(x->part))
                return parts_at(x, way) == x->step.parts;
        if (x->back)
                return x->step.rolled_back;
        return x->step.done || plan_is_at(x->plan, x->part, way) ||
               (x->booted && !plan_is_at(x->plan, x->part, plan_other_direction(way)));
}

static void record_no_return(struct verifying *x, const struct etcd_client *etcd) {
        struct error unused;

        if (x->part != PLAN_ETCD || x->step.all_upgraded || x->step.way != PLAN_NEW || x->step.rolled_back ||
            !plan_is_at(x->plan, PLAN_ETCD, PLAN_NEW))
                return;
        if (no_return_check(x->plan, etcd, &unused) != NO_RETURN_PASSED)
                return;
        x->step.all_upgraded = true;
        (void)step_store(&x->step, NULL);
}

/* Notes when the step became healthy, because its observation counts from then. A new kubelet has worked
 * since it stopped the old pods, however long the new ones take to start. */
static void record_healthy(struct verifying *x, bool passed) {
        bool noted = x->lead == PLAN_KUBELET && x->plan->drains && x->step.healthy_us != 0;

        if (passed && !x->watch->passed && x->step.observed && !noted) {
                x->step.healthy_us = step_wall_us();
                (void)step_store(&x->step, NULL);
        }
        x->watch->passed = passed;
}

void step_verify(const struct config *c, const struct etcd_client *etcd, struct plan *plan,
                 const struct lock_journal *j, struct step_watch *w, const struct lock_facts *f,
                 struct lock_step_state *state) {
        struct verifying x = { .config = c, .plan = plan, .facts = f, .watch = w, .kept = etcd->kept };
        enum plan_direction way;
        bool done;

        assert(j->due.step == LOCK_STEP_ROLLOUT && lock_in_step(j));
        x.lead = x.part = step_part(j);
        x.back = j->phase == LOCK_ROLLING_BACK || j->phase == LOCK_HALTED;
        x.booted = strcmp(j->boot, f->boot) != 0;
        state->may_break_etcd = j->phase >= LOCK_VERIFYING;
        step_load(&x.step);
        *w->missing.message = '\0';
        /* The step has not begun, or else the whole master's health counts. */
        if (x.step.lock_id != j->id || !plan_part(plan, x.part)) {
                state->effect = j->phase > LOCK_BEGUN ? LOCK_DONE : LOCK_NOT_DONE;
                *w = (struct step_watch){ 0 };
                return;
        }
        x.step.parts |= PACE_PART(x.lead);
        if (j->phase == LOCK_BEGUN)
                complete_pods(&x);
        if (x.back)
                restore_api_server(&x);
        record_no_return(&x, etcd);
        way = x.back ? step_rollback_direction(&x.step) : x.step.way;
        done = is_done(&x, way);
        state->effect = done ? LOCK_DONE : LOCK_NOT_DONE;
        state->drift = has_drift(&x);
        if (state->drift && f->ended && !plan_part_is_pod(x.part) && plan_is_at(plan, x.part, PLAN_NEW))
                (void)plan_mark(plan, x.part, PLAN_AT_BETWEEN, NULL);
        state->settle = x.back ? pace_rollback(x.step.parts) : x.step.settle;
        state->settle_us = (uint64_t)x.step.settle_us;
        state->check = LOCK_CHECK_PENDING;
        if (done && j->phase > LOCK_BEGUN && j->phase < LOCK_ENDING)
                state->check = verify_part(&x, way);
        if (state->check == LOCK_CHECK_PASSED) {
                *w->missing.message = '\0';
                if (!f->healthy)
                        state->check = LOCK_CHECK_PENDING;
        }
        record_healthy(&x, state->check == LOCK_CHECK_PASSED);
}
