#include "agent/lifecycle/maintenance/runner.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/unit.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/lifecycle/maintenance/detour.h"
#include "agent/lifecycle/maintenance/nospace_alarm.h"
#include "agent/lifecycle/maintenance/restart.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/maintenance/work.h"
#include <assert.h>
#include <errno.h>
#include <time.h>

enum { REST_MS = 1000 };   /* between two checks of *stop while etcd is unavailable */
enum { WATCH_MS = 60000 }; /* the longest watch */
enum { RHYTHM_MS = 20, QUESTION_MS = 1000 };
constexpr uint64_t POLL_MIN_US = 500000; /* during a rollout an operator is watching */
constexpr uint64_t POLL_MAX_US = 10000000;
constexpr uint64_t GAP_MAX_US = 900000000; /* anything longer is an outage, not a gap */

/* A request first completes the step in the journal. */
static void choose_member(struct runner *r) {
        const struct lock_journal *j = &r->lock_state.journal;

        detour_choose(r->config, work_is_step(lock_in_step(j) ? j->due.step : r->request.step), &r->etcd);
        /* An automatic step on a sick master would fail its verification, and keep the lock from the others.
         */
        if (!lock_in_step(j) && r->request.step == LOCK_STEP_NONE && !r->probe.healthy)
                *r->etcd.detour = '\0';
}

static bool load_state(struct runner *r, struct error *e) {
        struct etcd_client store;

        choose_member(r);
        store = facts_store(&r->etcd);
        return node_state_load(&store, r->config->node_name, &r->state, e) == 0;
}

int runner_init(struct runner *r, struct error *e) {
        int k;

        curl_global_init(CURL_GLOBAL_DEFAULT);
        r->lock = -1;
        r->state.gap_us = -1;
        k = facts_etcd_init(&r->etcd, r->config, e);
        r->etcd.client.kept = &r->connections.own_etcd;
        return k;
}

void runner_done(struct runner *r) {
        if (r->ops)
                r->ops->free(r->ops);
        gap_meter_free(r->gap_meter);
        runner_unlock(r);
        probe_connections_done(&r->connections);
        curl_global_cleanup();
}

static bool same_journal(const struct lock_journal *a, const struct lock_journal *b) {
        char one[LOCK_JOURNAL_MAX], other[LOCK_JOURNAL_MAX];

        return lock_journal_render(a, one, sizeof one) > 0 &&
               lock_journal_render(b, other, sizeof other) > 0 && !strcmp(one, other);
}

/* Keeps this process's recent observations if no other process has changed the journal in the meantime. */
int runner_lock(struct runner *r, struct error *e) {
        struct lock_journal now;
        int k;

        if (r->lock >= 0)
                return 0;
        if ((k = state_lock(&r->lock, e)) < 0)
                return k;
        if ((k = state_journal_load(r->rollout_steps, &now, e)) < 0) {
                runner_unlock(r);
                return k;
        }
        if (!r->state_loaded || !same_journal(&now, &r->lock_state.journal)) {
                lock_init(&r->lock_state, &now);
                r->state_loaded = load_state(r, e);
        }
        return 0;
}

void runner_unlock(struct runner *r) {
        if (r->lock >= 0)
                close(r->lock);
        r->lock = -1;
}

/* ---- measuring how long the VIP does not respond ---- */

static void start_gap_meter(struct runner *r) {
        const struct config *c = r->config;
        const struct gap_meter_request q = {
                .url = r->url, .ca_file = r->ca_file, .interval_ms = RHYTHM_MS, .timeout_ms = QUESTION_MS
        };
        char host[CONFIG_HOST_PORT_SIZE];
        struct error e;

        enum lock_step step = r->lock_state.journal.due.step;

        /* A command may reboot the machine, and then this process would not see the end of the gap. */
        if (r->gap_meter || r->facts.full || work_is_step(step) ||
            lock_due_type(&r->lock_state.journal.due)->may_remove_vip || !c->vips.n)
                return;
        if (snprintf(r->ca_file, PATH_MAX, "%s/ca.crt", c->cert_dir) >= PATH_MAX)
                return;
        snprintf(r->url, sizeof r->url, "https://%s/livez",
                 config_host_port(vrrp_ip_text(&c->vips.items[0].addresses[0].ip).v, c->bind_port, host));
        if (gap_meter_new(&q, &r->gap_meter, &e) < 0)
                r->gap_meter = NULL;
        r->gap_meter_us = facts_now_us();
}

/* Updates the measured gap. Measuring is expensive, so it stops when the gap cannot grow any more: once the
 * VIP has moved to a majority that does not need this machine, or else once this machine is healthy. */
static void update_gap_meter(struct runner *r) {
        enum lock_phase p = r->lock_state.journal.phase;
        struct gap_meter_measure m;

        if (!r->gap_meter)
                return;
        gap_meter_take(r->gap_meter, &m);
        if (m.gap_us > r->state.gap_us)
                r->state.gap_us = m.gap_us;
        if (facts_now_us() > r->gap_meter_us + GAP_MAX_US || p == LOCK_IDLE || p == LOCK_LATER ||
            p == LOCK_ENDING || (p == LOCK_VERIFYING && (r->probe.healthy || r->facts.n_masters > 2)))
                gap_meter_free(TAKE_PTR(r->gap_meter));
}

/* ---- one action ---- */

/* Writes the journal. The write has certainly failed only if the error occurred before the new file was
 * renamed into place. */
static enum lock_result write_journal(const struct lock_journal *j, struct error *e) {
        int k = state_journal_store(j, e);

        if (k == 0)
                return LOCK_OK;
        return k == -ENOSPC || k == -EROFS || k == -EDQUOT ? LOCK_ERROR : LOCK_IN_DOUBT;
}

static enum lock_result put(const struct runner *r, const struct lock_action *a, struct error *e) {
        const struct etcd_client store = facts_store(&r->etcd);
        char text[LOCK_RECORD_MAX];
        int n = lock_record_render(&a->record, text, sizeof text), k;

        if (n < 0) {
                error_memory(e);
                return LOCK_ERROR;
        }
        k = etcd_put_if(&store, LOCK_KEY, a->revision, text, (size_t)n, e);
        if (k < 0)
                return LOCK_IN_DOUBT;
        if (k == 0) {
                error_set(e, EXIT_FAILED, "another master updated the maintenance lock first");
                return LOCK_ERROR;
        }
        return LOCK_OK;
}

/* A standby that the agent keeps after the request to end it belongs to the operator or to `adopt --finish`.
 * The step must not wait for its end. */
static enum lock_result disown_standby(struct runner *r, struct error *e) {
        CLEANUP(standby_done) struct standby_state now;
        struct lock_journal j = r->lock_state.journal;
        enum lock_result result;

        standby_read(r->config, &now);
        if (!now.report || !now.standby)
                return LOCK_OK;
        j.standby = false;
        if ((result = write_journal(&j, e)) == LOCK_OK)
                r->lock_state.journal = j;
        return result;
}

static enum lock_result enter_standby(const struct runner *r, struct error *e) {
        enum standby_result result = standby_enter(r->config, r->facts.full, e);

        if (result == STANDBY_NO_SUCCESSOR && r->facts.full)
                error_set(e, EXIT_FAILED, "no other master can take over the VIP; freeing space anyway");
        return result == STANDBY_ENTERED ? LOCK_OK : LOCK_ERROR;
}

static enum lock_result leave_standby(struct runner *r, struct error *e) {
        if (standby_leave(r->config, e) < 0)
                return LOCK_ERROR;
        return disown_standby(r, e);
}

static enum lock_result call_ops(const struct runner *r, bool roll_back, uint64_t until_us, struct error *e) {
        if (r->ops && r->lock_state.journal.due.step == LOCK_STEP_ROLLOUT)
                return r->ops->act(r->ops, &r->lock_state.journal, roll_back, until_us, e);
        error_set(e, EXIT_FAILED, "this step cannot be %s by this process",
                  roll_back ? "rolled back" : "performed");
        return LOCK_ERROR;
}

static enum lock_result act(const struct runner *r, uint64_t until_us, struct error *e) {
        enum lock_step step = r->lock_state.journal.due.step;

        assert(r->lock_state.journal.phase == LOCK_BEGUN);
        if (step == LOCK_STEP_ROLLOUT)
                return call_ops(r, false, until_us, e);
        if (step == LOCK_STEP_DEFRAGMENT)
                return defrag_run(r->config, &r->etcd, &r->probe, r->lock_state.journal.id, until_us, e);
        if (!work_is_step(step))
                return restart_act(r->config, step, until_us, e);
        if (r->begin)
                return r->begin(r->userdata, &r->lock_state.journal, until_us, e);
        error_set(e, EXIT_FAILED, "the process that requested this step has exited");
        return LOCK_ERROR;
}

static enum lock_result free_space(struct runner *r, uint64_t until_us, struct error *e) {
        enum lock_result result = defrag_run(r->config, &r->etcd, &r->probe, 0, until_us, e);

        r->tried |= result != LOCK_ERROR;
        return result;
}

static enum lock_result disarm_alarm(const struct runner *r, uint64_t until_us, struct error *e) {
        if (facts_now_us() < until_us)
                return etcd_disarm_nospace(&r->etcd.client, e) < 0 ? LOCK_IN_DOUBT : LOCK_OK;
        error_set(e, EXIT_FAILED, "the health probe expired before the alarm could be disarmed");
        return LOCK_ERROR;
}

static enum lock_result perform(struct runner *r, const struct lock_action *a, struct error *e) {
        switch (a->what) {
        case LOCK_WAIT:
        case LOCK_PROBE:
                return LOCK_OK;
        case LOCK_WRITE_JOURNAL:
                return write_journal(&a->journal, e);
        case LOCK_PUT:
                return put(r, a, e);
        case LOCK_STANDBY_ON:
                start_gap_meter(r);
                return enter_standby(r, e);
        case LOCK_STANDBY_OFF:
                return leave_standby(r, e);
        case LOCK_ACT:
                return act(r, a->until_us, e);
        case LOCK_FREE_SPACE:
                return free_space(r, a->until_us, e);
        case LOCK_DISARM_ALARM:
                return disarm_alarm(r, a->until_us, e);
        case LOCK_ROLL_BACK:
                break;
        }
        return call_ops(r, true, a->until_us, e);
}

/* Records the upcoming restarts, for display. */
static void note_due(struct node_state *s, const struct restart list[RESTARTS]) {
        s->n_due = 0;
        for (size_t i = 0; i < RESTARTS; i++)
                if (list[i].due_s != INT64_MAX) {
                        snprintf(s->due[s->n_due].what, sizeof s->due->what, "restart of %s",
                                 list[i].component);
                        s->due[s->n_due++].at_s = list[i].due_s;
                }
}

/* Plans the next step. An operator request comes first. A new generation comes next, because it may
 * restart a component that is due anyway. */
static void plan(struct runner *r, struct lock_facts *f) {
        const struct lock_journal *j = &r->lock_state.journal;
        struct restart list[RESTARTS];
        struct lock_due *ret = &f->due;
        struct error e;

        *ret = r->request;
        *r->plan_error = '\0';
        if (r->ops) {
                struct lock_due due = r->request;

                f->step = r->ops->probe(r->ops, &r->etcd, j, f, &due);
                f->due = due;
                f->now_us = facts_now_us();
        }
        if (ret->step != LOCK_STEP_NONE || (j->due.step == LOCK_STEP_ROLLOUT && lock_in_step(j)))
                return;
        if (restart_list(r->config, list, &e) < 0) {
                snprintf(r->plan_error, sizeof r->plan_error, "failed to plan restarts: %.200s", e.message);
                return;
        }
        restart_plan(list, time(NULL), ret);
        note_due(&r->state, list);
}

/* Plans a defragmentation, which has lower priority than restarts. An operator request gets one attempt,
 * regardless of the previous result. */
static void plan_space(const struct runner *r, struct lock_facts *f) {
        const struct master_probe *self = probe_self(&r->probe);
        struct defrag_attempt last = defrag_last();

        f->force = r->force;
        f->ineffective = r->request.step == LOCK_STEP_DEFRAGMENT
                                 ? r->tried
                                 : defrag_was_ineffective(&last, r->etcd.at, time(NULL));
        if (f->due.step == LOCK_STEP_NONE && self && self->votes &&
            defrag_is_due(&self->space, &last, time(NULL)))
                f->due = defrag_step(f->wall_s);
        if (f->full || f->due.step == LOCK_STEP_DEFRAGMENT) {
                f->sending = defrag_snapshot_runs(&r->etcd);
                f->now_us = facts_now_us();
        }
}

static bool is_due_by_wrong_clock(const struct config *c, enum lock_step step) {
        struct restart list[RESTARTS];
        struct clock_check clock;
        struct error unused;

        clock_check_master("", c, &clock);
        if (clock.trust != CLOCK_CONTRADICTED || restart_list(c, list, &unused) < 0)
                return false;
        return restart_is_early(list, step, time(NULL) - (int64_t)clock.finding.ahead_s);
}

/* Asks systemd and the agent only while an automatic step is due. A rollout checks its steps itself. */
static void probe_machine(const struct runner *r, struct lock_facts *f) {
        if (f->due.step == LOCK_STEP_NONE || f->due.by_command)
                return;
        f->stopped = unit_is_stopped_or_failed(UNIT_KUBELET) ? UNIT_KUBELET : NULL;
        f->clock_wrong = is_due_by_wrong_clock(r->config, f->due.step);
        f->now_us = facts_now_us();
}

static void probe_applications(struct runner *r, struct lock_facts *f) {
        const bool is_locked = *f->record.node && strcmp(f->record.node, f->node) != 0;
        struct error why;

        if (!r->may_begin || r->request.step == LOCK_STEP_NONE || f->read != LOCK_RECORD_READ || is_locked)
                return;
        f->applications_missing = !r->may_begin(r, &why);
        if (f->applications_missing)
                snprintf(r->blocker, sizeof r->blocker, "%.511s", why.message);
        f->now_us = facts_now_us();
}

static bool is_settling(const struct runner *r, enum lock_why why) {
        return why == LOCK_WHY_VERIFYING && r->lock_state.steady_us != 0;
}

/* Shortens a wait of a rollout. Most of what it waits for happens within seconds, and the rest takes minutes
 * or needs the operator, so the interval between two probes grows with the duration of the wait. */
static void pace_wait(struct runner *r, struct lock_action *a) {
        uint64_t now_us = r->facts.now_us, pause_us;
        bool settling = is_settling(r, a->why);

        if (a->what != LOCK_WAIT || r->waiting_us == 0 || a->why != r->waiting_for || settling)
                r->waiting_us = now_us;
        r->waiting_for = a->why;
        if (a->what != LOCK_WAIT || !r->ops || !r->ops->active || settling)
                return;
        pause_us = (now_us - r->waiting_us) / 8;
        if (r->ops->rests_until_us != 0)
                pause_us = r->ops->rests_until_us > now_us ? r->ops->rests_until_us - now_us : 0;
        pause_us = pause_us < POLL_MIN_US ? POLL_MIN_US : pause_us > POLL_MAX_US ? POLL_MAX_US : pause_us;
        if (now_us + pause_us < a->until_us)
                a->until_us = now_us + pause_us;
}

enum lock_result runner_round(struct runner *r, struct lock_action *ret, struct error *e) {
        enum lock_result result;

        assert(r->lock >= 0);
        *e = (struct error){ .status = EXIT_FAILED };
        choose_member(r);
        facts_gather(r->config, &r->etcd, &r->connections, &r->lock_state.journal, &r->probe, &r->facts);
        plan(r, &r->facts);
        plan_space(r, &r->facts);
        probe_machine(r, &r->facts);
        probe_applications(r, &r->facts);
        lock_next(&r->lock_state, &r->facts, ret);
        pace_wait(r, ret);
        result = perform(r, ret, e);
        if (ret->what == LOCK_WRITE_JOURNAL && result == LOCK_OK &&
            ret->journal.phase != r->lock_state.journal.phase) {
                update_gap_meter(r);
                node_state_step(&r->state, &r->lock_state.journal, &ret->journal,
                                state_command_result(&r->lock_state.journal, r->facts.boot), r->facts.wall_s);
                r->state_published = false;
        }
        lock_answer(&r->lock_state, ret, result, facts_now_us());
        return result;
}

/* ---- between two rounds ---- */

int runner_reopen_work(struct runner *r, struct error *e) {
        struct lock_journal j = r->lock_state.journal;
        struct state_note note = { .id = j.id };
        int k;

        assert(r->lock >= 0 && j.phase == LOCK_VERIFYING && j.due.step == LOCK_STEP_MAINTENANCE);
        snprintf(note.boot, sizeof note.boot, "%s", r->facts.boot);
        /* The note comes first, because the verification ignores it. */
        if ((k = state_note_store(&note, e)) < 0)
                return k;
        j.phase = LOCK_BEGUN;
        if ((k = state_journal_store(&j, e)) < 0)
                return k;
        lock_init(&r->lock_state, &j);
        snprintf(r->state.phase, sizeof r->state.phase, "%s", lock_phase_word(j.phase));
        r->state_published = false;
        return 0;
}

void runner_publish_state(struct runner *r, const char *why) {
        const struct etcd_client store = facts_store(&r->etcd);
        enum request_step request = request_step_of(&r->lock_state.journal, r->facts.step.effect);
        struct error e;

        update_gap_meter(r);
        nospace_alarm_note(r->facts.full ? why : NULL);
        if (r->facts.full) /* a write could only raise the alarm again */
                return;
        why = *why ? why : r->plan_error;
        if (r->state_published && !strcmp(r->state.why, why) && r->state.request == request)
                return;
        r->state.request = request;
        r->state.verified_s = request_step_verified_at(&r->lock_state, &r->facts);
        snprintf(r->state.why, sizeof r->state.why, "%s", why);
        r->state.at_s = time(NULL);
        r->state_published = node_state_store(&store, r->config->node_name, &r->state, &e) == 0;
}

/* Returns the time until until_us, but at most max_ms, or 0 if it has passed. */
static unsigned left_ms(uint64_t until_us, unsigned max_ms) {
        uint64_t now_us = facts_now_us();
        uint64_t ms = now_us < until_us ? (until_us - now_us) / 1000 + 1 : 0;

        return ms < max_ms ? (unsigned)ms : max_ms;
}

void runner_wait(const struct runner *r, uint64_t until_us, const volatile sig_atomic_t *stop) {
        bool for_lock = r->waiting_for != LOCK_WHY_NOTHING && r->waiting_for != LOCK_WHY_VERIFYING;
        const char *key = r->ops && r->ops->active && !for_lock ? r->ops->key : LOCK_KEY;
        /* A watch costs a TLS handshake, and a rollout's healthy step can wait for its next probe. */
        bool watches = r->etcd.at && !(r->ops && r->ops->active && is_settling(r, r->waiting_for));
        struct etcd_client client = facts_store(&r->etcd);

        client.cancel = stop;
        while (!*stop) {
                unsigned ms = left_ms(until_us, WATCH_MS);
                struct error e;
                int changed;

                if (ms == 0)
                        return;
                changed = watches ? etcd_watch(&client, key, r->etcd.at, ms, &e) : 0;
                if (changed > 0)
                        return;
                if (!watches || changed < 0)
                        wait_pause(left_ms(until_us, REST_MS));
        }
}
