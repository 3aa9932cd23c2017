/* The choice of this master's next part, and the conditions for its step. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/rollout/apply/stage_priv.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include "agent/lifecycle/rollout/apply/stopped.h"
#include "agent/lifecycle/rollout/core/no_return.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include <assert.h>

enum { CLOCK_WAIT_MINUTES = 5 };

static enum plan_direction direction_of(const struct stage *x) {
        return x->record->back ? PLAN_OLD : PLAN_NEW;
}

bool stage_has_part(const struct record *rec, const char *node, enum plan_part p) {
        bool late = p == PLAN_KUBELET && rec->kind >= RECORD_UPGRADE && names_have(rec->late, node);

        return late == (rec->stage == RECORD_KUBELETS);
}

static bool is_pending(const struct stage *x, enum plan_part p) {
        const struct record *rec = x->record;

        if (!stage_has_part(rec, x->config->node_name, p) || plan_is_at(*x->plan, p, direction_of(x)))
                return false;
        /* A rollback is never blocked: files that have drifted since the rollout are left as they are. */
        return !rec->back || (!plan_drift(*x->plan, p) && !(p == PLAN_ETCD && rec->passed));
}

static struct pace_work work_of(const struct stage *x) {
        const struct plan *plan = *x->plan;
        unsigned parts = 0, all = 0;
        struct pace_work w;

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (plan_part(plan, p) && (p != PLAN_AGENT || plan->parts[p].restarts)) {
                        all |= PACE_PART(p);
                        parts |= is_pending(x, p) ? PACE_PART(p) : 0;
                }
        w = pace_work_of(x->record, parts, all);
        w.etcd_minor = plan->etcd_minor;
        w.drains = plan->drains;
        return w;
}

/* Returns PLAN_PARTS if no part is left. */
static enum plan_part next_part(const struct stage *x) {
        for (unsigned i = 0; i < PLAN_PARTS; i++) {
                enum plan_part p = (enum plan_part)(progress_descends(x->record) ? PLAN_PARTS - 1 - i : i);

                if (is_pending(x, p))
                        return p;
        }
        return PLAN_PARTS;
}

static bool is_point_of_no_return(const struct stage *x) {
        const struct record *rec = x->record;

        return !rec->back && !rec->passed && (*x->plan)->etcd_minor && is_pending(x, PLAN_ETCD) &&
               progress_is_last(rec, x->listed, x->config->node_name);
}

/* A drain needs the lock, so it comes with the first step that has one. */
static bool needs_drain(const struct stage *x) {
        return (*x->plan)->drains && is_pending(x, PLAN_KUBELET) &&
               step_types[x->pace.lead].stops != LOCK_STOPS_NOTHING;
}

/* For the applications, a drained machine is as good as down, even if the step itself stops less. */
static bool can_spare_machine(struct stage *x) {
        const struct lock_due machine = { .step = LOCK_STEP_MAINTENANCE, .by_command = true };
        struct lock_action wait = { .what = LOCK_WAIT };
        char text[sizeof x->why.message];
        const char *whom;

        wait.why = lock_budget(x->facts, &machine, &whom);
        if (wait.why == LOCK_WHY_NOTHING)
                return true;
        snprintf(wait.whom, sizeof wait.whom, "%s", whom);
        lock_why_text(&wait, text, sizeof text);
        error_set(&x->why, EXIT_FAILED, "%s", text);
        return false;
}

/* The rollback of a failure waits for no application. */
static bool is_repair(const struct stage *x) {
        return x->record->back && x->record->alone;
}

/* Pods may become unready when the kubelet or the runtime restarts. */
static bool disturbs_pods(const struct stage *x) {
        return x->pace.parts & (PACE_PART(PLAN_KUBELET) | PACE_PART(PLAN_HOST)) && !is_repair(x);
}

/* During a downgrade, the API server must not become older than the kubelet that would start here next. */
static bool has_package(struct stage *x, unsigned parts) {
        bool needs = parts & PACE_PART(PLAN_KUBELET) ||
                     (parts & PACE_PART(PLAN_APISERVER) && progress_descends(x->record));

        return !needs || rollout_bundle_has_kubelet(*x->plan, direction_of(x), &x->why);
}

/* Tells the other masters what this master's steps have shown, and what it is still observing. */
static void record_steps(struct stage *x) {
        struct record *rec = x->record;
        struct pace_work w = work_of(x);
        struct step s;

        step_load(&s);
        if (!rec->back && s.id == rec->id && s.round == rec->round &&
            names_have(rec->touched, x->config->node_name))
                pace_record(rec, x->config->node_name, &w, s.observed);
}

static void note_skipped_parts(const struct stage *x) {
        const char *node = x->config->node_name;
        char text[PATH_MAX + 512];

        for (enum plan_part p = 0; p < PLAN_PARTS; p++) {
                const char *file = plan_drift(*x->plan, p);

                if (!file || !stage_has_part(x->record, node, p) || plan_is_at(*x->plan, p, PLAN_OLD))
                        continue;
                snprintf(text, sizeof text,
                         "the rollback skipped %s on %s, because %s was changed externally. See `triarch "
                         "config diff`",
                         plan_part_name(p), node, file);
                progress_note(x->record, text);
        }
}

static enum stage_result finish(struct stage *x) {
        const struct feature_context c = stage_context(x);

        /* A process that was killed may have written a feature's files, although no part needs a rollback. */
        if (FEATURE_TRY(put, *x->plan, direction_of(x), &x->why) < 0 || FEATURE_TRY(finish, &c, &x->why) < 0)
                return STAGE_WAIT;
        if (x->record->back)
                note_skipped_parts(x);
        if (vacate_end(x->vacate, (*x->plan)->drains, &x->why) < 0)
                return STAGE_WAIT;
        if (x->record->back && x->record->passed)
                progress_note(x->record, "etcd keeps its new version. Run `triarch config accept` to record "
                                         "that version in the configuration");
        record_steps(x);
        return stage_done(x);
}

/* Returns the step for the next part. A new configuration file for the agent may need no restart. */
static struct pace_step pace_of(const struct stage *x, enum plan_part p) {
        struct pace_work w = work_of(x);

        return w.parts & PACE_PART(p) ? pace_next(&w)
                                      : (struct pace_step){ .lead = p, .parts = PACE_PART(p) };
}

static const char *drift_in(const struct plan *plan, unsigned parts) {
        const char *file = NULL;

        for (enum plan_part p = 0; p < PLAN_PARTS && !file; p++)
                if (parts & PACE_PART(p))
                        file = plan_drift(plan, p);
        return file;
}

static bool has_stopped_unit(struct stage *x, enum plan_part p) {
        const char *unit = stopped_before_step(x->config, *x->plan, p, direction_of(x));

        if (unit)
                error_set(&x->why, EXIT_FAILED, "%s is stopped. The rollout continues when you start it",
                          unit);
        return unit != NULL;
}

/* The verification of a step compares the times of files and containers, which a correction of the clock
 * would confuse. A constant error does not, so the wait has a limit, and a rollback does not wait. */
static bool waits_for_clock(struct stage *x) {
        int64_t *until_us = &x->memory->clock_until_us;
        struct error wrong;

        if (x->record->back || clock_allows_step(x->config, CLOCK_DISPUTED, &wrong) == 0) {
                *until_us = 0;
                return false;
        }
        if (*until_us == 0)
                *until_us = monotonic_us() + CLOCK_WAIT_MINUTES * INT64_C(60000000);
        if (monotonic_us() >= *until_us)
                return false;
        error_set(&x->why, EXIT_FAILED, "%.800s. The rollout waits for at most %d minutes", wrong.message,
                  CLOCK_WAIT_MINUTES);
        return true;
}

/* Returns STAGE_NOTHING if the step can run without further preparation. */
static enum stage_result take_out(struct stage *x) {
        struct vacate *v = x->vacate;

        v->drain = needs_drain(x);
        v->no_eviction = x->record->options.no_eviction;
        v->timeout_us = is_repair(x) ? SEQUENCE_NO_WAIT_US : x->record->options.application_timeout_us;
        if (v->drain && !can_spare_machine(x))
                return STAGE_WAIT;
        x->needs_package = !has_package(x, x->pace.parts);
        if (x->needs_package)
                return STAGE_WAIT;
        if (v->attempt.done || !(v->drain || disturbs_pods(x)))
                return STAGE_NOTHING;
        if (!vacate_may_begin(v, &x->why))
                return STAGE_WAIT;
        x->vacates = true;
        return stage_step(x, &step_types[x->pace.lead], pace_name(&x->pace));
}

/* The first snapshot may be days old by now. */
static bool take_last_snapshot(struct stage *x) {
        x->memory->snapshot_failed = !stage_snapshot(x, "before the point of no return");
        return !x->memory->snapshot_failed;
}

/* Returns STAGE_NOTHING if the part needed no step, and is applied now. */
static enum stage_result move_part(struct stage *x, enum plan_part p) {
        const bool needs_step = p != PLAN_AGENT || (*x->plan)->parts[p].restarts;
        struct record *rec = x->record;
        enum stage_result result;
        const char *drifted;

        x->pace = pace_of(x, p);
        if (is_point_of_no_return(x) && rec->options.hold && json_array_size(rec->route) == 1)
                return stage_wait(x, NULL,
                                  STAGE_HOLDS
                                  "this master has the last etcd member to upgrade, and no rollback is "
                                  "possible after that. Run the same command without --hold to "
                                  "continue, or `triarch rollout undo` to roll back");
        drifted = rec->options.overwrite ? NULL : drift_in(*x->plan, x->pace.parts);
        if (drifted)
                return stage_wait(x, drifted,
                                  "the file was changed externally after the rollout began. Restore "
                                  "it, run `triarch rollout retry --overwrite`, or roll back with "
                                  "`triarch rollout undo`");
        if (needs_step && (has_stopped_unit(x, p) || waits_for_clock(x)))
                return STAGE_WAIT;
        /* Before any change, because a rollback includes only the masters that the record names. */
        if (!rec->back && progress_touch(rec, x->config->node_name))
                return STAGE_RECORD;
        /* Otherwise each attempt would acquire the lock again, and keep the master drained. */
        if (x->memory->snapshot_failed && is_point_of_no_return(x) && !take_last_snapshot(x))
                return STAGE_WAIT;
        /* Before the point of no return, so that a blocked drain can still be rolled back. */
        result = needs_step ? take_out(x) : STAGE_NOTHING;
        if (result != STAGE_NOTHING)
                return result;
        if (p == PLAN_ETCD && is_point_of_no_return(x)) {
                if (!take_last_snapshot(x))
                        return STAGE_WAIT;
                rec->passed = true;
                return STAGE_RECORD;
        }
        if (needs_step)
                return stage_step(x, &step_types[x->pace.lead], pace_name(&x->pace));
        return step_put(*x->plan, p, direction_of(x), &x->why) < 0 ? STAGE_WAIT : STAGE_NOTHING;
}

enum stage_result stage_move(struct stage *x) {
        struct record *rec = x->record;

        assert(rec->stage == RECORD_MASTERS || rec->stage == RECORD_KUBELETS);
        /* First, because a rollback must leave etcd alone after that point. */
        if (!rec->passed) {
                enum no_return point = no_return_check(*x->plan, x->etcd, &x->why);

                if (point == NO_RETURN_UNKNOWN)
                        return STAGE_WAIT;
                rec->passed = point == NO_RETURN_PASSED;
                if (rec->passed)
                        return STAGE_RECORD;
        }
        for (enum plan_part p = next_part(x); p != PLAN_PARTS; p = next_part(x)) {
                enum stage_result result = move_part(x, p);

                if (result != STAGE_NOTHING)
                        return result;
        }
        return finish(x);
}
