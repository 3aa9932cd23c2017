/* Enrolment with a peer that is not ours: a server that tampers with the payload, a joiner whose proof is
 * another's, whose messages are wrong or who speaks no TLS. */
#include "agent/base/common/monotonic.h"
#include "tests/unit/enroll_pair.h"

/* ---- servers ---- */

struct impostor {
        struct setup *s;
        int fd;
        int flip;      /* bit of the sealed payload, -1: none */
        bool other_ca; /* the payload names another CA */
};

static void impostor_seal(struct impostor *im, const struct pki_transcript *t, struct enroll_grant *g) {
        struct enroll_payload b = { .config = strdup("") };
        uint8_t kp[PKI_KP_SIZE];
        char path[PATH_MAX], *text;
        size_t size;

        for (size_t i = 0; i < ENROLL_ENTRIES; i++) {
                world_path(&im->s->w,
                           i == ENROLL_CA_CRT && im->other_ca ? "/etc/kubernetes/pki/etcd/ca.crt"
                                                              : "/etc/kubernetes/pki/ca.crt",
                           path);
                assert_int_equal(file_read(path, 65536, &b.entries[i], &size), 0);
        }
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        assert_int_equal(pki_token_kp(im->s->token, kp), 0);
        assert_int_equal(pki_payload_seal(kp, t, text, size, &g->sealed, &g->size), 0);
        if (im->flip >= 0)
                g->sealed[(size_t)im->flip / 8 % g->size] ^= (uint8_t)(1 << im->flip % 8);
        free(text);
        enroll_payload_done(&b);
}

static void *impostor_thread(void *userdata) {
        struct impostor *im = userdata;
        struct enroll_message m = { .type = ENROLL_HELLO };
        struct pki_transcript t = { .cluster_id = im->s->w.server.cluster_id };
        struct enroll_request q;
        struct tls_conn c;

        if (tls_conn_open(&c, im->s->w.server.ctx, im->fd, true, 5000, NULL) < 0 ||
            enroll_conn_exporter(&c, t.exporter) < 0 || enroll_conn_send(&c, &m, NULL) < 0 ||
            enroll_conn_recv(&c, &m, NULL) < 0)
                return NULL;
        q = m.request;
        t.token_id = q.token_id;
        t.role = enroll_role_name(q.role);
        t.csr = q.csr;
        t.node_name = q.node_name;
        t.node_address = q.node_address;
        t.clock_ns = q.clock_ns;
        memcpy(t.joiner_pub, q.joiner_pub, sizeof t.joiner_pub);
        m = (struct enroll_message){ .type = ENROLL_GRANT };
        impostor_seal(im, &t, &m.grant);
        (void)enroll_conn_send(&c, &m, NULL);
        enroll_message_done(&m);
        tls_conn_close(&c);
        close(im->fd);
        return NULL;
}

static int ask_impostor(struct setup *s, int flip, bool other_ca) {
        struct impostor im = { .s = s, .flip = flip, .other_ca = other_ca };
        pthread_t thread;
        int fds[2];

        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        im.fd = fds[0];
        assert_int_equal(pthread_create(&thread, NULL, impostor_thread, &im), 0);
        s->j.e = (struct error){ 0 };
        s->j.r = enroll_request_payload(fds[1], &s->j.joiner, &s->j.result, &s->j.e);
        close(fds[1]);
        pthread_join(thread, NULL);
        return s->j.r;
}

static void test_tampered_bundle_is_not_used(void **state) {
        static const int bits[] = { 0, 255, 256, 352, 1000, 8191 };
        struct setup *s = begin(state, 1);

        assert_int_equal(ask_impostor(s, -1, false), 0);
        joining_done(&s->j);
        for (size_t i = 0; i < ARRAY_SIZE(bits); i++) {
                assert_int_equal(ask_impostor(s, bits[i], false), -EBADMSG);
                assert_true(s->j.result.sent);
                assert_null(s->j.result.payload.config);
        }
        end(s);
}

static void test_bundle_of_another_ca_is_not_used(void **state) {
        struct setup *s = begin(state, 1);

        assert_int_equal(ask_impostor(s, -1, true), -EBADMSG);
        assert_null(s->j.result.payload.entries[ENROLL_CA_KEY]);
        end(s);
}

/* ---- joiners ---- */

struct raw {
        struct setup *s;
        struct tls_trust trust;
        SSL_CTX *ctx;
        struct tls_conn c;
        struct serving serving;
        pthread_t thread;
        int fd;
};

static void raw_open(struct raw *r, struct setup *s) {
        struct enroll_message hello;
        int fds[2];

        *r = (struct raw){ .s = s, .trust = { .pins = s->w.pins } };
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        r->serving = (struct serving){ &s->w, &s->j, fds[0] };
        r->fd = fds[1];
        assert_int_equal(pthread_create(&r->thread, NULL, serve_thread, &r->serving), 0);
        assert_int_equal(tls_context_client(&r->trust, &r->ctx, NULL), 0);
        assert_int_equal(tls_conn_open(&r->c, r->ctx, r->fd, false, 5000, NULL), 0);
        assert_int_equal(enroll_conn_recv(&r->c, &hello, NULL), 0);
        assert_int_equal(hello.type, ENROLL_HELLO);
}

static void raw_close(struct raw *r) {
        tls_conn_close(&r->c);
        close(r->fd);
        pthread_join(r->thread, NULL);
        SSL_CTX_free(r->ctx);
}

static struct enroll_request prove(struct raw *r) {
        struct setup *s = r->s;
        struct enroll_request q = { .node_name = "n2",
                                    .node_address = JOINER_ADDRESS,
                                    .clock_ns = enroll_clock_now(0) };
        struct pki_transcript t = { .cluster_id = s->w.server.cluster_id,
                                    .token_id = q.token_id,
                                    .role = "master",
                                    .csr = "",
                                    .node_name = q.node_name,
                                    .node_address = q.node_address,
                                    .clock_ns = q.clock_ns };
        uint8_t kp[PKI_KP_SIZE];

        snprintf(q.token_id, sizeof q.token_id, "%.6s", s->token);
        memcpy(q.joiner_pub, s->j.joiner.pub, sizeof q.joiner_pub);
        memcpy(t.joiner_pub, s->j.joiner.pub, sizeof t.joiner_pub);
        assert_int_equal(enroll_conn_exporter(&r->c, t.exporter), 0);
        assert_int_equal(pki_token_kp(s->token, kp), 0);
        assert_int_equal(pki_proof_make(kp, &t, q.proof), 0);
        return q;
}

static enum enroll_code ask_with(struct setup *s, struct enroll_request q) {
        struct enroll_message m = { .type = ENROLL_REQUEST, .request = q };
        struct raw r;

        raw_open(&r, s);
        assert_int_equal(enroll_conn_send(&r.c, &m, NULL), 0);
        assert_int_equal(enroll_conn_recv(&r.c, &m, NULL), 0);
        raw_close(&r);
        assert_int_equal(m.type, ENROLL_REFUSAL);
        return m.refusal.code;
}

static void test_proof_is_bound_to_the_connection(void **state) {
        struct setup *s = begin(state, 1);
        struct enroll_request q;
        struct raw r;

        raw_open(&r, s);
        q = prove(&r);
        raw_close(&r);
        assert_int_equal(ask_with(s, q), ENROLL_DENIED);
        assert_int_equal(s->j.outcome, ENROLL_OUT_WRONG);
        end(s);
}

static void test_every_field_is_under_the_proof(void **state) {
        struct setup *s = begin(state, 2);

        for (unsigned i = 0; i < 7; i++) {
                struct enroll_message m = { .type = ENROLL_REQUEST };
                struct enroll_request *q = &m.request;
                struct raw r;

                raw_open(&r, s);
                *q = prove(&r);
                if (i == 1)
                        snprintf(q->node_name, sizeof q->node_name, "n3");
                else if (i == 2)
                        snprintf(q->node_address, sizeof q->node_address, "172.18.0.156");
                else if (i == 3)
                        q->clock_ns++;
                else if (i == 4)
                        q->joiner_pub[0] ^= 1;
                else if (i == 5)
                        q->proof[31] ^= 1;
                else if (i == 6) {
                        q->role = ENROLL_WORKER;
                        snprintf(q->csr, sizeof q->csr, "x");
                }
                assert_int_equal(enroll_conn_send(&r.c, &m, NULL), 0);
                assert_int_equal(enroll_conn_recv(&r.c, &m, NULL), 0);
                raw_close(&r);
                assert_int_equal(m.type, i == 0 ? ENROLL_GRANT : ENROLL_REFUSAL);
                if (i > 0)
                        assert_int_equal(m.refusal.code, ENROLL_DENIED);
                enroll_message_done(&m);
        }
        end(s);
}

static void test_malformed_request_is_told(void **state) {
        struct setup *s = begin(state, 1);
        struct enroll_message m = { .type = ENROLL_HELLO };
        struct raw r;

        raw_open(&r, s);
        assert_int_equal(enroll_conn_send(&r.c, &m, NULL), 0);
        assert_int_equal(enroll_conn_recv(&r.c, &m, NULL), 0);
        raw_close(&r);
        assert_int_equal(m.type, ENROLL_REFUSAL);
        assert_int_equal(m.refusal.code, ENROLL_MALFORMED);
        end(s);
}

/* Before the proof nothing that costs memory is taken in: a long message is refused by its length. */
static void test_long_request_is_not_read(void **state) {
        struct setup *s = begin(state, 1);
        uint8_t header[TLS_HEADER];
        struct enroll_message m;
        struct raw r;
        size_t done;

        tls_header_put(header, ENROLL_REQUEST_MAX + 1);
        raw_open(&r, s);
        assert_int_equal(SSL_write_ex(r.c.ssl, header, sizeof header, &done), 1);
        assert_int_equal(enroll_conn_recv(&r.c, &m, NULL), 0);
        raw_close(&r);
        assert_int_equal(m.type, ENROLL_REFUSAL);
        assert_int_equal(m.refusal.code, ENROLL_MALFORMED);
        end(s);
}

/* Who talks on after a wrong try cannot put its counting off. */
static void test_wrong_try_that_talks_on_is_counted(void **state) {
        static const uint8_t noise[1024];
        struct setup *s = begin(state, 1);
        struct enroll_message m = { .type = ENROLL_REQUEST };
        int64_t start = monotonic_us();
        struct raw r;
        size_t done;

        raw_open(&r, s);
        m.request = prove(&r);
        m.request.proof[0] ^= 1;
        assert_int_equal(enroll_conn_send(&r.c, &m, NULL), 0);
        while (SSL_write_ex(r.c.ssl, noise, sizeof noise, &done) == 1 ||
               SSL_get_error(r.c.ssl, 0) == SSL_ERROR_WANT_WRITE)
                if (monotonic_us() - start > 10000000)
                        break;
        raw_close(&r);
        print_message("a wrong try that talks on was over after %d ms\n",
                      (int)((monotonic_us() - start) / 1000));
        assert_int_equal(s->j.outcome, ENROLL_OUT_WRONG);
        assert_true(monotonic_us() - start < 5000000);
        end(s);
}

static void test_peer_that_speaks_no_tls(void **state) {
        struct setup *s = begin(state, 1);
        pthread_t thread;
        int fds[2];

        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        struct serving serving = { &s->w, &s->j, fds[0] };
        assert_int_equal(pthread_create(&thread, NULL, serve_thread, &serving), 0);
        assert_true(write(fds[1], "GET / HTTP/1.0\r\n\r\n", 18) == 18);
        pthread_join(thread, NULL);
        close(fds[1]);
        assert_int_equal(s->j.outcome, ENROLL_OUT_BROKEN);
        end(s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_tampered_bundle_is_not_used),
                tmp_test(test_bundle_of_another_ca_is_not_used),
                tmp_test(test_proof_is_bound_to_the_connection),
                tmp_test(test_every_field_is_under_the_proof),
                tmp_test(test_malformed_request_is_told),
                tmp_test(test_long_request_is_not_read),
                tmp_test(test_wrong_try_that_talks_on_is_counted),
                tmp_test(test_peer_that_speaks_no_tls),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
