/* How long certificates are still good for, as status tells it. */
#include "agent/base/common/jread.h"
#include "agent/cli/status/certs.h"
#include "pki/expiry.h"
#include "tests/unit/pki_fixture.h"
#include <errno.h>

enum { DAY = 86400 };

static json_int_t days_of(const json_t *list, size_t i) {
        return json_integer_value(json_object_get(json_array_get(list, i), "daysLeft"));
}

static void test_in_the_order_of_their_ends(void **state) {
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_error e;
        char path[PATH_MAX];
        json_t *list, *first;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/front-proxy-client.crt", path)), 0);
        p.leaf_s = 20 * DAY;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        p.now += 5 * DAY - 60;
        list = status_certs_json(&p);
        assert_int_equal(json_array_size(list), 17); /* kubeconfigs, too; no kubelet has run here */
        first = json_array_get(list, 0);
        assert_string_equal(json_text(first, "file"), CERT_DIR "/front-proxy-client.crt");
        assert_string_equal(json_text(first, "name"), "front-proxy-client");
        assert_int_equal(days_of(list, 0), 15);
        assert_int_equal(days_of(list, 1), 360);
        assert_true(json_is_false(json_object_get(json_array_get(list, 13), "authority")));
        assert_true(json_is_true(json_object_get(json_array_get(list, 14), "authority")));
        json_decref(list);
        p.now += 16 * DAY + 60;
        list = status_certs_json(&p);
        assert_int_equal(days_of(list, 0), -1);
        json_decref(list);
}

static void expect_text(const char *certs, const char *want) {
        CLEANUP(jread_decref) json_t *list = json_loads(certs, 0, NULL);
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        status_certs_text(f, list);
        fclose(f);
        assert_string_equal(text, want);
}

#define EXTEND "         run `triarch certs rotate-ca --same-key` to extend the CAs\n"

static void test_text(void **state) {
        (void)state;
        expect_text("[{\"file\": \"/a.crt\", \"daysLeft\": -2}, {\"file\": \"/b.crt\", \"daysLeft\": 29},"
                    " {\"file\": \"/c.crt\", \"daysLeft\": 30}]",
                    "certs    /a.crt expired 1 day ago\n         /b.crt expires in 29 days\n");
        expect_text("[{\"file\": \"/a.crt\", \"daysLeft\": 1}, {\"file\": \"/b.conf\", \"daysLeft\": 1},"
                    " {\"file\": \"/ca.crt\", \"daysLeft\": 1, \"authority\": true}]",
                    "certs    /a.crt and 1 other expire in 1 day\n         the CA /ca.crt expires in 1 "
                    "day\n" EXTEND);
        expect_text(
                "[{\"file\": \"/a.crt\", \"daysLeft\": 200}, {\"file\": \"/b.crt\", \"daysLeft\": 201},"
                " {\"file\": \"/ca.crt\", \"daysLeft\": 364, \"authority\": true},"
                " {\"file\": \"/etcd/ca.crt\", \"daysLeft\": 365, \"authority\": true}]",
                "certs    /a.crt expires in 200 days\n         the CA /ca.crt expires in 364 days\n" EXTEND);
        expect_text("[{\"file\": \"/ca.crt\", \"daysLeft\": -2, \"authority\": true}]",
                    "certs    the CA /ca.crt expired 1 day ago\n"
                    "         follow docs/operations/ca-rotation.md to extend the CAs manually\n");
        expect_text("[{\"file\": \"/a.crt\", \"daysLeft\": 300}, {\"file\": \"/b.crt\", \"daysLeft\": 301}]",
                    "certs    /a.crt expires in 300 days\n");
        expect_text("[{\"file\": \"/a.crt\", \"daysLeft\": -1}]",
                    "certs    /a.crt expired less than a day ago\n");
        expect_text("null", "");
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
