#include "agent/lifecycle/rollout/apply/driver.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/lifecycle/rollout/apply/stopped.h"
#include "agent/lifecycle/rollout/apply/vacate.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/log_tail.h"

enum { MOVES = 16 }; /* maximum record updates in one probe */

/* ---- the watch for a late failure ----
 *
 * After a brief verification (pace.h) the next master begins, and this one observes the components of its
 * last step until half of the settle time has passed. The record lists such masters, and the generation does
 * not become current before the list is empty. */

enum observe_result {
        OBSERVE_RUNNING,
        OBSERVE_OVER,
        OBSERVE_FAILED,
};
struct observation {
        enum observe_result result;
        uint64_t left_us;     /* OBSERVE_RUNNING */
        char why[RECORD_WHY]; /* OBSERVE_FAILED */
};

static bool has_pod_failed(const struct config *c, struct cri *cri, const struct step *s, enum plan_part p,
                           char why[RECORD_WHY]) {
        const char *name = plan_part_name(p);
        char log_tail[LOG_TAIL_SIZE];
        struct cri_exited ended;
        struct error unused;

        if (cri_container_exited(cri, name, c->node_name, &ended, &unused) <= 0 ||
            ended.created_us < s->began_us || ended.finished_us < s->healthy_us)
                return false;
        log_tail_of_pod("", name, (time_t)(s->began_us / 1000000), log_tail);
        snprintf(why, RECORD_WHY, "%s exited with status %d%s%.900s", name, ended.status,
                 *log_tail ? ": " : "", log_tail);
        return true;
}

static bool have_pods_failed(const struct config *c, const struct step *s, char why[RECORD_WHY]) {
        CLEANUP(cri_freep) struct cri *cri = NULL;

        if (cri_new(c->cri_socket, &cri, NULL) < 0)
                return false;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (s->parts & PACE_PART(p) && has_pod_failed(c, cri, s, p, why))
                        return true;
        return false;
}

static bool has_kubelet_failed(const struct step *s, char why[RECORD_WHY]) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char log_tail[LOG_TAIL_SIZE];
        struct step now = *s;

        if (unit_bus_open(&b, NULL) < 0 || step_read_unit(b, UNIT_KUBELET, &now, NULL) < 0 ||
            now.failures <= s->failures)
                return false;
        log_tail_of_kubelet((time_t)(s->began_us / 1000000), log_tail);
        snprintf(why, RECORD_WHY, "%s has failed (see `journalctl -u %s`)%s%.900s", UNIT_KUBELET,
                 UNIT_KUBELET, *log_tail ? ": " : "", log_tail);
        return true;
}

/* Checks the components of the last step. The observation is over early if anything else may have restarted
 * them: a reboot, or another step under the maintenance lock. */
static void observe_check(const struct config *c, const struct lock_journal *j, const char *boot,
                          struct observation *ret) {
        int64_t now_us = step_wall_us(), end_us;
        struct step s;

        *ret = (struct observation){ .result = OBSERVE_OVER };
        step_load(&s);
        if (!s.observed || s.lock_id != j->id || j->outcome != LOCK_VERIFIED || strcmp(j->boot, boot) != 0)
                return;
        end_us = s.healthy_us + (int64_t)lock_settle_us(LOCK_SETTLE_HALF, (uint64_t)s.settle_us);
        if (s.parts & PACE_PODS ? have_pods_failed(c, &s, ret->why) : has_kubelet_failed(&s, ret->why))
                ret->result = OBSERVE_FAILED;
        else if (now_us >= s.healthy_us && now_us < end_us) /* the clock may have been set back */
                *ret = (struct observation){ OBSERVE_RUNNING, (uint64_t)(end_us - now_us), "" };
}

/* ---- the callbacks ---- */

struct driver {
        struct step_ops base; /* must be first */
        const struct config *config;
        struct plan *plan;
        struct step next; /* the step that the last probe found due */
        struct step_watch watch;
        struct stage_memory memory;
        uint64_t observed_until_us; /* the end of this master's watch for a late failure; 0: there is none */
        struct vacate vacate;
        struct vacate_hold hold;
        bool vacates;   /* `next` has to wait for vacate_step() */
        bool continues; /* as in vacate_stays_out() */
        bool has_peers;
        char blocker[RECORD_WHY]; /* what vacate_step() waits for */
        bool cordon_logged;
};

static void driver_free(struct step_ops *base) {
        struct driver *dr = (struct driver *)base;

        plan_free(dr->plan);
        free(dr);
}

/* Keeps the master out, or brings it back. Returns true if that needs another probe soon. */
static bool tend_absence(struct driver *dr, const struct lock_journal *j, const struct lock_facts *f) {
        const enum vacate_state state = vacate_state();
        const bool stays_out = vacate_stays_out(&dr->hold, state, j, f, dr->continues);
        struct error e;
        bool failed;

        if (state == VACATE_IN_SERVICE)
                return false;
        if (stays_out) {
                if (f->read == LOCK_RECORD_READ && !f->full)
                        (void)sequence_renew(&dr->vacate.etcd, dr->config->node_name, &e);
                return state == VACATE_ROLLOUT;
        }
        failed = vacate_end(&dr->vacate, false, &e) < 0;
        /* No command waits for this write, so only the log can name a webhook that keeps the node cordoned.
         */
        if (failed && !dr->cordon_logged)
                progress_print("failed to uncordon this node: %s; trying again", e.message);
        dr->cordon_logged = failed;
        return failed;
}

static bool is_ours(const struct lock_journal *j) {
        return j->due.step == LOCK_STEP_ROLLOUT && lock_in_step(j);
}

static bool is_our_defragmentation(const struct lock_journal *j) {
        return j->due.step == LOCK_STEP_DEFRAGMENT && stage_owns_change(j->due.change) && lock_in_step(j);
}

/* Returns true if no step has changed anything yet, so that the plan may still be replaced. */
static bool is_open(const struct lock_journal *j, const struct lock_step_state *state) {
        if (!lock_in_step(j))
                return true;
        return (is_ours(j) || is_our_defragmentation(j)) && j->phase <= LOCK_BEGUN &&
               state->effect == LOCK_NOT_DONE;
}

static json_t *listed_of(const struct lock_facts *f) {
        json_t *names = json_array();

        for (size_t i = 0; i < f->n_masters; i++)
                json_array_append_new(names, json_string(f->masters[i].name));
        return names;
}

static bool is_of_this_round(const struct step *s, const struct lock_journal *j, const struct record *rec) {
        return s->lock_id == j->id && s->id == rec->id && s->round == rec->round;
}

/* Reports a failed step in the record, and returns true if the record changed. A failure is not reported
 * again in a later round. */
static bool report_failure(struct stage *x, const struct lock_journal *j) {
        struct step s;

        step_load(&s);
        if (j->due.step != LOCK_STEP_ROLLOUT || j->outcome != LOCK_FAILED_HERE ||
            !is_of_this_round(&s, j, x->record) ||
            !progress_concerns(x->record, x->listed, x->config->node_name))
                return false;
        if (step_part(j) == PLAN_ETCD && !s.all_upgraded)
                x->record->passed = false;
        progress_fail(x->record, x->listed, x->config->node_name, *s.why ? s.why : j->due.change);
        return true;
}

/* Reports a warning or a drain that has reached its limit, and returns true if the record changed. */
static bool report_vacate(struct driver *dr, struct stage *x) {
        struct vacate *v = &dr->vacate;
        char text[RECORD_WHY];

        if (*v->memory.warning) {
                snprintf(text, sizeof text, "warning: %.1000s", v->memory.warning);
                *v->memory.warning = '\0';
                clean_blank(text);
                progress_print("%s", text);
                progress_note(x->record, text);
                return true;
        }
        if (!v->attempt.overdue || dr->next.id != x->record->id || dr->next.round != x->record->round)
                return false;
        snprintf(text, sizeof text, "gave up after at least %d minutes of %.900s",
                 (int)(drain_limit_s(v->timeout_us) / 60), dr->blocker);
        progress_fail(x->record, x->listed, dr->config->node_name, text);
        return true;
}

/* Returns true if the operator has reversed the direction. There is then no point in waiting 15 minutes to
 * verify the previous direction. A late failure on another master also ends a step that is going well. */
static bool is_unwanted(const struct record *rec, const struct lock_journal *j,
                        const struct lock_step_state *state) {
        struct step s;

        step_load(&s);
        return is_ours(j) && j->phase == LOCK_VERIFYING &&
               (state->check == LOCK_CHECK_PENDING || rec->alone) && s.lock_id == j->id && s.id == rec->id &&
               s.round != rec->round && rec->back != (s.way == PLAN_OLD);
}

/* Continues this master's watch for a late failure, and returns true if the record changed. */
static bool observe(struct driver *dr, struct stage *x, const struct lock_journal *j,
                    const struct lock_facts *f) {
        const char *name = dr->config->node_name;
        struct observation o;

        dr->observed_until_us = 0;
        if (!record_desired(x->record) || !names_have(x->record->observed, name))
                return false;
        observe_check(dr->config, j, f->boot, &o);
        if (o.result == OBSERVE_OVER) {
                progress_observe(x->record, name, false);
                return true;
        }
        if (o.result == OBSERVE_FAILED && progress_fail_late(x->record, x->listed, name, o.why))
                return true;
        dr->observed_until_us = o.result == OBSERVE_RUNNING ? facts_now_us() + o.left_us : UINT64_MAX;
        return false;
}

/* Returns false after an error. If another master wrote first, the caller loads the record again. */
static bool store(struct driver *dr, const struct facts_etcd *etcd, struct stage *x) {
        const struct etcd_client keys = facts_store(etcd);
        int r = record_store(&keys, x->record, &x->why);

        if (r <= 0) /* the work's result is not in the record */
                dr->memory = (struct stage_memory){ 0 };
        return r >= 0;
}

/* Makes one change to the record, or finds the next step. `requested` says that an operator's request comes
 * first. */
static enum stage_result advance(struct driver *dr, struct stage *x, const struct lock_journal *j,
                                 const struct lock_facts *f, const struct lock_step_state *state,
                                 bool requested) {
        if (state->drift && f->ended && x->record->options.overwrite) {
                x->record->options.overwrite = false; /* it applied only to earlier edits */
                return STAGE_RECORD;
        }
        /* Failures come before the next step, because they reverse or halt the rollout. */
        if (report_failure(x, j))
                return STAGE_RECORD;
        if (observe(dr, x, j, f))
                return STAGE_RECORD;
        if (!dr->base.active || requested || !is_open(j, state))
                return STAGE_NOTHING;
        if (report_vacate(dr, x))
                return STAGE_RECORD;
        return stage_next(x);
}

static void schedule_probe(struct driver *dr, const struct stage *x) {
        const bool observes = dr->observed_until_us != 0;

        if (x->works)
                dr->base.rests_until_us = facts_now_us();
        if (x->rests || (observes && !dr->base.active))
                dr->base.rests_until_us = observes ? dr->observed_until_us : UINT64_MAX;
        dr->base.active |= observes;
}

static void follow(struct driver *dr, const struct facts_etcd *etcd, const struct lock_journal *j,
                   const struct lock_facts *f, struct lock_step_state *state, struct lock_due *due) {
        CLEANUP(record_done) struct record rec = { 0 };
        CLEANUP(jread_decref) json_t *listed = listed_of(f);
        struct stage x = { .config = dr->config, .record = &rec, .listed = listed, .plan = &dr->plan };
        enum stage_result result = STAGE_RECORD;
        struct etcd_client client = etcd->client, keys = facts_store(etcd);

        client.timeout_ms = keys.timeout_ms = PROBE_TIMEOUT_MS;
        x.etcd = &client;
        x.memory = &dr->memory;
        x.facts = f;
        x.vacate = &dr->vacate;
        for (unsigned i = 0; i < MOVES && result == STAGE_RECORD; i++) {
                if (record_load(&keys, &rec, &x.why) < 0)
                        return;
                dr->base.active = progress_concerns(&rec, listed, dr->config->node_name);
                if (is_unwanted(&rec, j, state))
                        state->check = LOCK_CHECK_FAILED;
                result = advance(dr, &x, j, f, state, due->step != LOCK_STEP_NONE);
                if (result == STAGE_RECORD && !store(dr, etcd, &x))
                        result = STAGE_WAIT;
        }
        if (!record_desired(&rec) && result == STAGE_NOTHING && !is_ours(j))
                checkpoint_discard_all("");
        if (is_our_defragmentation(j)) { /* etcd runs unchanged, so it cannot fail late */
                state->settle = LOCK_SETTLE_BRIEF;
                state->settle_us = (uint64_t)rec.options.settle_us;
        }
        schedule_probe(dr, &x);
        if (result == STAGE_WAIT)
                snprintf(dr->base.why, sizeof dr->base.why, "%.150s%s%.350s", x.why.file,
                         *x.why.file ? ": " : "", x.why.message);
        dr->continues = result == STAGE_STEP || x.needs_package;
        if (result != STAGE_STEP)
                return;
        dr->vacates = x.vacates;
        dr->has_peers = f->n_masters > 1;
        *due = x.due;
        dr->next = (struct step){ .id = rec.id,
                                  .round = rec.round,
                                  .settle_us = rec.options.settle_us,
                                  .parts = x.pace.parts,
                                  .settle = x.pace.settle,
                                  .observed = x.pace.observed,
                                  .way = rec.back ? PLAN_OLD : PLAN_NEW };
}

static struct lock_step_state probe(struct step_ops *base, const struct facts_etcd *etcd,
                                    const struct lock_journal *j, const struct lock_facts *f,
                                    struct lock_due *due) {
        const struct etcd_client keys = facts_store(etcd);
        struct lock_step_state state = f->step;
        struct driver *dr = (struct driver *)base;

        *base->why = '\0';
        base->rests_until_us = 0;
        base->drains = dr->continues = false;
        vacate_observe(&dr->vacate, &keys, j, f->healthy);
        if (is_ours(j)) {
                struct etcd_client client = etcd->client;

                pod_restart_resume();
                client.timeout_ms = PROBE_TIMEOUT_MS;
                plan_free(dr->plan);
                dr->plan = plan_load();
                step_verify(dr->config, &client, dr->plan, j, &dr->watch, f, &state);
                if (j->phase >= LOCK_VERIFYING && state.check != LOCK_CHECK_PASSED)
                        state.stopped = stopped_during_step(dr->plan, step_part(j));
                snprintf(base->why, sizeof base->why, "%.500s", dr->watch.missing.message);
        }
        if (f->read == LOCK_RECORD_READ && f->n_masters > 0 && !f->full)
                follow(dr, etcd, j, f, &state, due);
        base->active |= is_ours(j);
        if (tend_absence(dr, j, f))
                base->active = true;
        return state;
}

/* The step itself follows after the next probe, which still finds it not done. */
static enum lock_result vacate(struct driver *dr, struct error *e) {
        /* The lock enters standby only for a step that stops the API server. */
        if (dr->vacate.drain && dr->has_peers && !dr->vacate.attempt.recorded)
                standby_move_vips_from(dr->config, dr->config->node_name);
        if (vacate_step(&dr->vacate, e))
                return LOCK_OK;
        snprintf(dr->blocker, sizeof dr->blocker, "%s", e->message);
        dr->base.drains = true;
        return LOCK_ERROR;
}

static enum lock_result act(struct step_ops *base, const struct lock_journal *j, bool roll_back,
                            uint64_t until_us, struct error *e) {
        struct driver *dr = (struct driver *)base;
        struct step s = dr->next;

        if (dr->vacates && !roll_back)
                return vacate(dr, e);
        dr->watch = (struct step_watch){ 0 };
        return roll_back ? step_roll_back(dr->config, dr->plan, j, until_us, e)
                         : step_act(dr->config, dr->plan, &s, j, until_us, e);
}

struct step_ops *driver_new(const struct config *c) {
        struct driver *dr = calloc(1, sizeof *dr);

        if (!dr)
                return NULL;
        dr->base = (struct step_ops){ .probe = probe, .act = act, .free = driver_free, .key = RECORD_KEY };
        dr->config = c;
        dr->vacate = (struct vacate){ .config = c, .rollout = true };
        return &dr->base;
}
