/* The trial of a new certificate, with real files and a TLS server that the test starts: taken, refused, and
 * killed or out of disk at each write. */
#include "agent/lifecycle/certs/serving.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "agent/lifecycle/maintenance/state.h"
#include "pki/renew.h"
#include "tests/unit/faults.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/pki_leaf.h"
#include "tests/unit/seed.h"
#include <sys/prctl.h>
#include <sys/wait.h>

#define DAY_S ((time_t)86400)
#define NAME  "apiserver"

enum habit { TAKES, KEEPS, BREAKS }; /* what the server does with another file than its first */

struct master {
        struct pki_params p;
        struct pki_leaf old;
        struct served_port port;
        struct serving t;
        pid_t server;
};

static bool has_old(const struct master *m) {
        return memcmp(fixture_leaf(&m->p, NAME).hash, m->old.hash, sizeof m->old.hash) == 0;
}

static void serve(const struct master *m, void *state, const struct kube_server *s, enum habit habit) {
        for (int fd; (fd = accept(s->listen_fd, NULL, NULL)) >= 0; close(fd)) {
                SSL *ssl = SSL_new(habit == TAKES ? server_tls(state) : s->tls);

                SSL_set_fd(ssl, fd);
                if (habit != BREAKS || has_old(m))
                        SSL_accept(ssl);
                SSL_free(ssl);
        }
}

/* The server is a process, as runs are forked beside it. */
static void start(struct master *m, void *state, enum habit habit, time_t left_s) {
        struct kube_server s;

        m->p = fixture_master(state, FIXTURE_NOW + 365 * DAY_S - left_s);
        m->old = fixture_leaf(&m->p, NAME);
        server_listen(&s, state, NULL);
        m->port = (struct served_port){ .address = "127.0.0.1", .port = s.port };
        if ((m->server = fork()) == 0) {
                prctl(PR_SET_PDEATHSIG, SIGKILL);
                serve(m, state, &s, habit);
                _exit(0);
        }
        assert_true(m->server > 0);
        close(s.listen_fd);
        SSL_CTX_free(s.tls);
}

static void stop_server(const struct master *m) {
        kill(m->server, SIGKILL);
        waitpid(m->server, NULL, 0);
}

static void begin_run(struct master *m) {
        static const struct due due;
        struct pki_leaf leaf = fixture_leaf(&m->p, NAME);

        m->t = (struct serving){ .p = &m->p, .due = &due };
        serving_add(&m->t, &leaf, &m->port);
}

static const char *end_run(struct master *m) {
        serving_wait(&m->t, 0);
        serving_evaluate(&m->t);
        return m->t.v[0].refusal;
}

/* As the service: signs while the old one is there. */
static const char *run(struct master *m) {
        struct pki_error e;

        begin_run(m);
        if (has_old(m))
                serving_renew(&m->t, NAME, &e);
        return end_run(m);
}

static bool others_wait(const struct master *m) {
        struct verification t = verify_file_load(m->p.root, NAME);
        struct pki_leaf leaf = fixture_leaf(&m->p, NAME);

        return verify_holds_others(&t, &leaf);
}

static bool wants_restart(const struct master *m) {
        struct verification t = verify_file_load(m->p.root, NAME);
        struct pki_leaf leaf = fixture_leaf(&m->p, NAME);

        return verify_wants_restart(&t, &leaf, &m->t.v[0].served, m->p.now);
}

static void test_taken(void **state) {
        struct master m;

        start(&m, *state, TAKES, 100 * DAY_S);
        assert_string_equal(run(&m), "");
        assert_false(has_old(&m) || others_wait(&m) || wants_restart(&m));
        assert_null(state_file_load(*state, "trial-" NAME ".json"));
        stop_server(&m);
}

static void test_kept_until_the_last_weeks(void **state) {
        struct master m;

        start(&m, *state, KEEPS, 15 * DAY_S);
        assert_non_null(strstr(run(&m), " still serves a certificate that expires on 20"));
        assert_true(has_old(&m) && others_wait(&m) && !wants_restart(&m));
        m.p.now += DAY_S;
        assert_non_null(strstr(run(&m), "The new certificate is kept"));
        assert_true(!has_old(&m) && wants_restart(&m));
        stop_server(&m); /* and it does not start with it */
        begin_run(&m);
        assert_true(serving_is_starting(&m.t));
        assert_non_null(strstr(run(&m), "has been closed since the renewal. The previous certificate was "
                                        "restored, but is not being served"));
        assert_true(has_old(&m));
}

static void test_broken_until_the_last_day(void **state) {
        struct master m;

        start(&m, *state, BREAKS, 3 * DAY_S);
        assert_non_null(strstr(run(&m), "has not completed a TLS handshake since the renewal. The previous "
                                        "certificate was restored and is being served"));
        m.p.now += DAY_S;
        assert_non_null(strstr(run(&m), "The new certificate is kept"));
        stop_server(&m);
}

/* At a boot there is nobody who could prove or refute anything. */
static void test_nobody_listens(void **state) {
        struct master m;

        start(&m, *state, TAKES, 100 * DAY_S);
        stop_server(&m);
        assert_string_equal(run(&m), "");
        assert_false(has_old(&m));
}

/* As with tls-cert-file: the port has never served this file. */
static void test_port_serves_another_file(void **state) {
        struct pki_error e;
        struct master m;

        start(&m, *state, KEEPS, 100 * DAY_S);
        assert_int_equal(pki_renew(&m.p, NAME, &e), PKI_RENEW_DONE);
        m.old = fixture_leaf(&m.p, NAME);
        m.p.now += 60;
        assert_string_equal(run(&m), "");
        assert_false(has_old(&m) || others_wait(&m) || wants_restart(&m));
        stop_server(&m);
}

static void test_renewal_is_verified_if_the_server_stalls_before_it(void **state) {
        struct master m;
        pid_t waker;

        start(&m, *state, BREAKS, 100 * DAY_S);
        kill(m.server, SIGSTOP);
        if ((waker = fork()) == 0) {
                sleep(2);
                _exit(kill(m.server, SIGCONT));
        }
        assert_non_null(strstr(run(&m), "The previous certificate was restored"));
        assert_true(has_old(&m) && others_wait(&m));
        assert_int_equal(waitpid(waker, NULL, 0), waker);
        stop_server(&m);
}

static void test_what_another_wrote_meanwhile_stays(void **state) {
        struct pki_error e;
        struct master m;

        start(&m, *state, KEEPS, 10 * DAY_S);
        begin_run(&m);
        assert_int_equal(serving_renew(&m.t, NAME, &e), PKI_RENEW_DONE);
        assert_true(others_wait(&m) && !wants_restart(&m));
        m.p.now += 60;
        assert_int_equal(pki_renew(&m.p, NAME, &e), PKI_RENEW_DONE);
        assert_string_equal(end_run(&m), "");
        assert_int_equal(fixture_leaf(&m.p, NAME).ends, m.p.now + 365 * DAY_S);
        assert_true(wants_restart(&m) && !others_wait(&m));
        stop_server(&m);
}

static void test_renewed_again_in_the_middle_of_a_trial(void **state) {
        struct pki_error e;
        struct master m;

        start(&m, *state, BREAKS, 100 * DAY_S);
        for (int i = 0; i < 2; i++, m.p.now += 60) {
                begin_run(&m);
                assert_int_equal(serving_renew(&m.t, NAME, &e), PKI_RENEW_DONE);
        }
        end_run(&m);
        assert_true(has_old(&m));
        stop_server(&m);
}

/* False: the run has fewer points. */
static bool run_into_fault(struct master *m, long point, bool full) {
        pid_t child = fork();
        int status;

        if (child == 0) {
                fault = (struct fault){ .countdown = point, .full = full, .log = -1 };
                run(m);
                _exit(fault.countdown == 1 ? ENOSPC : 0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(status == 0 || WTERMSIG(status) == SIGKILL || WEXITSTATUS(status) == ENOSPC);
        return status != 0;
}

static void stop_everywhere(void *state, bool full) {
        struct master m;
        long point = 1;

        start(&m, state, BREAKS, 100 * DAY_S);
        for (; point < 200; point++) {
                if (!test_sampled(point + full, 3))
                        continue;
                if (!run_into_fault(&m, point, full))
                        break;
                run(&m);
                if (!has_old(&m) || !others_wait(&m))
                        fail_msg("after point %ld the next run does not end the trial", point);
                verify_file_remove(state, NAME);
        }
        print_message("%ld points\n", point - 1);
        assert_uint_in_range(point, 20, 199);
        stop_server(&m);
}

static void test_killed_at_each_write(void **state) {
        stop_everywhere(*state, false);
}

static void test_disk_full_at_each_write(void **state) {
        stop_everywhere(*state, true);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_taken),
                tmp_test(test_kept_until_the_last_weeks),
                tmp_test(test_broken_until_the_last_day),
                tmp_test(test_nobody_listens),
                tmp_test(test_port_serves_another_file),
                tmp_test(test_renewal_is_verified_if_the_server_stalls_before_it),
                tmp_test(test_what_another_wrote_meanwhile_stays),
                tmp_test(test_renewed_again_in_the_middle_of_a_trial),
                tmp_test(test_killed_at_each_write),
                tmp_test(test_disk_full_at_each_write),
        };

        signal(SIGPIPE, SIG_IGN); /* of the servers here */
        return cmocka_run_group_tests_name("taken", tests, NULL, NULL);
}
