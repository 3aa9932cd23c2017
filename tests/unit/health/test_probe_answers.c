/* What answers mean to the probes, and what is told of them: of an API server, etcd and chronyd. */
#include "agent/failover/health/kubelet_probe.h"
#include "agent/failover/health/probe_takeover.h"
#include "pki/cert.h"
#include "pki/key.h"
#include "tests/unit/probe_server.h"
#include <poll.h>

/* ---- on text ---- */

static void test_etcd_metrics(void **state) {
        static const struct {
                const char *text;
                struct etcd_facts want;
        } v[] = {
                { "etcd_server_has_leader 1\netcd_server_is_leader 0\netcd_server_is_learner 1\n",
                  { ETCD_FLAG_YES, ETCD_FLAG_NO, ETCD_FLAG_YES } },
                { "", { -1, -1, -1 } },
                { "etcd_server_has_leader 1", { -1, -1, -1 } }, /* cut off: no line */
                { "etcd_server_has_leader 10\netcd_server_has_leader_x 1\nxetcd_server_has_leader 1\n",
                  { -1, -1, -1 } },
                { "# HELP etcd_server_has_leader 1\n\n\netcd_server_has_leader 0\n",
                  { ETCD_FLAG_NO, -1, -1 } },
        };
        struct etcd_facts f;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
                etcd_metrics_parse(v[i].text, strlen(v[i].text), &f);
                assert_memory_equal(&f, &v[i].want, sizeof f);
        }
}

static void test_etcd_health(void **state) {
        static const struct {
                unsigned status;
                const char *body;
                enum health_outcome want;
                const char *detail;
        } v[] = {
                { 200, "{\"health\":\"true\"}", HEALTH_OK, "healthy" },
                { 200, "{\"health\":\"true\",\"reason\":\"\"}", HEALTH_OK, "healthy" },
                { 503, "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}", HEALTH_ERROR,
                  "not healthy: RAFT NO LEADER" },
                { 503, "{\"health\":\"false\"}", HEALTH_ERROR, "not healthy (HTTP 503)" },
                { 503, "{\"health\":\"true\"}", HEALTH_ERROR, "not healthy (HTTP 503)" },
                { 200, "", HEALTH_ERROR, "not healthy (HTTP 200)" },
                { 200, "{\"health\":true}", HEALTH_ERROR, "not healthy (HTTP 200)" },
                { 404, "404 page not found", HEALTH_ERROR, "not healthy (HTTP 404)" },
        };
        char detail[HEALTH_REASON];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
                assert_int_equal(etcd_health_judge(v[i].status, v[i].body, strlen(v[i].body), detail),
                                 v[i].want);
                assert_string_equal(detail, v[i].detail);
        }
}

static void test_graceful_shutdown(void **state) {
        static const struct {
                const char *body;
                bool shuts_down;
        } v[] = {
                { "[+]etcd ok\n[-]shutdown failed: reason withheld\n", true },
                { "[-]etcd failed: reason withheld\n[-]shutdown failed: reason withheld\n", true },
                { "[-]etcd failed: reason withheld\n[+]shutdown ok\n", false },
        };
        struct ready_probe p = { 0 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
                const struct http_result r = { .failure = HTTP_ANSWERED, .status = 500, .body = v[i].body };

                assert_int_equal(ready_probe_record(&p, &r), TAKEOVER_ANSWER_NOT_READY);
                assert_int_equal(p.shuts_down, v[i].shuts_down);
        }
}

static void test_clock_outcome(void **state) {
        static const struct {
                enum clock_verdict verdict;
                double correction;
                enum health_outcome want;
        } v[] = {
                { CLOCK_GOOD, 0.01, HEALTH_OK },           { CLOCK_GOOD, -0.051, HEALTH_MARGINAL },
                { CLOCK_OFFSET, 0.2, HEALTH_OFFSET },      { CLOCK_UNSYNCHRONISED, 0, HEALTH_UNSYNCHRONISED },
                { CLOCK_STALE, 0, HEALTH_UNSYNCHRONISED }, { CLOCK_UNKNOWN, 0, HEALTH_UNSYNCHRONISED },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
                struct clock_state s = { .verdict = v[i].verdict, .correction = v[i].correction };

                assert_int_equal(clock_outcome(&s, 0.1), v[i].want);
        }
}

static void test_urls(void **state) {
        static const char *const good[] = { "http://127.0.0.1:2381", "https://[::1]:6443/livez?exclude=etcd",
                                            "http://10.0.0.1/healthz" };
        static const char *const bad[] = {
                "",           "http://localhost:1", "https://name.example/", "ftp://1.2.3.4",
                "1.2.3.4:80", "file:///etc/passwd"
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(good); i++)
                assert_int_equal(http_check_url(good[i]), 0);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(http_check_url(bad[i]), -EINVAL);
}

/* ---- from a server ---- */

/* Long before the time-out of 10 s. */
static void test_an_answer_without_end_is_cut(void **state) {
        static const char head[] = "HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n";
        enum { MANY = 8 << 20 };
        char *reply = malloc(sizeof head + MANY);
        struct fixture f;
        pid_t pid;

        (void)state;
        assert_non_null(reply);
        memcpy(reply, head, sizeof head - 1);
        memset(reply + sizeof head - 1, 'x', MANY);
        reply[sizeof head - 1 + MANY] = '\0';
        pid = serve(reply);
        open_probe(&f, &plain, 60000000, false);
        spin_until_reports(&f.seen, 1);
        assert_int_equal(f.seen.v[0].outcome, HEALTH_ERROR);
        assert_non_null(strstr(f.seen.v[0].detail, "response is too large"));
        close_probe(&f);
        end(pid);
        free(reply);
}

static void test_errors_are_told(void **state) {
        pid_t pid = serve(
                "HTTP/1.1 500 No\r\nContent-Length: 40\r\n\r\n[-]etcd failed\nand much more text to cut.");
        struct fixture f;

        (void)state;
        open_probe(&f, &plain, 50000, false);
        spin_until(&f.seen, HEALTH_ERROR);
        assert_string_equal(f.seen.v[0].detail,
                            "returned HTTP 500: [-]etcd failed (http://127.0.0.1:11080/livez)");
        spin_until_reports(&f.seen, 4); /* by the interval */
        end(pid);
        close_probe(&f);
}

/* From 1.36, /livez fails for up to a minute while the watch caches fill. A rollout fails after 30 s of any
 * other outcome. */
static void test_filling_caches_are_only_not_ready(void **state) {
        const struct pod_probe probe = { .field = "startupProbe",
                                         .type = POD_PROBE_HTTP,
                                         .host = "127.0.0.1",
                                         .port = 11080,
                                         .path = "/livez" };
        pid_t pid = serve(
                "HTTP/1.1 500 No\r\nContent-Length: 41\r\n\r\n[-]poststarthook/storage-readiness failed");
        struct kubelet_probe_result result;

        (void)state;
        kubelet_probe_send(&probe, 60000, NULL, &result);
        end(pid);
        assert_int_equal(result.status, 500);
        assert_int_equal(result.outcome, KUBELET_PROBE_NOT_READY);
}

static void expect_told(const char *body, const char *told) {
        char answer[512], wanted[256];
        struct http_request q = plain;
        struct fixture f;
        pid_t pid;

        snprintf(answer, sizeof answer, "HTTP/1.1 500 No\r\nContent-Length: %zu\r\n\r\n%s", strlen(body),
                 body);
        snprintf(wanted, sizeof wanted, "returned HTTP 500%s (http://127.0.0.1:11080/livez)", told);
        pid = serve(answer);
        q.max_body = 4096;
        open_probe(&f, &q, 50000, false);
        spin_until(&f.seen, HEALTH_ERROR);
        assert_string_equal(f.seen.v[0].detail, wanted);
        end(pid);
        close_probe(&f);
}

/* As kube-apiserver answers: a list of checks, perhaps cut off before the one that failed, or a Status. */
static void test_the_fault_is_told(void **state) {
        (void)state;
        expect_told("[+]ping ok\n[+]log ok\n[-]etcd failed: reason withheld\n[+]x ok\n---",
                    ": [-]etcd failed: reason withheld");
        expect_told("[+]ping ok\n[+]log o", "");
        expect_told(
                "{\n  \"kind\": \"Status\",\n  \"message\": \"User \\\"a\\\" may not\",\n  \"code\": 401\n}",
                ": User \\\"a\\\" may not");
        expect_told("no\nmore", ": no");
}

/* A certificate of 1970 in a file of its own. */
static void write_ended(char path[]) {
        const struct pki_spec spec = { .cn = "a", .ca = true, .valid_s = 60 };
        CLEANUP(X509_freep) X509 *crt = NULL;
        CLEANUP(freep) char *pem = NULL;
        EVP_PKEY *key = NULL, **keys[] = { &key };
        int fd = mkstemp(path);

        assert_true(fd >= 0);
        assert_int_equal(pki_keys_generate(PKI_ECDSA_P256, keys, 1), 0);
        assert_int_equal(pki_cert_issue(&spec, key, NULL, key, 1000, &crt), 0);
        assert_int_equal(pki_cert_to_pem(crt, &pem), 0);
        assert_int_equal(write(fd, pem, strlen(pem)), strlen(pem));
        close(fd);
        EVP_PKEY_free(key);
}

static void test_an_ended_certificate_is_named(void **state) {
        pid_t pid = serve("HTTP/1.1 401 No\r\nContent-Length: 2\r\n\r\nno");
        char path[] = "/tmp/triarch-probe-XXXXXX", wanted[256];
        struct http_request q = plain;
        struct fixture f;

        (void)state;
        write_ended(path);
        q.cert_file = path;
        open_probe(&f, &q, 50000, false);
        spin_until(&f.seen, HEALTH_ERROR);
        snprintf(wanted, sizeof wanted, "client certificate %s expired on 1970-01-01. ", path);
        assert_memory_equal(f.seen.v[0].detail, wanted, strlen(wanted));
        end(pid);
        close_probe(&f);
        unlink(path);
}

static void test_missing_files_are_no_evidence(void **state) {
        struct http_request q = { .url = "https://127.0.0.1:11080/livez",
                                  .ca_file = "/nonexistent/ca.crt",
                                  .timeout_us = 10000000,
                                  .max_body = 16 };
        pid_t pid = serve(NULL);
        struct fixture f;

        (void)state;
        open_probe(&f, &q, 50000, true);
        spin_until(&f.seen, HEALTH_UNKNOWN);
        assert_non_null(strstr(f.seen.v[0].detail, "/nonexistent/ca.crt"));
        end(pid);
        close_probe(&f);
}

static void test_etcd_probe(void **state) {
        const uint32_t interval_us = 50000; /* so it soon sees what has changed */
        struct etcd_facts unknown = { -1, -1, -1 };
        pid_t pid = serve("HTTP/1.1 200 OK\r\nContent-Length: 17\r\n\r\n{\"health\":\"true\"}");
        struct seen seen = { .n = 0 };
        struct probe_env env = { .report = on_report, .userdata = &seen };
        struct etcd_probe *p;
        struct http *http;

        (void)state;
        assert_true(sd_event_new(&seen.loop) >= 0);
        assert_int_equal(http_new(seen.loop, &http), 0);
        env.loop = seen.loop;
        env.http = http;
        assert_int_equal(etcd_probe_new(&env, "http://127.0.0.1:11080", interval_us, 2000000, &p), 0);
        spin_until(&seen, HEALTH_OK);
        assert_memory_equal(etcd_probe_facts(p), &unknown, sizeof unknown); /* /metrics had no gauges */
        end(pid);
        spin_until(&seen, HEALTH_REFUSED);
        pid = serve("HTTP/1.1 200 OK\r\nContent-Length: 25\r\n\r\netcd_server_has_leader 0\n");
        spin_until(&seen, HEALTH_ERROR);
        spin(&seen, 200);
        assert_string_equal(seen.v[seen.n - 1].detail, "member has no leader");
        end(pid);
        etcd_probe_free(p);
        http_free(http);
        sd_event_unref(seen.loop);
}

static void test_clock_probe_without_chronyd(void **state) {
        struct seen seen = { .n = 0 };
        struct probe_env env = { .report = on_report, .userdata = &seen };
        struct clock_probe *p;

        (void)state;
        assert_true(sd_event_new(&seen.loop) >= 0);
        env.loop = seen.loop;
        assert_int_equal(clock_probe_new(&env, PORT, 50000, 0.1, &p), 0);
        spin_until_reports(&seen, 3);
        assert_non_null(strstr(seen.v[0].detail, "chronyd is unreachable"));
        clock_probe_free(p);
        sd_event_unref(seen.loop);
}

static void spin_until_readable(struct fixture *f, int fd) {
        const uint64_t end_us = clock_us() + PATIENCE_US;

        while (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 0) <= 0) {
                assert_true(clock_us() < end_us);
                spin(&f->seen, 1);
        }
}

static int next_connection(struct fixture *f, int listener) {
        spin_until_readable(f, listener);
        return accept4(listener, NULL, NULL, SOCK_CLOEXEC);
}

static void answer_request(struct fixture *f, int fd) {
        char request[4096];

        spin_until_readable(f, fd);
        assert_true(recv(fd, request, sizeof request, 0) > 0);
        assert_int_equal(send(fd, ok_reply, strlen(ok_reply), MSG_NOSIGNAL), strlen(ok_reply));
        spin_until_reports(&f->seen, f->seen.n + 1);
        assert_string_equal(f->seen.v[f->seen.n - 1].detail, "HTTP 200");
}

/* The end of the held connection starts a request, and does not abandon the pending one. */
static void test_idle_timeout(void **state) {
        CLEANUP(closep) int listener = listen_at_port(), first = -1, second = -1;
        struct fixture f;
        int held;

        (void)state;
        open_probe(&f, &plain, UINT32_MAX, true);
        first = next_connection(&f, listener);
        answer_request(&f, first);
        held = next_connection(&f, listener);
        http_probe_now(f.probe);
        spin_until_readable(&f, first);
        close(held);
        second = next_connection(&f, listener);
        assert_true(second >= 0);
        answer_request(&f, first);
        close_probe(&f);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_idle_timeout),
                cmocka_unit_test(test_etcd_metrics),
                cmocka_unit_test(test_etcd_health),
                cmocka_unit_test(test_graceful_shutdown),
                cmocka_unit_test(test_clock_outcome),
                cmocka_unit_test(test_urls),
                cmocka_unit_test(test_an_answer_without_end_is_cut),
                cmocka_unit_test(test_errors_are_told),
                cmocka_unit_test(test_filling_caches_are_only_not_ready),
                cmocka_unit_test(test_the_fault_is_told),
                cmocka_unit_test(test_an_ended_certificate_is_named),
                cmocka_unit_test(test_missing_files_are_no_evidence),
                cmocka_unit_test(test_etcd_probe),
                cmocka_unit_test(test_clock_probe_without_chronyd),
        };

        if (missing_namespace())
                return SKIP;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
