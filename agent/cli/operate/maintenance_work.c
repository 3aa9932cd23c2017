#include "agent/cli/operate/maintenance_work.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/reporter.h"
#include "agent/cli/common/ssh.h"
#include "agent/lifecycle/maintenance/command.h"
#include "agent/lifecycle/maintenance/control.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "agent/lifecycle/maintenance/runner_text.h"
#include "agent/lifecycle/rollout/apply/vacate.h"
#include <errno.h>

struct work {
        struct vacate vacate;
        struct command *command;
        struct reporter reporter;
        enum request_step step;
        bool repeated;               /* an earlier `maintenance begin` is still in effect */
        struct waiting confirmation; /* of its lock */
};

enum { CONFIRMATION_S = 30 }; /* etcd may still be starting after a reboot */

static void show_progress(void *userdata, const char *why) {
        struct work *w = userdata;
        struct step_progress progress;

        request_step_progress(w->step, w->vacate.config->node_name, -1, &progress);
        snprintf(progress.waiting, sizeof progress.waiting, "%s", why);
        reporter_progress(&w->reporter, &progress);
}

static void enter(struct work *w, enum request_step step) {
        if (w->step == step)
                return;
        w->step = step;
        show_progress(w, "");
}

/* Names what blocks the drain, and what does not survive the work. */
static void announce_impact(struct work *w) {
        CLEANUP(impact_done) struct impact impact = { 0 };
        char text[IMPACT_TEXT_SIZE];
        struct error why;

        if (vacate_survey(&w->vacate, &impact, &why) < 0)
                reporter_say(&w->reporter, "note", "warning: failed to check all applications: %s",
                             why.message);
        for (enum impact_reason reason = 0; reason < IMPACT_REASONS; reason++)
                if (impact_warning(&impact, reason, text))
                        reporter_say(&w->reporter, "note", "warning: %s", text);
        if (impact.items.n > 0)
                reporter_event(&w->reporter, "disruptions",
                               json_pack("{s:o}", "disruptions", impact_json(&impact)));
}

/* Warns of a shutdown that would keep this master out of service, perhaps for hours. */
static void announce_schedule(struct reporter *reporter) {
        struct shutdown_schedule schedule;

        if (shutdown_scheduled(&schedule))
                reporter_say(reporter, "note",
                             "warning: this master has a scheduled %s, and keeps the maintenance lock until "
                             "then. To cancel it, run `shutdown -c`",
                             schedule.text);
}

static bool may_begin(const struct runner *r, struct error *e) {
        const struct etcd_client store = facts_store(&r->etcd);
        struct work *w = r->userdata;

        vacate_observe(&w->vacate, &store, &r->lock_state.journal, r->facts.healthy);
        return vacate_may_begin(&w->vacate, e);
}

static bool vacate(struct work *w, struct error *e) {
        const bool vacated = vacate_step(&w->vacate, e);
        char *warning = w->vacate.memory.warning;

        if (*warning)
                reporter_say(&w->reporter, "note", "warning: %s", warning);
        *warning = '\0';
        return vacated;
}

/* Vacates the node and starts the command. The runner calls this with the lock held, and calls it again
 * after LOCK_ERROR. */
static enum lock_result begin_work(void *userdata, const struct lock_journal *j, uint64_t until_us,
                                   struct error *e) {
        struct work *w = userdata;

        if (!vacate(w, e))
                return LOCK_ERROR;
        enter(w, REQUEST_WORK);
        reporter_clear(&w->reporter);
        return command_begin(w->command, j, until_us, e);
}

static bool repeats_begin(const struct runner *r) {
        const struct lock_journal *j = &r->lock_state.journal;

        return r->request.step == LOCK_STEP_MAINTENANCE && j->due.step == LOCK_STEP_MAINTENANCE &&
               j->phase == LOCK_BEGUN && work_read(j).state == WORK_OPEN;
}

/* Returns true if `begin` would wait for a verification that cannot pass. A tool that has failed halfway may
 * have run `maintenance end`, and only its next run can repair this master. */
static bool repeats_failed_work(const struct runner *r) {
        const struct lock_journal *j = &r->lock_state.journal;

        if (r->request.step != LOCK_STEP_MAINTENANCE || j->due.step != LOCK_STEP_MAINTENANCE)
                return false;
        return j->phase == LOCK_VERIFYING && !r->facts.healthy && lock_mine(&r->lock_state, &r->facts);
}

static int reopen_work(struct runner *r, struct error *e) {
        const int k = runner_reopen_work(r, e);

        if (k < 0)
                return k;
        error_set(e, EXIT_FAILED,
                  "this master is not healthy after its last maintenance, which therefore continues");
        return LOOP_RETRY;
}

/* Returns true, with the reason in *e, if another master has failed since the lock was acquired. */
static bool is_indispensable(const struct runner *r, struct error *e) {
        const char *whom = "";
        struct lock_action blocker = { .what = LOCK_WAIT, .why = lock_budget(&r->facts, &r->request, &whom) };

        if (blocker.why == LOCK_WHY_NOTHING)
                return false;
        snprintf(blocker.whom, sizeof blocker.whom, "%s", whom);
        runner_text_why(r, &blocker, e->message, sizeof e->message);
        return true;
}

/* Continues the open maintenance, because a tool that is run again would wait for its own `maintenance end`.
 * Success must mean the same as the first time: the lock is held, the cluster can spare this master, the VIP
 * has moved, and the node is drained if that was requested. Returns as request_done_fn. */
static int continue_work(struct runner *r, const struct lock_action *a, struct error *e) {
        const pid_t other = work_other_session(&r->lock_state.journal);
        struct work *w = r->userdata;

        /* Its `maintenance end` would release the lock in the middle of the caller's work. */
        if (other) {
                error_set(e, EXIT_FAILED,
                          "process %d has begun maintenance on this master. Waiting for `triarch maintenance "
                          "end`, or for that process to exit",
                          (int)other);
                return LOOP_RETRY;
        }
        if (!w->repeated)
                reporter_say(&w->reporter, "note", "this master is already in maintenance");
        if (!w->repeated || r->facts.read == LOCK_RECORD_READ)
                w->confirmation = wait_begin(CONFIRMATION_S * UINT64_C(1000000), 0);
        w->repeated = true;
        if (r->facts.read != LOCK_RECORD_READ) {
                error_set(e, EXIT_FAILED,
                          "failed to confirm in etcd that this master still holds the maintenance lock. See "
                          "`triarch status`");
                return wait_is_over(&w->confirmation) ? -EIO : LOOP_RETRY;
        }
        if (a->what != LOCK_WAIT || a->why != LOCK_WHY_RUNNING) /* for example, it enters standby again */
                return LOOP_CONTINUE;
        if (!lock_mine(&r->lock_state, &r->facts))
                return error_set(e, EXIT_FAILED,
                                 "the maintenance lock of this master was released from another master. Run "
                                 "`triarch maintenance end` here, then begin again");
        if (is_indispensable(r, e))
                return LOOP_RETRY;
        if (w->vacate.drain || vacate_state() == VACATE_IN_SERVICE) {
                enter(w, REQUEST_VACATE);
                if (!vacate(w, e))
                        return LOOP_RETRY;
        }
        enter(w, REQUEST_WORK);
        reporter_clear(&w->reporter);
        work_record_session();
        return LOOP_DONE;
}

static int has_begun(struct runner *r, const struct lock_action *a, enum lock_result result,
                     struct error *e) {
        struct work *w = r->userdata;
        const struct command *c = w->command;

        (void)result;
        if (work_runs_caller(&r->lock_state.journal))
                return error_set(e, EXIT_FAILED,
                                 "this command is part of `triarch maintenance run`, which already holds the "
                                 "maintenance lock. Use only one of the two");
        if (!c->begun && repeats_begin(r))
                return continue_work(r, a, e);
        if (repeats_failed_work(r))
                return reopen_work(r, e);
        /* The journal may still be at an earlier request, which this process completes first. */
        if (!c->begun && !c->refused)
                enter(w, request_step_of(&r->lock_state.journal, r->facts.step.effect) == REQUEST_VACATE
                                 ? REQUEST_VACATE
                                 : REQUEST_LOCK);
        if (c->refused)
                return -EIO;
        if (c->begun && !c->argv)
                work_record_session();
        return c->begun ? LOOP_DONE : LOOP_CONTINUE;
}

/* Builds the change name that identifies this work on all masters: if it fails on one, it starts on no
 * other. The arguments are omitted because they may contain a password, which would stay readable in etcd
 * for years. */
static void name_change(const struct command *c, char out[LOCK_CHANGE]) {
        const char *slash = c->argv ? strrchr(c->argv[0], '/') : NULL;

        if (c->argv)
                snprintf(out, LOCK_CHANGE, COMMAND_CHANGE "%s", slash ? slash + 1 : c->argv[0]);
        else
                snprintf(out, LOCK_CHANGE, "maintenance");
        clean_blank(out);
}

static int begin(const struct maintenance *m, struct command *c, struct error *e) {
        const struct config *config = m->config;
        struct work work = { .vacate = { .drain = m->drain, .no_eviction = m->no_eviction }, .command = c };
        CLEANUP(runner_done)
        struct runner r = { .lock = -1, .begin = begin_work, .report = show_progress, .userdata = &work };
        CLEANUP(jread_decref) json_t *steps = NULL;
        struct error later;
        int k;

        r.config = work.vacate.config = config;
        r.may_begin = may_begin;
        work.vacate.timeout_us = m->application_timeout_us;
        r.request = (struct lock_due){ .step = c->argv ? LOCK_STEP_COMMAND : LOCK_STEP_MAINTENANCE,
                                       .by_command = true,
                                       .again = m->again };
        name_change(c, r.request.change);
        ssh_warn_of_vip(config);
        /* Standard output belongs to the operator's command. */
        work.reporter = (struct reporter){ .out = m->json && !c->argv ? stdout : stderr, .json = m->json };
        if ((k = maintenance_runner(&r, e)) < 0)
                return k;
        steps = request_step_list(config->node_name, m->drain);
        reporter_steps(&work.reporter, steps, "your own work and waits for other masters");
        announce_impact(&work);
        announce_schedule(&work.reporter);
        enter(&work, REQUEST_LOCK);
        k = loop_request(&r, has_begun, e);
        reporter_event(&work.reporter, "result", json_pack("{s:b}", "ok", k == 0));
        if (k < 0)
                return k;
        if (maintenance_start_service(&later) < 0 && c->argv == NULL)
                clean_line(stderr, "triarch: %s", later.message);
        return 0;
}

int maintenance_run(const struct maintenance *m, struct error *e) {
        struct command c = { .argv = m->command };
        struct reporter reporter = { .out = stderr, .json = m->json };
        int r = begin(m, &c, e);

        if (r < 0)
                return r;
        r = command_wait(&c);
        announce_schedule(&reporter); /* the command may have scheduled it */
        return r;
}

int maintenance_begin(const struct maintenance *m, struct error *e) {
        struct command c = { 0 };
        int r = begin(m, &c, e);

        if (r == 0 && !m->json)
                puts("this machine holds the maintenance lock. Run `triarch maintenance end` to release it");
        return r;
}
