/* Which certificate a port serves, asked of servers that the test starts. */
#include "agent/base/clients/served.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/pki_leaf.h"
#include <poll.h>
#include <signal.h>

static const char *const nothing[] = { "HTTP/1.1 200 OK\r\n\r\n", NULL };

static struct served_port port_of(uint16_t port) {
        return (struct served_port){ .address = "127.0.0.1", .port = port };
}

static struct pki_leaf leaf_of(void *state, const char *name) {
        const struct pki_params p = fixture_params(state);

        return fixture_leaf(&p, name);
}

static void expect(const struct served *s, const struct pki_leaf *leaf) {
        assert_int_equal(s->state, SERVED_CERT);
        assert_int_equal(s->ends, leaf->ends);
        assert_memory_equal(s->hash, leaf->hash, sizeof s->hash);
}

/* The file was renewed, and the server has not read it yet. */
static void test_the_one_served_not_the_file(void **state) {
        struct pki_params p = fixture_params(*state);
        struct pki_leaf old, new;
        struct kube_server server;
        struct served_port port;
        struct fixture_log log;
        struct served got;
        char path[PATH_MAX];
        struct pki_error e;

        server_make_pki(*state);
        old = leaf_of(*state, "apiserver");
        server_start(&server, *state, nothing);
        port = port_of(server.port);
        served_fetch(&port, 1, 10000, &got);
        expect(&got, &old);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/apiserver.crt", path)), 0);
        p.now = time(NULL);
        p.advertise_address = "127.0.0.1";
        p.leaf_s = 86400;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        new = leaf_of(*state, "apiserver");
        assert_memory_not_equal(old.hash, new.hash, sizeof old.hash);
        served_fetch(&port, 1, 10000, &got);
        expect(&got, &old);
        server_stop(&server);
}

/* It shows what it has before it refuses whoever has none, in either version of TLS. */
static void test_a_server_that_wants_a_certificate(void **state) {
        static const int versions[] = { TLS1_2_VERSION, TLS1_3_VERSION };
        struct pki_leaf leaf;

        server_make_pki(*state);
        leaf = leaf_of(*state, "apiserver");
        for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
                struct kube_server server;
                struct served_port port;
                struct served got;

                server_listen(&server, *state, nothing);
                SSL_CTX_set_verify(server.tls, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
                SSL_CTX_set_max_proto_version(server.tls, versions[i]);
                assert_int_equal(pthread_create(&server.thread, NULL, server_run, &server), 0);
                port = port_of(server.port);
                served_fetch(&port, 1, 10000, &got);
                expect(&got, &leaf);
                tmp_path(*state, "/etc/triarch/pki/healthcheck-client.crt", port.crt);
                tmp_path(*state, "/etc/triarch/pki/healthcheck-client.key", port.key);
                served_fetch(&port, 1, 10000, &got);
                expect(&got, &leaf);
                server_stop(&server);
        }
}

static pthread_barrier_t both;

/* Answers nobody before the other server has been asked, too. */
static void *run_when_both_are_asked(void *arg) {
        struct kube_server *s = arg;
        struct pollfd asked = { .fd = s->listen_fd, .events = POLLIN };

        poll(&asked, 1, -1);
        pthread_barrier_wait(&both);
        return server_run(s);
}

static void test_side_by_side(void **state) {
        struct kube_server servers[2], closed;
        struct served_port ports[3];
        struct served got[3];
        struct pki_leaf leaf;

        server_make_pki(*state);
        leaf = leaf_of(*state, "apiserver");
        server_listen(&closed, *state, nothing);
        ports[2] = port_of(closed.port);
        assert_int_equal(pthread_barrier_init(&both, NULL, 2), 0);
        for (size_t i = 0; i < 2; i++) {
                struct kube_server *s = &servers[i];

                server_listen(s, *state, nothing);
                ports[i] = port_of(s->port);
                assert_int_equal(pthread_create(&s->thread, NULL, run_when_both_are_asked, s), 0);
        }
        close(closed.listen_fd);
        served_fetch(ports, 3, 10000, got);
        expect(&got[0], &leaf);
        expect(&got[1], &leaf);
        assert_int_equal(got[2].state, SERVED_CLOSED);
        for (size_t i = 0; i < 2; i++)
                server_stop(&servers[i]);
        SSL_CTX_free(closed.tls);
        pthread_barrier_destroy(&both);
}

/* It takes connections, and no more. */
static void test_a_server_that_says_nothing(void **state) {
        struct kube_server silent;
        struct served_port port;
        struct served got;

        server_make_pki(*state);
        server_listen(&silent, *state, nothing);
        port = port_of(silent.port);
        served_fetch(&port, 1, 20, &got);
        assert_int_equal(got.state, SERVED_SILENT);
        close(silent.listen_fd);
        SSL_CTX_free(silent.tls);
}

static void test_which_port(void **state) {
        char dir[] = "/etc/kubernetes/pki", address[] = "10.0.0.1";
        struct config c = { .cert_dir = dir, .bind_port = 7443 };
        struct served_port port;

        (void)state;
        assert_true(served_port_of(&c, "apiserver", &port));
        assert_string_equal(port.address, "127.0.0.1");
        assert_int_equal(port.port, 7443);
        assert_string_equal(port.crt, "");
        c.advertise_address = address;
        assert_true(served_port_of(&c, "etcd-peer", &port));
        assert_string_equal(port.address, address);
        assert_int_equal(port.port, 2380);
        assert_string_equal(port.crt, "/etc/kubernetes/pki/etcd/healthcheck-client.crt");
        assert_true(served_port_of(&c, "kubelet-server", &port));
        assert_false(served_port_of(&c, "enroll", &port));
        assert_false(served_port_of(&c, "admin.conf", &port));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_the_one_served_not_the_file),
                tmp_test(test_a_server_that_wants_a_certificate),
                tmp_test(test_side_by_side),
                tmp_test(test_a_server_that_says_nothing),
                cmocka_unit_test(test_which_port),
        };

        signal(SIGPIPE, SIG_IGN); /* of the servers here */
        return cmocka_run_group_tests(tests, NULL, NULL);
}
