#include "agent/cli/upkeep_request.h"
#include "agent/base/clean.h"
#include "agent/base/wait.h"
#include "agent/cli/upkeep_common.h"
#include "agent/maintenance/control.h"
#include "agent/maintenance/runner_text.h"
#include <errno.h>

enum { LOCK_PAUSE_MS = 500, CANCEL_MS = 20000, FAILED_MS = 2000 };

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

/* Prints a line unless it repeats the previous one. Uses standard error, because standard output belongs
 * to the operator's command. */
static void print_once(char last[1024], const char *text) {
        if (strcmp(last, text) != 0)
                clean_line(stderr, "triarch: %s", text);
        snprintf(last, 1024, "%s", text);
}

/* Waits for the file lock on the journal. The service holds it only briefly, but another command may hold
 * it for as long as that command waits. */
static int lock_file(struct runner *r, char last[1024], struct error *e) {
        struct waiting w = wait_begin(UINT64_C(3000000), LOCK_PAUSE_MS);
        int k;

        while ((k = runner_lock(r, e)) == -EBUSY && !stop) {
                if (wait_is_over(&w))
                        print_once(last, "waiting for another triarch process on this machine");
                wait_pause(LOCK_PAUSE_MS);
        }
        return stop ? -EINTR : k;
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
               !wait_is_over(&w) && !stop)
                if (runner_round(r, &a, &e) != LOCK_OK || a.what == LOCK_WAIT)
                        wait_pause(FAILED_MS);
        if (r->lock >= 0 && !r->facts.full)
                runner_publish_state(r, "");
        runner_unlock(r);
        if (r->lock_state.journal.phase != LOCK_IDLE || r->lock_state.journal.rescue)
                upkeep_start_service(&e);
}

/* Returns whether this command holds the maintenance lock or is about to acquire it. */
static bool holds_lock(const struct runner *r) {
        return r->lock_state.journal.phase == LOCK_ASKING || r->lock_state.journal.phase == LOCK_READY ||
               r->lock_state.journal.rescue;
}

/* Runs rounds until the requested step has started, then returns 0. Returns -EINTR if a signal arrives
 * first. */
static int start_request(struct runner *r, request_done_fn over, struct error *e) {
        char last[1024] = "", text[1024];
        struct lock_action a, reported = { 0 };
        struct error unused;
        int k = lock_file(r, last, e);

        while (k == 0 && !stop) {
                enum lock_result result = runner_round(r, &a, e);

                if ((k = over(r, &a, result, e)) != 0)
                        break;
                if (result != LOCK_OK) {
                        if (a.what != LOCK_PUT) { /* the next probe shows who won the race */
                                print_once(last, e->message);
                                runner_publish_state(r, e->message);
                        }
                        runner_wait(r, upkeep_now_us() + FAILED_MS * UINT64_C(1000), &stop);
                } else if (a.what == LOCK_WAIT) {
                        upkeep_why_text(r, &a, text, sizeof text);
                        if (!upkeep_same_why(&reported, &a))
                                print_once(last, text);
                        runner_publish_state(r, text);
                        if (!holds_lock(r)) /* it may be waiting for `maintenance end` */
                                runner_unlock(r);
                        runner_wait(r, a.until_us, &stop);
                        if (r->lock < 0)
                                k = lock_file(r, last, e);
                } else if (a.what == LOCK_WRITE_JOURNAL) {
                        runner_publish_state(r, "");
                        /* The service cleans up if this process is killed. */
                        if (a.journal.phase == LOCK_ASKING || a.journal.rescue)
                                upkeep_start_service(&unused);
                }
        }
        return k < 0 ? k : k > 0 ? 0 : -EINTR;
}

int request_follow(struct runner *r, request_done_fn over, struct error *e) {
        int k;

        catch_signals();
        if ((k = start_request(r, over, e)) < 0) {
                cancel_request(r);
                return k == -EINTR ? error_set(e, EXIT_FAILED, "interrupted%s",
                                               r->tried ? "" : "; nothing was started")
                                   : k;
        }
        runner_publish_state(r, "");
        runner_unlock(r);
        return 0;
}
