#include "agent/lifecycle/maintenance/loop.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/certs/peer_status.h"
#include "agent/lifecycle/maintenance/control.h"
#include "agent/lifecycle/maintenance/runner_text.h"
#include "agent/lifecycle/maintenance/work.h"
#include <errno.h>

enum {
        SERVICE_BUSY_MS = 2000,
        SERVICE_FAILED_MS = 5000,
        LOCK_PAUSE_MS = 500,
        REQUEST_FAILED_MS = 2000,
        DRAIN_MS = 1000,
        CANCEL_MS = 20000,
        EXCHANGE_MS = 60000,
        LINE = 1024,
};

struct loop {
        struct runner *runner;
        request_done_fn over; /* NULL in the service */
        struct lock_action reported;
        char last[LINE];         /* the line that was reported last */
        struct waiting exchange; /* until the next exchange of peer status during a rollout */
        bool drains;             /* the last attempt of the step has waited for the drain */
};

static volatile sig_atomic_t stop;

static void on_signal(int number) {
        stop = number;
}

/* Installs the signal handlers. A signal that is already ignored, as under nohup, stays ignored. */
static void catch_signals(void) {
        static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                if (signal(numbers[i], on_signal) == SIG_IGN)
                        signal(numbers[i], SIG_IGN);
        signal(SIGPIPE, SIG_IGN); /* the lock must be released even if the connection breaks */
}

/* Prints a line unless it repeats the previous one. A request uses standard error, because standard output
 * belongs to the operator's command. */
static void report(struct loop *l, const char *text) {
        if (l->runner->report)
                l->runner->report(l->runner->userdata, text);
        else if (strcmp(l->last, text) != 0)
                clean_line(l->over ? stderr : stdout, "%s%s", l->over ? "triarch: " : "", text);
        if (!l->over)
                fflush(stdout);
        snprintf(l->last, sizeof l->last, "%s", text);
}

/* ---- the service ---- */

static int lock_for_service(struct runner *r, struct error *e) {
        while (!stop) {
                int k = runner_lock(r, e);

                if (k != -EBUSY)
                        return k;
                runner_wait(r, facts_now_us() + SERVICE_BUSY_MS * UINT64_C(1000), &stop);
        }
        return 0;
}

static void log_phase(struct loop *l, const struct lock_journal *j) {
        char text[LINE];

        if (!lock_in_step(j))
                return;
        snprintf(text, sizeof text, "%s: %s%s", j->due.change, lock_phase_word(j->phase),
                 j->outcome == LOCK_VERIFIED ? ", healthy" : "");
        report(l, text);
}

/* Returns whether the service may exit and leave the remaining work to the timer's next run. The service
 * keeps running while another master holds the maintenance lock. It also waits for a retry, because only
 * this process tracks the one-hour delay. */
static bool may_exit(const struct runner *r, const struct lock_action *a) {
        const struct lock_journal *j = &r->lock_state.journal;

        if (j->phase == LOCK_UNRECOGNIZED)
                return true;
        if (r->facts.full || j->rescue || r->ops->active)
                return false;
        return !lock_in_step(j) && (a->why == LOCK_WHY_NOTHING || lock_why_needs_operator(a->why));
}

/* Exchanges peer status through etcd. Whatever etcd does not accept now is sent on the next call. */
static void exchange_peer_status(const struct runner *r) {
        struct etcd_client client = facts_store(&r->etcd);
        struct error unused;

        client.timeout_ms = PROBE_TIMEOUT_MS;
        if (!r->facts.full)
                (void)peer_status_exchange(r->config, &client, &unused);
}

/* ---- an operator's request ---- */

/* Waits for the file lock on the journal. The service holds it only briefly, but another command may hold
 * it for as long as that command waits. */
static int lock_for_request(struct loop *l, struct error *e) {
        struct waiting w = wait_begin(UINT64_C(3000000), LOCK_PAUSE_MS);
        int k = runner_lock(l->runner, e);

        while (k == -EBUSY && !stop) {
                if (wait_is_over(&w))
                        report(l, "waiting for another triarch process on this machine");
                wait_pause(LOCK_PAUSE_MS);
                k = runner_lock(l->runner, e);
        }
        return stop ? -EINTR : k;
}

/* Returns true if the last round has found work in progress that an earlier command began. */
static bool has_earlier_work(const struct runner *r) {
        const struct lock_journal *j = &r->lock_state.journal;

        return j->phase == LOCK_BEGUN && work_is_step(j->due.step) && r->facts.step.effect == LOCK_RUNNING;
}

/* Withdraws the reason that a request has published. The service publishes only changes, so it would not
 * restore the reason of the earlier work. */
static void publish_end(struct runner *r) {
        const struct lock_action running = { .what = LOCK_WAIT, .why = LOCK_WHY_RUNNING };
        char text[LINE] = "";

        if (has_earlier_work(r))
                runner_text_why(r, &running, text, sizeof text);
        runner_publish_state(r, text);
}

/* Cancels a request that has not started: releases the maintenance lock if it was acquired, and lets this
 * master hold the VIP again. */
static void cancel_request(struct runner *r) {
        struct waiting w = wait_begin(CANCEL_MS * UINT64_C(1000), 0);
        struct lock_action a;
        struct error e;

        r->request = (struct lock_due){ 0 };
        stop = 0;
        while (r->lock >= 0 && r->lock_state.journal.phase != LOCK_IDLE && !r->facts.full &&
               !has_earlier_work(r) && !wait_is_over(&w) && !stop)
                if (runner_round(r, &a, &e) != LOCK_OK || a.what == LOCK_WAIT)
                        wait_pause(REQUEST_FAILED_MS);
        if (r->lock >= 0 && !r->facts.full)
                publish_end(r);
        runner_unlock(r);
        if (r->lock_state.journal.phase != LOCK_IDLE || r->lock_state.journal.rescue)
                (void)maintenance_start_service(&e); /* or its timer does */
}

/* Returns whether this command holds the maintenance lock or is about to acquire it. */
static bool holds_lock(const struct runner *r) {
        return r->lock_state.journal.phase == LOCK_ASKING || r->lock_state.journal.phase == LOCK_READY ||
               r->lock_state.journal.rescue;
}

/* ---- the loop ---- */

static int lock_file(struct loop *l, struct error *e) {
        return l->over ? lock_for_request(l, e) : lock_for_service(l->runner, e);
}

/* Waits before the next attempt. A request keeps the file lock meanwhile. */
static void after_failure(struct loop *l, const struct lock_action *a, const struct error *e) {
        struct runner *r = l->runner;
        uint64_t pause_ms = l->over ? REQUEST_FAILED_MS : SERVICE_FAILED_MS;

        if (r->ops && r->ops->drains) {
                pause_ms = DRAIN_MS;
                l->drains = true;
        }
        if (a->what != LOCK_PUT) { /* the next probe shows who won the race */
                report(l, e->message);
                runner_publish_state(r, e->message);
        }
        if (!l->over) {
                runner_unlock(r);
                exchange_peer_status(r);
        }
        runner_wait(r, facts_now_us() + pause_ms * 1000, &stop);
}

/* Waits without the file lock, which `maintenance end` needs. */
static void wait_for_retry(struct loop *l, const char *why) {
        report(l, why);
        runner_publish_state(l->runner, why);
        runner_unlock(l->runner);
        wait_pause(REQUEST_FAILED_MS);
}

/* Returns true if the text of this reason can change while the reason stays the same. */
static bool has_changing_text(enum lock_why why) {
        return why == LOCK_WHY_APPLICATIONS || why == LOCK_WHY_RUNNING || why == LOCK_WHY_LOCKED;
}

/* Reports the reason for waiting, and waits unless the service may exit. */
static enum loop_result wait_for(struct loop *l, const struct lock_action *a) {
        struct runner *r = l->runner;
        bool service = !l->over;
        char text[LINE];

        runner_text_why(r, a, text, sizeof text);
        if (!runner_text_repeats(&l->reported, a) || has_changing_text(a->why) ||
            (service && (*r->ops->why || r->ops->active)))
                report(l, text);
        runner_publish_state(r, service && a->why == LOCK_WHY_NOTHING && !*r->ops->why ? "" : text);
        /* The service yields to an operator's command. A request may be waiting for `maintenance end`. */
        if (service || !holds_lock(r))
                runner_unlock(r);
        if (service && (!r->ops->active || wait_is_over(&l->exchange))) {
                exchange_peer_status(r);
                l->exchange = wait_begin(EXCHANGE_MS * UINT64_C(1000), 0);
        }
        if (service && may_exit(r, a))
                return LOOP_DONE;
        runner_wait(r, a->until_us, &stop);
        return LOOP_CONTINUE;
}

static void after_action(struct loop *l, const struct lock_action *a) {
        struct error unused;
        char text[LINE];

        /* The step follows, and would otherwise show the drain's last reason for as long as it runs. */
        if (a->what == LOCK_ACT && l->drains) {
                runner_publish_state(l->runner, "applying the change");
                l->drains = false;
        }
        if (a->what == LOCK_WRITE_JOURNAL) {
                if (!l->over)
                        log_phase(l, &a->journal);
                runner_publish_state(l->runner, "");
                /* The service cleans up if this process is killed. */
                if (l->over && (a->journal.phase == LOCK_ASKING || a->journal.rescue))
                        (void)maintenance_start_service(&unused);
        } else if (!l->over && runner_text_action(l->runner, a, text, sizeof text)) {
                report(l, text);
                l->reported = *a;
        }
}

/* Runs one round. Returns an enum loop_result, or a negative errno. */
static int run_round(struct loop *l, struct error *e) {
        struct lock_action a;
        enum lock_result result = runner_round(l->runner, &a, e);
        int k = l->over ? l->over(l->runner, &a, result, e) : LOOP_CONTINUE;

        if (k != LOOP_CONTINUE && k != LOOP_RETRY)
                return k;
        if (k == LOOP_RETRY)
                wait_for_retry(l, e->message);
        else if (result != LOCK_OK)
                after_failure(l, &a, e);
        else if (a.what != LOCK_WAIT)
                after_action(l, &a);
        else
                return wait_for(l, &a);
        return LOOP_CONTINUE;
}

/* Returns 0 after LOOP_DONE, -EINTR without *e after a signal, or another negative errno. */
static int run_rounds(struct loop *l, struct error *e) {
        int k = LOOP_CONTINUE;

        while (k == LOOP_CONTINUE) {
                /* The last round may have released the file lock for its wait. */
                if ((k = lock_file(l, e)) < 0)
                        return k;
                if (stop)
                        return -EINTR;
                k = run_round(l, e);
        }
        return k < 0 ? k : 0;
}

int loop_service(struct runner *r, struct error *e) {
        struct loop l = { .runner = r };
        int k;

        signal(SIGTERM, on_signal);
        exchange_peer_status(r); /* a renewal may be waiting for it */
        k = run_rounds(&l, e);
        return k == -EINTR ? 0 : k;
}

int loop_request(struct runner *r, request_done_fn over, struct error *e) {
        struct loop l = { .runner = r, .over = over };
        int k;

        catch_signals();
        k = run_rounds(&l, e);
        if (k < 0) {
                cancel_request(r);
                if (k != -EINTR)
                        return k;
                return error_set(e, EXIT_FAILED, "interrupted%s", r->tried ? "" : "; nothing was started");
        }
        publish_end(r);
        runner_unlock(r);
        return 0;
}
