#include "agent/cli/upkeep_request.h"
#include "agent/base/clean.h"
#include "agent/base/wait.h"
#include "agent/cli/upkeep_common.h"
#include <errno.h>

enum { LOCK_PAUSE_MS = 500, GIVE_BACK_MS = 20000, FAILED_MS = 2000 };

static volatile sig_atomic_t stop;

static void on_signal(int number) {
        stop = number;
}

/* What nohup ignores stays ignored. */
static void catch_signals(void) {
        static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                if (signal(numbers[i], on_signal) == SIG_IGN)
                        signal(numbers[i], SIG_IGN);
        signal(SIGPIPE, SIG_IGN); /* a connection that broke: the turn is still to be given back */
}

/* On stderr: the other stream is the command's. Each reason once. */
static void tell(char last[1024], const char *text) {
        if (strcmp(last, text) != 0)
                clean_line(stderr, "triarch: %s", text);
        snprintf(last, 1024, "%s", text);
}

/* The service has the journal for moments, another command as long as it waits. */
static int lock(struct runner *r, char last[1024], struct error *e) {
        struct waiting w = wait_begin(UINT64_C(3000000), LOCK_PAUSE_MS);
        int k;

        while ((k = runner_lock(r, e)) == -EBUSY && !stop) {
                if (wait_is_over(&w))
                        tell(last, "waits for another triarch that is at work on this machine");
                wait_pause(LOCK_PAUSE_MS);
        }
        return stop ? -EINTR : k;
}

/* Nothing was begun: the turn goes back, if it was taken, and the address may come again. */
static void give_back(struct runner *r) {
        struct waiting w = wait_begin(GIVE_BACK_MS * UINT64_C(1000), 0);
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

/* Or is about to have it, for this command. */
static bool has_turn(const struct runner *r) {
        return r->lock_state.journal.phase == LOCK_ASKING || r->lock_state.journal.phase == LOCK_READY ||
               r->lock_state.journal.rescue;
}

/* Until the command has begun: 0. -EINTR: a signal came before. */
static int take_turn(struct runner *r, request_done_fn over, struct error *e) {
        char last[1024] = "", text[1024];
        struct lock_action a, said = { 0 };
        struct error unused;
        int k = lock(r, last, e);

        while (k == 0 && !stop) {
                enum lock_result result = runner_round(r, &a, e);

                if ((k = over(r, &a, result, e)) != 0)
                        break;
                if (result != LOCK_OK) {
                        if (a.what != LOCK_PUT) { /* the next look tells who was faster */
                                tell(last, e->message);
                                runner_publish_state(r, e->message);
                        }
                        runner_wait(r, upkeep_now_us() + FAILED_MS * UINT64_C(1000), &stop);
                } else if (a.what == LOCK_WAIT) {
                        upkeep_why_text(r, &a, text, sizeof text);
                        if (!upkeep_same_why(&said, &a))
                                tell(last, text);
                        runner_publish_state(r, text);
                        if (!has_turn(r)) /* `end` is what it may be waiting for */
                                runner_unlock(r);
                        runner_wait(r, a.until_us, &stop);
                        if (r->lock < 0)
                                k = lock(r, last, e);
                } else if (a.what == LOCK_WRITE_JOURNAL) {
                        runner_publish_state(r, "");
                        /* It ends what this leaves, should it be killed. */
                        if (a.journal.phase == LOCK_ASKING || a.journal.rescue)
                                upkeep_start_service(&unused);
                }
        }
        return k < 0 ? k : k > 0 ? 0 : -EINTR;
}

int request_follow(struct runner *r, request_done_fn over, struct error *e) {
        int k;

        catch_signals();
        if ((k = take_turn(r, over, e)) < 0) {
                give_back(r);
                return k == -EINTR ? error_set(e, EXIT_FAILED, "interrupted%s",
                                               r->tried ? "" : ", nothing was begun")
                                   : k;
        }
        runner_publish_state(r, "");
        runner_unlock(r);
        return 0;
}
