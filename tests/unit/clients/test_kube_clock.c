/* The comparison with the clock of an API server. The server's clock is shifted, and not the client's. */
#include "agent/base/clients/kube_clock.h"
#include "tests/unit/kube_server.h"
#include <math.h>
#include <signal.h>

constexpr time_t DAY_S = 86400;
constexpr double LIMIT_S = 60;

static struct kube_server server;
static time_t first_shift_s, later_shift_s; /* behind the first connection, and behind the others */

static void answer_with_date(SSL *ssl, time_t shift_s) {
        char request[4096], reply[128];
        struct timespec now; /* time() lags by a tick */
        struct tm date;

        if (SSL_accept(ssl) != 1 || !server_read(ssl, request, sizeof request))
                return;
        clock_gettime(CLOCK_REALTIME, &now);
        gmtime_r(&(time_t){ now.tv_sec + shift_s }, &date);
        strftime(reply, sizeof reply,
                 "HTTP/1.1 200 OK\r\nConnection: close\r\nDate: %a, %d %b %Y %T GMT\r\n\r\n", &date);
        server_write(ssl, reply);
}

static void *serve(void *) {
        int fd;

        for (int i = 0; (fd = accept(server.listen_fd, NULL, NULL)) >= 0; i++) {
                SSL *ssl = SSL_new(server.tls);

                SSL_set_fd(ssl, fd);
                answer_with_date(ssl, i == 0 ? first_shift_s : later_shift_s);
                SSL_free(ssl);
                close(fd);
        }
        return NULL;
}

/* Issues the certificates by the clock of a server that is `shift_s` ahead. */
static void make_cluster(void *root, time_t shift_s) {
        struct pki_params p = fixture_params(root);
        struct fixture_log log;

        p.advertise_address = "127.0.0.1";
        p.now = time(NULL) + shift_s;
        assert_int_equal(fixture_all(&p, &log, &(struct pki_error){}), 0);
        first_shift_s = later_shift_s = shift_s;
}

static bool differs(void *server_root, void *client_root, double *ret_ahead_s) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char path[PATH_MAX];
        bool result;

        server_listen(&server, server_root, NULL);
        SSL_CTX_set_verify(server.tls, SSL_VERIFY_NONE, NULL); /* it would use the unshifted clock */
        assert_int_equal(pthread_create(&server.thread, NULL, serve, NULL), 0);
        assert_int_equal(kube_open(tmp_path(client_root, KUBE_DIR "/admin.conf", path), server.url, &k, NULL),
                         0);
        result = kube_clock_differs(k, LIMIT_S, ret_ahead_s);
        server_stop(&server);
        return result;
}

static void assert_measures(void *root, time_t shift_s) {
        double ahead_s = 0;

        make_cluster(root, shift_s);
        assert_true(differs(root, root, &ahead_s));
        assert_true(fabs(ahead_s + (double)shift_s) < 2);
}

static void test_a_clock_for_which_the_certificate_is_not_valid_yet(void **state) {
        assert_measures(*state, 2 * DAY_S);
}

static void test_a_clock_for_which_the_certificate_has_expired(void **state) {
        assert_measures(*state, -400 * DAY_S);
}

static void test_a_difference_within_the_limit(void **state) {
        make_cluster(*state, 30);
        assert_false(differs(*state, *state, &(double){}));
}

static void test_one_wrong_master_behind_a_load_balancer(void **state) {
        make_cluster(*state, 0);
        first_shift_s = DAY_S;
        assert_false(differs(*state, *state, &(double){}));
}

static void test_the_server_of_another_cluster_is_not_believed(void **state) {
        char other[PATH_MAX];

        assert_int_equal(mkdir(tmp_path(*state, "/other", other), 0700), 0);
        make_cluster(*state, 0);
        make_cluster(other, DAY_S);
        assert_false(differs(other, *state, &(double){}));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_clock_for_which_the_certificate_is_not_valid_yet),
                tmp_test(test_a_clock_for_which_the_certificate_has_expired),
                tmp_test(test_a_difference_within_the_limit),
                tmp_test(test_one_wrong_master_behind_a_load_balancer),
                tmp_test(test_the_server_of_another_cluster_is_not_believed),
        };

        (void)signal(SIGPIPE, SIG_IGN);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
