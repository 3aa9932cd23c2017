/* How long certificates are still good for, as status tells it. */
#include "agent/cli/status/certs.h"
#include "pki/expiry.h"
#include "tests/unit/pki_fixture.h"
#include <errno.h>

enum { DAY = 86400 };

static void test_in_the_order_of_their_ends(void **state) {
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_error e;
        char path[PATH_MAX];
        struct status_certs list;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/front-proxy-client.crt", path)), 0);
        p.leaf_s = 20 * DAY;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        p.now += 5 * DAY - 60;
        list = status_certs_read(&p);
        assert_int_equal(list.n, 17); /* kubeconfigs, too; no kubelet has run here */
        assert_string_equal(list.v[0].leaf.path, CERT_DIR "/front-proxy-client.crt");
        assert_string_equal(list.v[0].leaf.name, "front-proxy-client");
        assert_int_equal(list.v[0].days_left, 15);
        assert_int_equal(list.v[1].days_left, 360);
        assert_false(list.v[13].authority);
        assert_true(list.v[14].authority);
        free(list.v);
        p.now += 16 * DAY + 60;
        list = status_certs_read(&p);
        assert_int_equal(list.v[0].days_left, -1);
        free(list.v);
}

static void expect_text(struct status_certs certs, const char *want) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        status_certs_text(f, &certs);
        fclose(f);
        assert_string_equal(text, want);
}

// clang-format off
#define LEAF(file, days) { .leaf.path = { file }, .days_left = (days) }
#define CA(file, days)   { .leaf.path = { file }, .days_left = (days), .authority = true }
#define CERTS(count, ...) (struct status_certs){ .v = (struct status_cert[count]){ __VA_ARGS__ }, .n = count }
// clang-format on
#define EXTEND "         run `triarch certs rotate-ca --same-key` to extend the CAs\n"

static void test_text(void **state) {
        (void)state;
        expect_text(CERTS(3, LEAF("/a.crt", -2), LEAF("/b.crt", 29), LEAF("/c.crt", 30)),
                    "certs    /a.crt expired 1 day ago\n         /b.crt expires in 29 days\n");
        expect_text(CERTS(3, LEAF("/a.crt", 1), LEAF("/b.conf", 1), CA("/ca.crt", 1)),
                    "certs    /a.crt and 1 other expire in 1 day\n         the CA /ca.crt expires in 1 "
                    "day\n" EXTEND);
        expect_text(
                CERTS(4, LEAF("/a.crt", 200), LEAF("/b.crt", 201), CA("/ca.crt", 364),
                      CA("/etcd/ca.crt", 365)),
                "certs    /a.crt expires in 200 days\n         the CA /ca.crt expires in 364 days\n" EXTEND);
        expect_text(CERTS(1, CA("/ca.crt", -2)),
                    "certs    the CA /ca.crt expired 1 day ago\n"
                    "         follow docs/operations/ca-rotation.md to extend the CAs manually\n");
        expect_text(CERTS(2, LEAF("/a.crt", 300), LEAF("/b.crt", 301)),
                    "certs    /a.crt expires in 300 days\n");
        expect_text(CERTS(1, LEAF("/a.crt", -1)), "certs    /a.crt expired less than a day ago\n");
        expect_text((struct status_certs){ 0 }, "");
}

static void test_no_certificate(void **state) {
        char path[PATH_MAX];
        time_t end;

        assert_int_equal(pki_expires_at(tmp_path(*state, "none", path), &end), -ENOENT);
        assert_int_equal(pki_expires_at("/proc/self/status", &end), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_in_the_order_of_their_ends),
                cmocka_unit_test(test_text),
                tmp_test(test_no_certificate),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
