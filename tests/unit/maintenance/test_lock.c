/* One master's way through a step, as the story of its actions, and the budgets. The simulation has the rest
 * (tests/sim/turn_sim.c). "turn master-0" in the middle of a step: the holder is not silent. */
#include "agent/lifecycle/maintenance/lock.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define S(s) ((s) * UINT64_C(1000000))

/* A master whose caller does everything at once, and whose world answers as it should. */
struct host {
        struct lock_state lock_state;
        struct lock_facts facts;
        bool back_fails;
        char story[4096];
        size_t n;
};

static const struct lock_step_type new_scheduler = { .word = "new-scheduler",
                                                     .stops = LOCK_STOPS_CONTROLLERS };

static void host_init(struct host *h, enum lock_step step) {
        static const struct lock_journal none;

        *h = (struct host){ .facts = { .now_us = S(1000),
                                       .probed_us = S(1000),
                                       .read = LOCK_RECORD_READ,
                                       .healthy = true } };
        snprintf(h->facts.node, sizeof h->facts.node, "%s", "master-0");
        snprintf(h->facts.boot, sizeof h->facts.boot, "%s", "first");
        for (unsigned n = 0; n < 3; n++) {
                h->facts.masters[n] = (struct lock_master){
                        .self = n == 0, .voter = true, .in_sync = true, .answers = true, .reachable = true
                };
                snprintf(h->facts.masters[n].name, NODE_NAME_SIZE, "master-%u", n);
        }
        h->facts.n_masters = 3;
        h->facts.due = (struct lock_due){ .step = step, .change = "loopback 2027" };
        if (step == LOCK_STEP_ROLLOUT)
                h->facts.due.type = &new_scheduler;
        lock_init(&h->lock_state, &none);
}

static void tell(struct host *h, const char *what, const char *more) {
        h->n += (size_t)snprintf(h->story + h->n, sizeof h->story - h->n, "%s%s\n", what, more);
        assert_true(h->n < sizeof h->story);
}

static void perform(struct host *h, const struct lock_action *a) {
        struct lock_facts *f = &h->facts;

        switch (a->what) {
        case LOCK_WAIT:
                f->now_us = a->until_us;
                return;
        case LOCK_PROBE:
                return;
        case LOCK_WRITE_JOURNAL:
                tell(h, "journal ", lock_phase_word(a->journal.phase));
                return;
        case LOCK_PUT:
                assert_int_equal(a->revision, f->revision);
                tell(h, "turn ", *a->record.node ? a->record.node : "free");
                f->record = a->record;
                f->revision++;
                return;
        case LOCK_STANDBY_ON:
        case LOCK_STANDBY_OFF:
                f->standby = a->what == LOCK_STANDBY_ON;
                tell(h, "standby ", f->standby ? "on" : "off");
                return;
        case LOCK_ACT:
                tell(h, "ACT", "");
                f->step.effect = LOCK_DONE;
                return;
        case LOCK_FREE_SPACE:
                tell(h, "MAKE ROOM", "");
                f->masters[0].room = true;
                return;
        case LOCK_DISARM_ALARM:
                tell(h, "END ALARM", "");
                f->full = false;
                return;
        case LOCK_ROLL_BACK:
                if (h->back_fails) { /* and nothing is worth the story but how it ends */
                        f->now_us += S(60);
                        h->n = 0;
                        return;
                }
                tell(h, "TAKE BACK", "");
                f->step.effect = LOCK_DONE;
                f->step.check = LOCK_CHECK_PASSED;
                return;
        }
}

/* Until it waits for more than the next look. */
static void run(struct host *h, enum lock_why until) {
        struct lock_action a;

        for (unsigned k = 0; k < 500; k++) {
                h->facts.random++;
                lock_next(&h->lock_state, &h->facts, &a);
                if (a.what == LOCK_WAIT && a.why == until)
                        return;
                perform(h, &a);
                lock_answer(&h->lock_state, &a, LOCK_OK, h->facts.now_us);
                if (a.what == LOCK_WRITE_JOURNAL && a.journal.phase == LOCK_ROLLING_BACK)
                        h->facts.step.effect = LOCK_NOT_DONE;
                if (a.what == LOCK_WRITE_JOURNAL && a.journal.phase == LOCK_ENDING &&
                    a.journal.outcome == LOCK_VERIFIED)
                        h->facts.due = (struct lock_due){ 0 };
                h->facts.probed_us = h->facts.now_us;
        }
        fail_msg("it never waits for %u:\n%s", until, h->story);
}

static void test_restart_of_an_api_server(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_APISERVER);
        h.facts.step.check = LOCK_CHECK_PASSED;
        run(&h, LOCK_WHY_NOTHING);
        assert_string_equal(h.story,
                            "journal asking\nturn master-0\njournal ready\njournal ready\nstandby on\n"
                            "journal begun\nACT\njournal proving\nturn master-0\njournal ending\n"
                            "standby off\nturn free\njournal idle\n");
}

static void expect_next_probe(struct host *h, enum lock_why why, unsigned after_s) {
        struct lock_action a;

        lock_next(&h->lock_state, &h->facts, &a);
        assert_int_equal(a.what, LOCK_WAIT);
        assert_int_equal(a.why, why);
        assert_int_equal(a.until_us - h->facts.now_us, S(after_s));
}

/* The masters return from a power loss, which changes nothing in the lock's record. */
static void test_a_recovering_cluster_is_probed_often(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_MAINTENANCE);
        h.facts.due.by_command = true;
        h.facts.read = LOCK_RECORD_UNREAD;
        expect_next_probe(&h, LOCK_WHY_ETCD, 10);
        h.facts.read = LOCK_RECORD_READ;
        h.facts.masters[1].answers = h.facts.masters[2].answers = false;
        expect_next_probe(&h, LOCK_WHY_APISERVER, 10);
        h.facts.masters[1].answers = true;
        h.facts.masters[2].in_sync = false;
        expect_next_probe(&h, LOCK_WHY_VOTERS, 10);
        h.facts.due = (struct lock_due){ 0 };
        expect_next_probe(&h, LOCK_WHY_NOTHING, 60);
}

/* Also with two voters, and while the other has the turn. */
static void test_a_full_etcd_heals_without_a_put(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_NONE);
        h.facts.n_masters = 2;
        h.facts.record = (struct lock_record){ .node = "master-1", .stops = LOCK_STOPS_ETCD };
        h.facts.full = h.facts.paused = h.facts.masters[1].room = true;
        run(&h, LOCK_WHY_PAUSED);
        h.facts.paused = h.facts.masters[1].in_sync = false;
        run(&h, LOCK_WHY_FULL_SILENT);
        assert_string_equal(h.story, "");
        h.facts.masters[1].in_sync = true;
        run(&h, LOCK_WHY_NOTHING);
        assert_string_equal(h.story,
                            "journal idle\nstandby on\nMAKE ROOM\nstandby off\njournal idle\nEND ALARM\n");
}

static void test_two_voters_are_defragmented_by_command(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_DEFRAGMENT);
        h.facts.n_masters = 2;
        run(&h, LOCK_WHY_COMMAND);
        h.facts.due.by_command = h.facts.no_disk = true;
        run(&h, LOCK_WHY_DISK);
        h.facts.no_disk = false;
        h.facts.sending = true;
        run(&h, LOCK_WHY_SNAPSHOT);
        assert_string_equal(h.story, "");
        h.facts.sending = false;
        run(&h, LOCK_WHY_VERIFYING);
        assert_non_null(strstr(h.story, "standby on\njournal begun\nACT\n"));
}

static void test_what_is_refuted_is_taken_back_and_told(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_SCHEDULER);
        h.facts.due.can_roll_back = true;
        h.facts.step.check = LOCK_CHECK_FAILED;
        run(&h, LOCK_WHY_FAILED);
        assert_string_equal(h.story, "journal asking\nturn master-0\njournal ready\njournal begun\nACT\n"
                                     "journal proving\njournal taking-back\nturn master-0\nTAKE BACK\n"
                                     "turn master-0\njournal ending\nturn free\njournal later\n");
        assert_string_equal(lock_record_failure(&h.facts.record, "loopback 2027"), "master-0");
}

static void test_a_way_back_that_fails_waits_for_a_person(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_ROLLOUT);
        h.facts.due.can_roll_back = h.back_fails = true;
        h.facts.step.check = LOCK_CHECK_FAILED;
        run(&h, LOCK_WHY_HALTED);
        assert_int_equal(h.lock_state.journal.phase, LOCK_HALTED);
        h.facts.ended = true;
        run(&h, LOCK_WHY_FAILED);
        assert_string_equal(h.facts.record.node, "");
}

static void test_files_that_a_person_has_mended_stay(void **state) {
        (void)state;
        for (int back = 0; back < 2; back++) {
                struct host h;

                host_init(&h, LOCK_STEP_ROLLOUT);
                h.facts.due.can_roll_back = true;
                run(&h, LOCK_WHY_VERIFYING);
                if (back) {
                        h.lock_state.journal.phase = LOCK_ROLLING_BACK;
                        h.lock_state.journal.outcome = LOCK_FAILED_HERE;
                }
                h.facts.step.effect = LOCK_NOT_DONE;
                h.facts.step.drift = true;
                run(&h, LOCK_WHY_DRIFT);
                h.facts.ended = true;
                run(&h, back ? LOCK_WHY_FAILED : LOCK_WHY_NOTHING);
                assert_string_equal(h.facts.record.node, "");
                assert_null(strstr(h.story, "TAKE BACK"));
        }
}

static void test_no_automatic_step_begins_without_the_kubelet(void **state) {
        struct host h;

        (void)state;
        for (enum lock_step step = LOCK_STEP_CONTROLLER_MANAGER; step <= LOCK_STEP_DEFRAGMENT; step++) {
                host_init(&h, step);
                h.facts.stopped = "kubelet.service";
                run(&h, LOCK_WHY_STOPPED);
                assert_string_equal(h.story, "");
                h.facts.due.by_command = true;
                run(&h, LOCK_WHY_VERIFYING);
        }
}

static void test_no_automatic_step_begins_with_a_wrong_clock(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_CONTROLLER_MANAGER);
        h.facts.clock_wrong = true;
        run(&h, LOCK_WHY_CLOCK);
        assert_string_equal(h.story, "");
        h.facts.clock_wrong = false;
        run(&h, LOCK_WHY_VERIFYING);
}

static void test_a_stopped_unit_delays_the_verification_and_the_rollback(void **state) {
        static const enum lock_phase phases[] = { LOCK_VERIFYING, LOCK_ROLLING_BACK, LOCK_HALTED };
        struct host h;

        (void)state;
        for (size_t i = 0; i < sizeof phases / sizeof *phases; i++) {
                host_init(&h, LOCK_STEP_ROLLOUT);
                h.facts.due.can_roll_back = true;
                run(&h, LOCK_WHY_VERIFYING);
                h.lock_state.journal.phase = phases[i];
                h.facts.step = (struct lock_step_state){ .stopped = "kubelet.service" };
                h.facts.masters[0].answers = false;
                h.facts.probed_us = h.facts.now_us += S(3600);
                run(&h, phases[i] == LOCK_HALTED ? LOCK_WHY_HALTED : LOCK_WHY_STOPPED);
                assert_null(strstr(h.story, "TAKE BACK"));
                h.facts.step.stopped = NULL;
                run(&h, phases[i] == LOCK_HALTED ? LOCK_WHY_HALTED : LOCK_WHY_VERIFYING);
                assert_int_equal(h.lock_state.journal.phase, phases[i]);
                assert_int_equal(strstr(h.story, "TAKE BACK") != NULL, phases[i] != LOCK_VERIFYING);
        }
}

static void test_killed_after_the_stop_it_goes_on_with_the_proof(void **state) {
        struct lock_journal disk;
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_SCHEDULER);
        run(&h, LOCK_WHY_VERIFYING);
        disk = h.lock_state.journal;
        assert_int_equal(disk.phase, LOCK_VERIFYING);
        h.n = 0;
        lock_init(&h.lock_state, &disk);
        h.facts.step.check = LOCK_CHECK_PASSED;
        run(&h, LOCK_WHY_NOTHING);
        assert_string_equal(h.story,
                            "turn master-0\nturn master-0\njournal ending\nturn free\njournal idle\n");
}

static void test_a_dead_machine_keeps_its_turn_until_a_person_takes_it(void **state) {
        struct lock_action a;
        char text[400];
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_SCHEDULER);
        h.facts.record =
                (struct lock_record){ .number = 1, .node = "master-2", .id = 9, .stops = LOCK_STOPS_MACHINE };
        h.facts.revision = 5;
        h.facts.masters[2].reachable = h.facts.masters[2].answers = h.facts.masters[2].in_sync = false;
        run(&h, LOCK_WHY_DEAD);
        lock_next(&h.lock_state, &h.facts, &a);
        assert_true(lock_why_needs_operator(a.why));
        lock_why_text(&a, text, sizeof text);
        assert_string_equal(
                text, "master-2 is unreachable and holds the maintenance lock for a step that may stop the "
                      "machine. "
                      "Start master-2, or release its lock with `triarch maintenance end --node master-2`");
        lock_why_text(&a, text, 12);
        assert_string_equal(text, "master-2 is");

        assert_int_not_equal(lock_record_clear(&h.facts.record, "master-1", 0), 0);
        assert_int_equal(lock_record_clear(&h.facts.record, "master-2", h.lock_state.journal.seen), 0);
        h.facts.revision++;
        h.n = 0;
        run(&h, LOCK_WHY_VERIFYING);
        assert_string_equal(h.story,
                            "journal idle\njournal asking\nturn master-0\njournal ready\njournal begun\nACT\n"
                            "journal proving\n");
}

static void test_a_holder_without_its_etcd_member_is_named_with_a_remedy(void **state) {
        struct lock_action a;
        char text[400];
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_SCHEDULER);
        h.facts.record =
                (struct lock_record){ .number = 1, .node = "master-2", .id = 9, .stops = LOCK_STOPS_MACHINE };
        h.facts.revision = 5;
        h.facts.masters[2].answers = h.facts.masters[2].in_sync = false;
        run(&h, LOCK_WHY_LOCKED);
        run(&h, LOCK_WHY_STUCK);
        lock_next(&h.lock_state, &h.facts, &a);
        assert_true(lock_why_needs_operator(a.why));
        lock_why_text(&a, text, sizeof text);
        assert_string_equal(text, "master-2 holds the maintenance lock, and its etcd member is not in sync. "
                                  "Finish the maintenance on master-2, or repair that member");

        h.facts.masters[2].voter = false; /* an external etcd */
        lock_next(&h.lock_state, &h.facts, &a);
        assert_int_equal(a.why, LOCK_WHY_LOCKED);
        h.facts.masters[2].voter = h.facts.masters[2].in_sync = true;
        lock_next(&h.lock_state, &h.facts, &a);
        assert_int_equal(a.why, LOCK_WHY_LOCKED);
}

static void test_a_record_of_a_later_release_is_left_alone(void **state) {
        struct lock_action a;
        char text[200];
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_APISERVER);
        h.facts.read = LOCK_RECORD_NEWER;
        run(&h, LOCK_WHY_UNRECOGNIZED);
        assert_string_equal(h.story, "");
        lock_next(&h.lock_state, &h.facts, &a);
        lock_why_text(&a, text, sizeof text);
        assert_non_null(strstr(text, LOCK_KEY));
}

static void test_an_ending_step_names_the_record_of_a_later_release(void **state) {
        struct lock_action a;
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_APISERVER);
        lock_init(&h.lock_state, &(struct lock_journal){ .phase = LOCK_ENDING, .due = h.facts.due, .id = 1 });
        h.facts.read = LOCK_RECORD_NEWER;
        lock_next(&h.lock_state, &h.facts, &a);
        assert_int_equal(a.why, LOCK_WHY_UNRECOGNIZED);
        assert_string_equal(a.whom, LOCK_KEY);
}

/* Rule 14. */
static void test_applications_are_awaited_without_the_lock(void **state) {
        struct host h;

        (void)state;
        host_init(&h, LOCK_STEP_MAINTENANCE);
        h.facts.due.by_command = true;
        h.facts.applications_missing = true;
        run(&h, LOCK_WHY_APPLICATIONS);
        assert_string_equal(h.story, "");
        h.facts.applications_missing = false;
        run(&h, LOCK_WHY_VERIFYING);
        assert_non_null(strstr(h.story, "ACT"));
}

static void test_budgets(void **state) {
        static const struct {
                unsigned masters, answer, in_sync; /* the others that do */
                enum lock_step step;
                bool command, week;
                enum lock_why why;
        } t[] = {
                { 3, 0, 0, LOCK_STEP_FILES, false, false, LOCK_WHY_NOTHING },
                { 3, 0, 0, LOCK_STEP_CONTROLLER_MANAGER, false, false, LOCK_WHY_NOTHING },
                { 3, 0, 2, LOCK_STEP_APISERVER, false, false, LOCK_WHY_APISERVER },
                { 3, 1, 0, LOCK_STEP_APISERVER, false, false, LOCK_WHY_NOTHING },
                { 1, 0, 0, LOCK_STEP_APISERVER, false, false, LOCK_WHY_COMMAND },
                { 1, 0, 0, LOCK_STEP_APISERVER, true, false, LOCK_WHY_NOTHING },
                { 1, 0, 0, LOCK_STEP_APISERVER, false, true, LOCK_WHY_NOTHING },
                { 1, 0, 0, LOCK_STEP_ETCD, false, true, LOCK_WHY_COMMAND },
                { 3, 2, 1, LOCK_STEP_ETCD, true, false, LOCK_WHY_VOTERS },
                { 3, 2, 2, LOCK_STEP_ETCD, false, false, LOCK_WHY_NOTHING },
                { 3, 0, 2, LOCK_STEP_COMMAND, true, false, LOCK_WHY_APISERVER },
                { 5, 4, 2, LOCK_STEP_COMMAND, true, false, LOCK_WHY_VOTERS },
                { 5, 4, 3, LOCK_STEP_COMMAND, true, false, LOCK_WHY_NOTHING },
                { 2, 1, 1, LOCK_STEP_ETCD, false, false, LOCK_WHY_COMMAND },
                { 2, 1, 1, LOCK_STEP_ETCD, true, false, LOCK_WHY_NOTHING },
                { 2, 1, 0, LOCK_STEP_ETCD, true, false, LOCK_WHY_VOTERS },
                { 0, 0, 0, LOCK_STEP_APISERVER, true, true, LOCK_WHY_ETCD }, /* the list is not known */
        };

        (void)state;
        for (unsigned k = 0; k < sizeof t / sizeof t[0]; k++) {
                struct lock_due due = { .step = t[k].step,
                                        .by_command = t[k].command,
                                        .last_week = t[k].week };
                struct lock_facts f = { .n_masters = t[k].masters };
                const char *whom;

                for (unsigned n = 0; n < t[k].masters; n++) {
                        struct lock_master *m = &f.masters[n];

                        *m = (struct lock_master){ .self = n == 0, .voter = true };
                        m->answers = n > 0 && n <= t[k].answer;
                        m->in_sync = n > 0 && n <= t[k].in_sync;
                        snprintf(m->name, sizeof m->name, "master-%u", n);
                }
                if (lock_budget(&f, &due, &whom) != t[k].why)
                        fail_msg("row %u: %u", k, lock_budget(&f, &due, NULL));
                if (t[k].why == LOCK_WHY_VOTERS || t[k].why == LOCK_WHY_APISERVER)
                        assert_string_not_equal(whom, "");
        }
}

static void test_a_master_that_shuts_down_counts_as_down(void **state) {
        const struct lock_due api = { .step = LOCK_STEP_APISERVER },
                              defragment = { .step = LOCK_STEP_DEFRAGMENT, .by_command = true };
        struct host h;
        struct lock_master *m = h.facts.masters;
        const char *whom;

        (void)state;
        host_init(&h, LOCK_STEP_APISERVER);
        m[2].leaving = true;
        assert_int_equal(lock_budget(&h.facts, &api, NULL), LOCK_WHY_NOTHING);
        assert_int_equal(lock_budget(&h.facts, &defragment, &whom), LOCK_WHY_LEAVING);
        assert_string_equal(whom, m[2].name);
        m[1].answers = false;
        assert_int_equal(lock_budget(&h.facts, &api, NULL), LOCK_WHY_LEAVING);

        /* The restart of what is down already takes nothing away. */
        m[0].answers = m[0].in_sync = false;
        assert_int_equal(lock_budget(&h.facts, &defragment, NULL), LOCK_WHY_NOTHING);
}

static void test_a_witness_votes_and_is_no_other_api_server(void **state) {
        struct lock_due api = { .step = LOCK_STEP_APISERVER },
                        machine = { .step = LOCK_STEP_COMMAND, .by_command = true };
        struct host h;
        struct lock_master *m = h.facts.masters;
        const char *whom;

        (void)state;
        host_init(&h, LOCK_STEP_APISERVER);
        m[2].witness = true;
        m[2].answers = false;
        assert_int_equal(lock_budget(&h.facts, &machine, NULL), LOCK_WHY_NOTHING);
        m[1].answers = false;
        assert_int_equal(lock_budget(&h.facts, &api, &whom), LOCK_WHY_APISERVER);
        assert_string_equal(whom, "master-1");

        /* The only API server must not wait for another for ever. The votes still count. */
        m[1].witness = true;
        assert_int_equal(lock_budget(&h.facts, &api, NULL), LOCK_WHY_COMMAND);
        api.last_week = true;
        assert_int_equal(lock_budget(&h.facts, &api, NULL), LOCK_WHY_NOTHING);
        m[2].in_sync = false;
        assert_int_equal(lock_budget(&h.facts, &machine, NULL), LOCK_WHY_VOTERS);

        /* The witness itself stops no API server. */
        m[0].witness = true;
        m[1].witness = m[2].witness = false;
        assert_int_equal(lock_budget(&h.facts, &machine, NULL), LOCK_WHY_VOTERS);
        m[2].in_sync = true;
        assert_int_equal(lock_budget(&h.facts, &machine, NULL), LOCK_WHY_NOTHING);
}

static enum lock_do rollback_without_etcd(bool may_break_etcd, size_t n_masters) {
        static const struct lock_step_type etcd = { .word = "new-etcd", .stops = LOCK_STOPS_ETCD };
        struct lock_journal j = { .id = 7, .phase = LOCK_ROLLING_BACK, .standby = true };
        struct lock_action a;
        struct host h;

        host_init(&h, LOCK_STEP_NONE);
        j.due = (struct lock_due){ .step = LOCK_STEP_ROLLOUT, .type = &etcd, .can_roll_back = true };
        lock_init(&h.lock_state, &j);
        h.facts.read = LOCK_RECORD_UNREAD;
        h.facts.n_masters = n_masters;
        h.facts.step.may_break_etcd = may_break_etcd;
        lock_next(&h.lock_state, &h.facts, &a);
        return a.what;
}

static void test_a_step_that_broke_etcd_rolls_back_without_a_member_list(void **state) {
        (void)state;
        assert_int_equal(rollback_without_etcd(true, 0), LOCK_ROLL_BACK);
        assert_int_equal(rollback_without_etcd(false, 0), LOCK_STANDBY_ON);
        assert_int_equal(rollback_without_etcd(true, 3), LOCK_STANDBY_ON);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_restart_of_an_api_server),
                cmocka_unit_test(test_a_master_that_shuts_down_counts_as_down),
                cmocka_unit_test(test_a_witness_votes_and_is_no_other_api_server),
                cmocka_unit_test(test_a_full_etcd_heals_without_a_put),
                cmocka_unit_test(test_two_voters_are_defragmented_by_command),
                cmocka_unit_test(test_what_is_refuted_is_taken_back_and_told),
                cmocka_unit_test(test_a_way_back_that_fails_waits_for_a_person),
                cmocka_unit_test(test_files_that_a_person_has_mended_stay),
                cmocka_unit_test(test_killed_after_the_stop_it_goes_on_with_the_proof),
                cmocka_unit_test(test_a_dead_machine_keeps_its_turn_until_a_person_takes_it),
                cmocka_unit_test(test_a_holder_without_its_etcd_member_is_named_with_a_remedy),
                cmocka_unit_test(test_a_record_of_a_later_release_is_left_alone),
                cmocka_unit_test(test_an_ending_step_names_the_record_of_a_later_release),
                cmocka_unit_test(test_no_automatic_step_begins_without_the_kubelet),
                cmocka_unit_test(test_no_automatic_step_begins_with_a_wrong_clock),
                cmocka_unit_test(test_a_stopped_unit_delays_the_verification_and_the_rollback),
                cmocka_unit_test(test_applications_are_awaited_without_the_lock),
                cmocka_unit_test(test_budgets),
                cmocka_unit_test(test_a_recovering_cluster_is_probed_often),
                cmocka_unit_test(test_a_step_that_broke_etcd_rolls_back_without_a_member_list),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
