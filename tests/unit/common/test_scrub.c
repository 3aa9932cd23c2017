/* What leaves the machine in a report for support has no secrets, and is still readable. */
#include "agent/base/common/scrub.h"
#include "agent/base/util/macros.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define KEY64 "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

static void assert_scrubbed(const char *text, const char *want) {
        CLEANUP(freep) char *got = NULL;
        size_t n;

        assert_int_equal(scrub(text, strlen(text), &got, &n), 0);
        assert_string_equal(got, want);
        assert_int_equal(n, strlen(want));
}

struct pair {
        const char *text, *want;
};

static void assert_all(const struct pair *cases, size_t n) {
        for (size_t i = 0; i < n; i++)
                assert_scrubbed(cases[i].text, cases[i].want);
}

static void test_http_headers(void **state) {
        static const struct pair cases[] = {
                { "[a.\"b\".registry.headers]\n  X-A = [\"s\"]\n\n  X-B = [\n\"s\"]\n[next]\n",
                  "[a.\"b\".registry.headers]\n  [removed]\n[next]\n" },
                { "[registry.headers]\n\n[next]\n", "[registry.headers]\n\n[next]\n" },
                { "headers = { X-A = [\"s}\"] }\nb = 1", "headers = [removed]\nb = 1" },
                { "registry.headers.\"X-A\" = [\n\"s\"]\nb = 1",
                  "registry.headers.\"X-A\" = [removed]\nb = 1" },
                { "staticPodURLHeader:\r\n  X-A:\r\n# c\n  - s\nport: 1",
                  "staticPodURLHeader:\r\n  [removed]\nport: 1" },
                { "staticPodURLHeader: {X-A: [s],\n X-B: [s]}\nport: 1",
                  "staticPodURLHeader: [removed]\nport: 1" },
                { "a config=\"{\\\"headers\\\":{\\\"X-A\\\":[\\\"s\\\"]},\\\"b\\\":1}\"",
                  "a config=\"{\\\"headers\\\":[removed],\\\"b\\\":1}\"" },
                { "{A:1 Headers:map[X-A:[s]] B:2}", "{A:1 Headers:map[removed] B:2}" },
                { "--manifest-url-header=X-A:s --v=2", "--manifest-url-header=[removed] --v=2" },
                { "- name: manifest-url-header\n  value: X-A:s\n",
                  "- name: manifest-url-header\n  value: [removed]\n" },
                { "OTEL_EXPORTER_OTLP_HEADERS=a=s", "OTEL_EXPORTER_OTLP_HEADERS=[removed]" },
                { "https://a/b?v=1&sig=s&c=2", "https://a/b?v=1&sig=[removed]&c=2" },
                { "- --requestheader-group-headers=X-Remote-Group\n",
                  "- --requestheader-group-headers=X-Remote-Group\n" },
                { "{\"header\":{\"revision\":\"7\"}}", "{\"header\":{\"revision\":\"7\"}}" },
                { "timeout awaiting headers: EOF", "timeout awaiting headers: EOF" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

static void test_removed(void **state) {
        static const struct pair cases[] = {
                { "a\n-----BEGIN EC PRIVATE KEY-----\nMHcC\n-----END EC PRIVATE KEY-----\nb",
                  "a\n[removed]\nb" },
                { "-----BEGIN PRIVATE KEY-----\nMHcC\n", "[removed]" }, /* cut short */
                { "\"k\": \"-----BEGIN RSA PRIVATE KEY-----\\nMHcC\\n-----END RSA PRIVATE KEY-----\\n\"",
                  "\"k\": \"[removed]\\n\"" },
                { "LS0tLS1CRUdJTiBFQyBQUklWQVRFIEtFWS0tLS0tCk1IY0M= x", "[removed] x" },
                { "LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0tCk1IY0M= x", "[removed] x" },
                { "LS0tLS1CRUdJTiBSU0EgUFJJVkFURSBLRVktLS0tLQpNSUlF", "[removed]" },
                { "--token abcdef.0123456789abcdef --x", "--token abcdef.[removed] --x" },
                { "id abcdef.0123456789abcdef\n", "id abcdef.[removed]\n" },
                { "t eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJr.c2ln!", "t [removed]!" },
                { "send 1 " KEY64 "\n", "send 1 [removed]\n" },
                { "Authorization: Bearer c2VjcmV0", "Authorization: [removed]" },
                { "sent basic dXNlcjpwYXNz ok", "sent basic [removed] ok" },
                { "http://user:pass@proxy:3128/", "http://[removed]@proxy:3128/" },
                { "  password: hunter2\nnext", "  password: [removed]\nnext" },
                { "  \"password\": \"hun\\\"ter2\", \"x\"", "  \"password\": \"[removed]\", \"x\"" },
                { "password = \"hunter2\"", "password = \"[removed]\"" },
                { "DB_PASSWORD=hunter2 next", "DB_PASSWORD=[removed] next" },
                { "    - name: PROXY\n      value: s3cr3t!\n",
                  "    - name: PROXY\n      value: [removed]\n" },
                { "clientSecret: 'a b' # c", "clientSecret: '[removed]' # c" },
                { "bearerToken: 12345678901234567890", "bearerToken: [removed]" },
                { "sent Bearer  c2VjcmV0", "sent Bearer  [removed]" },
                { "http://user:pa#s?s@proxy:3128/", "http://[removed]@proxy:3128/" },
                { ".dockerconfigjson: eyJhdXRocyI6e319Cg", ".dockerconfigjson: [removed]" },
                { "kubeadm join --password hunter2 --v 5", "kubeadm join --password [removed] --v 5" },
                { "auth_pass=1234", "auth_pass=[removed]" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

/* A password may look like a number, a path or a structure; one of 64 keys in base64 begins with a slash. */
static void test_values_that_look_like_none(void **state) {
        static const struct pair cases[] = {
                { "password: 12345678\nx", "password: [removed]\nx" },
                { "\"password\": \"{a\"", "\"password\": \"[removed]\"" },
                { "PASSWORD=[a", "PASSWORD=[removed]" },
                { "secret: /W6tMk0SUUcrfBMIg8CVMfSkVjYZbuTSQs2pHvQ9ZkI=",
                  "secret: [removed]" }, /* aescbc, in EncryptionConfiguration */
                { "token: /a/b\nx", "token: [removed]\nx" },
                { "  value: \"8080\"\n", "  value: \"[removed]\"\n" }, /* of an environment variable */
                { "authToken: sha256:abc", "authToken: [removed]" },
                { "tokens: [abc, \"d\"] # x", "tokens: [removed] # x" },
                { "\"tokens\": [\n \"abc\",\n \"d\"\n], 1", "\"tokens\": [removed], 1" },
                { "pass=1234 x", "pass=[removed] x" },
                { "password: 'it''s' # x", "password: '[removed]' # x" },
                { "passwordFile: /etc/p", "passwordFile: /etc/p" },
                { "passwordFile: hunter2", "passwordFile: [removed]" },
                { "secretRotationInterval: 20s", "secretRotationInterval: 20s" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

/* Journals quote JSON within JSON. */
static void test_escaped(void **state) {
        (void)state;
        assert_scrubbed("msg=\"got {\\\"password\\\":\\\"hunter2\\\",\\\"x\\\":1}\"",
                        "msg=\"got {\\\"password\\\":\\\"[removed]\\\",\\\"x\\\":1}\"");
        assert_scrubbed("{\\\"auth\\\": \\\"dXNlcjpwYXNz\\\"}", "{\\\"auth\\\": \\\"[removed]\\\"}");
}

static void test_many_lines(void **state) {
        static const struct pair cases[] = {
                /* base64(1) breaks lines after 76 characters, and others elsewhere */
                { "k: LS0tLS1CRUdJTiBQUkl\n   WQVRFIEtFWS0tLS0tCk1I\n   Y0M=\nusers:",
                  "k: [removed]\nusers:" },
                { "\"k\": \"LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0tCk1I\\nY0M=\\n\"",
                  "\"k\": \"[removed]\\n\"" },
                { "  client-key-data: |\n    TUhj\n\n    Q0FR\n  next: 1\n",
                  "  client-key-data: |\n[removed]\n  next: 1\n" },
                { "- password: >-\n    hunter2\n  user: x", "- password: >-\n[removed]\n  user: x" },
                { "secret: |\nnext: 1\n", "secret: |\nnext: 1\n" },
                { "  password: \"hun\n    ter2\"\n  next: 1", "  password: \"[removed]\"\n  next: 1" },
                { "- password: hun\n    ter2\n  next: 1", "- password: [removed]\n  next: 1" },
                { "password:\n  hunter2\nnext: 1", "password:\n[removed]\nnext: 1" },
                { "tokens:\n- abc\n- def\nnext: 1", "tokens:\n[removed]\nnext: 1" },
                { "password = \"\"\"\nhun\nter2\"\"\"\nnext", "password = \"\"\"[removed]\"\"\"\nnext" },
                { "PASSWORD=hun\\\nter2\nnext", "PASSWORD=[removed]\nnext" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

static void test_kept(void **state) {
        static const char *const cases[] = {
                "X509v3 Basic Constraints: critical\n",
                "",
                "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n",
                "certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUI=",
                "--discovery-token-ca-cert-hash sha256:" KEY64,
                "- --service-account-key-file=/etc/kubernetes/pki/sa.pub",
                "- --enable-bootstrap-token-auth=true",
                "tokenTTL: 2h0m0s",
                "registry.k8s.io/kube-apiserver:v1.36.2",
                "https://10.0.0.1:6443/livez",
                "2026-11-23T10:48:46.715Z agent active -> backup",
                "secret: |\n",
                "bootstrapTokens:\n- groups:\n  - system:x\n",
                "--authentication-token-webhook-cache-ttl=0s",
                "- --image-credential-provider-config=/etc/x.yaml",
                "KEY" KEY64,
                "failed to fetch anonymous token: unexpected status from GET request to https://a/t: 503",
                "cannot sync Secret: connection refused",
                "err=\"failed to list *v1.Secret: secrets \\\"a\\\" is forbidden\"",
                "- name: audit-log-maxage\n  value: \"30\"\n",
                "authorization:\n  mode: Webhook\n",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_scrubbed(cases[i], cases[i]);
}

/* As people write them: an option's value elsewhere than behind "=", quotes around both, comments, lists. */
static void test_places(void **state) {
        static const struct pair cases[] = {
                { "- --password\n- hunter2\n- --v=2", "- --password\n- [removed]\n- --v=2" },
                { "args: [\"--token\", \"hunter2\"]", "args: [\"--token\", \"[removed]\"]" },
                { "app --password --v 5", "app --password --v 5" },
                { "app --password \"-hunter2\"", "app --password \"[removed]\"" },
                { "app \"--password\" \"hunter2\"", "app \"--password\" \"[removed]\"" },
                { "app -password hunter2", "app -password [removed]" },
                { "    auth_pass hunter2\n", "    auth_pass [removed]\n" },
                { " password hunter2\n", " password [removed]\n" },
                { "- \"--password=correct hunter2\"\n", "- \"--password=[removed]\"\n" },
                { "password:\n  \"hunter2\"\nx: 1", "password:\n[removed]\nx: 1" },
                { "token:\n\n  hunter2\nx: 1", "token:\n[removed]\nx: 1" },
                { "dbPass: hunter2", "dbPass: [removed]" },
                { "MYSQL_PWD=hunter2", "MYSQL_PWD=[removed]" },
                { "password: |hunter2", "password: [removed]" },
                { "# password: |\n#   hunter2\n# x: 1", "# password: |\n[removed]\n# x: 1" },
                { "Authorization = [\"ApiKey hunter2\"]", "Authorization = [removed]" },
                { "X-Tokens = [ \"a]b\", \"hunter2\" ]", "X-Tokens = [removed]" },
                { "\"run\\nabcdef.0123456789abcdef x\"", "\"run\\nabcdef.[removed] x\"" },
                { "\x1b[32mabcdef.0123456789abcdef", "\x1b[32mabcdef.[removed]" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

static void test_users_of_urls(void **state) {
        static const struct pair cases[] = {
                { "http://CORP\\alice:hunter2@proxy:3128", "http://[removed]@proxy:3128" },
                { "http://alice:p@hunter2@proxy:3128", "http://[removed]@proxy:3128" },
                { "http://alice:p/hunter2@proxy:3128", "http://[removed]@proxy:3128" },
                { "alice:hunter2@proxy:3128", "alice:[removed]@proxy:3128" },
                { "https://a:2379,https://u:p@b:2379", "https://a:2379,https://[removed]@b:2379" },
                { "https://h:8443/x@y", "https://h:8443/x@y" },
                { "image: reg.io:5000/a/b:v1@sha256:00", "image: reg.io:5000/a/b:v1@sha256:00" },
                { "image: b:v1@sha256:00", "image: b:v1@sha256:00" },
        };

        (void)state;
        assert_all(cases, ARRAY_SIZE(cases));
}

/* A journal's last lines may begin within a key. */
static void test_key_without_beginning(void **state) {
        (void)state;
        assert_scrubbed("12:00 k: started\n12:01 k: MHcCAQEEIAabcdefghijklm\n12:01 k: n0==\n"
                        "12:02 k: -----END EC PRIVATE KEY-----\n12:03 k: x",
                        "12:00 k: started\n12:01 k: [removed]\n12:03 k: x");
}

static void test_mounts(void **state) {
        static const struct pair cases[] = {
                { "# /etc/fstab: static file system information.\nUUID=1-2 / ext4 errors=remount-ro 0 1\n",
                  "# /etc/fstab: static file system information.\nUUID=1-2 / ext4 errors=remount-ro 0 1\n" },
                { "//s/a /mnt cifs username=u,password=a,b,uid=0 0 0\n",
                  "//s/a /mnt cifs username=[removed],password=[removed],[removed],uid=0 0 0\n" },
                { "#//s/a\t/mnt\tcifs\trw,pass=ab\t0 0", "#//s/a\t/mnt\tcifs\trw,pass=[removed]\t0 0" },
                { "sshfs#u:p@ss@h:/x /mnt fuse defaults 0 0",
                  "sshfs#u:[removed]@h:/x /mnt fuse defaults 0 0" },
                { "m:6789:/ /mnt ceph name=admin,secret=AQ== 0 0",
                  "m:6789:/ /mnt ceph name=[removed],secret=[removed] 0 0" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *got = NULL;
                size_t n;

                assert_int_equal(scrub_mounts(cases[i].text, strlen(cases[i].text), &got, &n), 0);
                assert_string_equal(got, cases[i].want);
        }
}

/* Each of the beginnings looks for a key up to the end: in a time that grows with the text, not with the
 * square of its blanks. */
static void test_blanks_without_end(void **state) {
        enum { BEGINNINGS = 100, BLANKS = 100000 };
        CLEANUP(freep) char *text = malloc(14 * BEGINNINGS + BLANKS + 3);
        char *end = text;

        (void)state;
        assert_non_null(text);
        for (size_t i = 0; i < BEGINNINGS; i++)
                end = stpcpy(end, "LS0tLS1CRUdJTi");
        *end++ = '\n';
        memset(end, ' ', BLANKS);
        memcpy(end + BLANKS, "U", 2);
        assert_scrubbed(text, text);
}

/* At whatever place it is cut, a secret's tail does not come through a rule's look-ahead. */
static void test_cut_anywhere(void **state) {
        static const char text[] = "x token: abcdef.0123456789abcdef " KEY64 " eyJh.b.c http://u:p@h "
                                   "-----BEGIN PRIVATE KEY-----\nMHcC\n-----END PRIVATE KEY-----\n\xff\xfe";

        (void)state;
        for (size_t n = 0; n <= sizeof text; n++) {
                CLEANUP(freep) char *copy = malloc(n + 1), *got = NULL; /* for ASan: nothing behind it */
                size_t size;

                assert_non_null(copy);
                memcpy(copy, text, n < sizeof text ? n : sizeof text);
                assert_int_equal(scrub(copy, n < sizeof text ? n : sizeof text, &got, &size), 0);
                assert_null(memmem(got, size, "MHcC", 4));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_http_headers),
                cmocka_unit_test(test_removed),
                cmocka_unit_test(test_values_that_look_like_none),
                cmocka_unit_test(test_escaped),
                cmocka_unit_test(test_many_lines),
                cmocka_unit_test(test_kept),
                cmocka_unit_test(test_blanks_without_end),
                cmocka_unit_test(test_cut_anywhere),
                cmocka_unit_test(test_places),
                cmocka_unit_test(test_users_of_urls),
                cmocka_unit_test(test_key_without_beginning),
                cmocka_unit_test(test_mounts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
