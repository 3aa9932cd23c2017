/* The search for tokens that outlast the hour after a rotation of the service account key. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/features/rotation/tokens.h"
#include "agent/lifecycle/node/report.h"
#include "pki/base64.h"
#include "tests/unit/tmpdir.h"

/* It expires 2000 seconds after 1970. */
#define TOKEN  "eyJraWQiOiJBUUlEQkFVR0J3Z0oifQ.eyJleHAiOjIwMDB9.c2ln"
#define SIGNER "0102030405060708"

static void test_files_reach_the_masters(void **state) {
        static const char text[] = "data: eyJ.eyJ\r\ntoken: \"" TOKEN "\"\r\n";
        CLEANUP(jread_decref) json_t *node = NULL;
        struct node_report report = { 0 };
        char path[PATH_MAX];
        struct node_info n;

        assert_int_equal(file_mkdir_p(tmp_path(*state, "/etc/cni/net.d/multus.d", path), 0700), 0);
        tmp_path(*state, "/etc/cni/net.d/multus.d/kubeconfig", path);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, text, strlen(text), 0), 0);
        token_files_find(*state, 2001, &report.tokens);
        assert_int_equal(report.tokens.n, 0);
        token_files_find(*state, 1999, &report.tokens);
        node = node_report_patch(&report);
        node_info_read(node, &n);
        assert_true(n.report.tokens.complete);
        assert_int_equal(n.report.tokens.n, 1);
        assert_string_equal(n.report.tokens.v[0].path, "/etc/cni/net.d/multus.d/kubeconfig");
        assert_string_equal(n.report.tokens.v[0].signer.v, SIGNER);
}

/* The pod started 60 seconds after 1970. */
static bool keeps(const char *image, const char *volume, bool searched, time_t issued, time_t now) {
        CLEANUP(jread_decref) json_t *pod = NULL;

        pod = json_pack("{s:{s:[{s:s}], s:[o]}, s:{s:s}}", "spec", "containers", "image", image, "volumes",
                        json_loads(volume, 0, NULL), "status", "startTime", "1970-01-01T00:01:00Z");
        assert_non_null(pod);
        return rotation_pod_keeps_token(pod, searched, issued, now);
}

#define HOST_PATH(path) "{\"hostPath\": {\"path\": \"" path "\"}}"
#define PROJECTED(s)                                                                                         \
        "{\"projected\": {\"sources\": [{\"serviceAccountToken\": {\"expirationSeconds\": " #s "}}]}}"

static void test_pods(void **state) {
        (void)state;
        assert_true(keeps("calico/node", HOST_PATH("/etc/cni/net.d"), false, 100, 999999));
        assert_false(keeps("calico/node", HOST_PATH("/etc/cni/net.d"), false, 50, 5000));
        assert_false(keeps("calico/node", HOST_PATH("/etc/cni/net.d"), true, 100, 5000));
        assert_true(keeps("calico/node", HOST_PATH("/data/cni/net.d"), true, 100, 5000));
        assert_false(keeps("flannel-io/flannel:v1", HOST_PATH("/etc/cni/net.d"), false, 100, 5000));
        assert_false(keeps("web", PROJECTED(3607), true, 100, 101));
        assert_true(keeps("web", PROJECTED(43200), true, 100, 5000));
        assert_false(keeps("web", PROJECTED(43200), true, 100, 40000));
        assert_false(keeps("web", PROJECTED(31536000), true, 100, 90000));
}

static void test_secrets(void **state) {
        CLEANUP(freep) char *value = pki_base64_encode("{\"bearerToken\": \"" TOKEN "\"}");
        CLEANUP(jread_decref)
        json_t *secret = json_pack("{s:{s:s, s:s}}", "data", "binary", "AAAA", "config", value);

        (void)state;
        assert_true(rotation_secret_has_token(secret, (struct pki_id){ SIGNER }, 1000));
        assert_false(rotation_secret_has_token(secret, (struct pki_id){ "1111111111111111" }, 1000));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_files_reach_the_masters),
                cmocka_unit_test(test_pods),
                cmocka_unit_test(test_secrets),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
