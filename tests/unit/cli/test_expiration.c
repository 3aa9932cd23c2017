/* `triarch certs check-expiration`: the table and the document are kubeadm's, byte for byte and field by
 * field, where kubeadm has them. */
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/cli/certs/expiration.h"
#include "tests/unit/pki_fixture.h"
#include "tests/unit/program.h"
#include <time.h>

#define DAY ((time_t)86400)

enum { ENDS = 1741102500 /* 2025-03-04 15:35 */, CA_ENDS = 2024926500 /* 2034-03-02 15:35 */ };

/* Made up, in the table's order. */
static size_t make(struct expiration *v) {
        static const char *const names[][2] = {
                { "ca", NULL },
                { "apiserver", "ca" },
                { "apiserver-kubelet-client", "ca" },
                { "front-proxy-ca", NULL },
                { "front-proxy-client", "front-proxy-ca" },
                { "etcd-ca", NULL },
                { "etcd-server", "etcd-ca" },
                { "etcd-peer", "etcd-ca" },
                { "etcd-healthcheck-client", "etcd-ca" },
                { "apiserver-etcd-client", "etcd-ca" },
                { "admin.conf", "ca" },
                { "super-admin.conf", "ca" },
                { "controller-manager.conf", "ca" },
                { "scheduler.conf", "ca" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                v[i] = (struct expiration){ .leaf = { .signer = names[i][1],
                                                      .path = "/etc/x.crt",
                                                      .ends = names[i][1] ? ENDS : CA_ENDS } };
                snprintf(v[i].leaf.name, sizeof v[i].leaf.name, "%s", names[i][0]);
        }
        expiration_sort(v, ARRAY_SIZE(names));
        return ARRAY_SIZE(names);
}

static struct expiration *find(struct expiration *v, size_t n, const char *name) {
        for (size_t i = 0; i < n; i++)
                if (!strcmp(v[i].leaf.name, name))
                        return &v[i];
        fail_msg("no %s", name);
        return v;
}

static char *text_of(const struct expiration *v, size_t n, bool with_ports, time_t now) {
        char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        expiration_text(f, v, n, with_ports, now);
        fclose(f);
        return text;
}

/* What kubeadm 1.29 printed on a master with etcd, 341 days before. */
static void test_kubeadms_table(void **state) {
        struct expiration v[16];
        CLEANUP(freep) char *text = text_of(v, make(v), false, ENDS - 341 * DAY - 3600), *want = NULL;
        size_t size;

        (void)state;
        assert_int_equal(file_read("tests/unit/kubeadm-expiration-1.29.txt", 1 << 16, &want, &size), 0);
        assert_string_equal(text, want);
}

/* Its ShortHumanDuration(). */
static void test_residual_times(void **state) {
        static const struct {
                time_t left;
                const char *text;
        } cases[] = {
                { 10 * 365 * DAY - 1, " 9y " },
                { 5 * 365 * DAY - 1, " 4y364d " },
                { 730 * DAY, " 2y " },
                { 365 * DAY, " 365d " },
                { 7 * DAY + 3600, " 7d1h " },
                { DAY, " 24h " },
                { 8 * 3600 - 1, " 7h59m " },
                { 3599, " 59m " },
                { 599, " 9m59s " },
                { 59, " 59s " },
                { 0, " 0s " },
                { -1, " 0s " },
                { -2, " <invalid> " },
        };
        struct expiration v[16];

        (void)state;
        make(v);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *text = text_of(v, 1, false, ENDS - cases[i].left);

                if (!strstr(text, cases[i].text))
                        fail_msg("%lld s: no \"%s\" in %s", (long long)cases[i].left, cases[i].text, text);
        }
}

static void expect_line(const char *text, const char *line) {
        const char *at = strstr(text, line);

        if (!at || (at != text && at[-1] != '\n') || at[strlen(line)] != '\n')
                fail_msg("no line \"%s\" in:\n%s", line, text);
}

static void expect_blank(const char *text, const char *head, int width) {
        char line[128];

        snprintf(line, sizeof line, "%-*s", width, head);
        expect_line(text, line);
}

static void test_missing_external_unreadable(void **state) {
        struct expiration v[16];
        CLEANUP(freep) char *text = NULL;
        size_t n = make(v);

        (void)state;
        find(v, n, "super-admin.conf")->leaf.missing = true;
        find(v, n, "front-proxy-ca")->leaf.missing = true;
        find(v, n, "etcd-peer")->leaf.external = true;
        find(v, n, "etcd-server")->problem = "is no certificate";
        text = text_of(v, n, false, ENDS - DAY);
        /* Its cells are there, and empty. */
        expect_blank(text, "!MISSING! super-admin.conf", 94);
        expect_blank(text, "!UNREADABLE! etcd-server", 94);
        expect_blank(text, "!MISSING! front-proxy-ca", 68);
        expect_line(text,
                    "etcd-peer                    Mar 04, 2025 15:35 UTC   24h             etcd-ca       "
                    "          yes     ");
}

static void test_what_ports_serve(void **state) {
        struct expiration v[16], *x;
        CLEANUP(freep) char *text = NULL;
        CLEANUP(jread_decref) json_t *doc = NULL;
        size_t n = make(v);
        const json_t *o;

        (void)state;
        x = find(v, n, "apiserver");
        x->port = 6443;
        x->served = (struct served){ .state = SERVED_CERT, .ends = ENDS };
        x = find(v, n, "etcd-server");
        x->port = 2379;
        x->served = (struct served){ .state = SERVED_CERT, .ends = ENDS - 300 * DAY, .hash = { 0xab } };
        find(v, n, "etcd-peer")->port = 2380;
        x = find(v, n, "scheduler.conf"); /* the file is gone, the server has it still */
        x->leaf.missing = true;
        x->port = 8443;
        x->served = (struct served){ .state = SERVED_CERT, .ends = ENDS, .hash = { 1 } };
        text = text_of(v, n, true, ENDS - DAY);
        assert_non_null(strstr(text, "   EXTERNALLY MANAGED   SERVED\n"));
        expect_line(text, "apiserver                  Mar 04, 2025 15:35 UTC   24h             ca            "
                          "          no                   yes");
        assert_non_null(
                strstr(text, " no, port 2379 serves a certificate that expires May 08, 2024 15:35 UTC\n"));
        assert_non_null(strstr(text, " nothing listens on port 2380\n"));
        assert_non_null(strstr(text, "\n!MISSING! scheduler.conf   "));
        assert_non_null(
                strstr(text, " no, port 8443 serves a certificate that expires Mar 04, 2025 15:35 UTC\n"));
        doc = expiration_json(v, n, ENDS - DAY);
        o = json_object_get(json_array_get(json_object_get(doc, "certificates"), 7), "served");
        assert_string_equal(json_text(o, "certificate"), "another");
        assert_string_equal(json_text(o, "expirationDate"), "2024-05-08T15:35:00Z");
        assert_memory_equal(json_text(o, "sha256"), "ab00", 4);
}

/* The document as kubeadm's types (output/v1alpha3) and its command fill it: one that is there, one that is
 * missing, a CA without its key. */
static void test_kubeadms_document(void **state) {
        static const char kubeadms[] =
                "{'kind': 'CertificateExpirationInfo', 'apiVersion': 'output.kubeadm.k8s.io/v1alpha3',"
                " 'certificates': ["
                "  {'name': 'admin.conf', 'expirationDate': '2025-03-04T15:35:00Z', 'residualTime': 86400,"
                "   'externallyManaged': true, 'caName': 'ca', 'missing': false},"
                "  {'name': 'super-admin.conf', 'expirationDate': null, 'residualTime': 0,"
                "   'externallyManaged': false, 'missing': true}],"
                " 'certificateAuthorities': ["
                "  {'name': 'ca', 'expirationDate': '2034-03-02T15:35:00Z', 'residualTime': 283910400,"
                "   'externallyManaged': true, 'missing': false}]}";
        struct expiration v[] = {
                { .leaf = { .name = "admin.conf", .signer = "ca", .ends = ENDS, .external = true } },
                { .leaf = { .name = "ca", .ends = CA_ENDS, .external = true } },
                { .leaf = { .name = "super-admin.conf", .signer = "ca", .missing = true, .external = true } },
        };
        CLEANUP(jread_decref) json_t *doc = expiration_json(v, ARRAY_SIZE(v), ENDS - DAY);
        char text[sizeof kubeadms];
        json_t *want, *list, *one;
        const char *key;
        size_t i;

        (void)state;
        for (i = 0; i < sizeof text; i++)
                text[i] = kubeadms[i] == '\'' ? '"' : kubeadms[i];
        want = json_loads(text, 0, NULL);
        assert_non_null(want);
        json_object_foreach(doc, key, list) json_array_foreach(list, i, one) json_object_del(one, "file");
        if (!json_equal(doc, want))
                fail_msg("%s", json_dumps(doc, JSON_INDENT(1)));
        json_decref(want);
}

/* ---- the command ---- */

static int check(void *state, const char *option, const char *value, char *out, size_t size) {
        const char *const words[] = { "triarch", "certs", "--root",           state,
                                      option,    value,   "check-expiration", NULL };

        return program_run(words, out, size);
}

/* One that cannot be read hides no other; the status tells. */
static void test_command(void **state) {
        struct pki_params p = fixture_params(*state);
        static char out[32768];
        char path[PATH_MAX], *end;
        struct fixture_log log;
        struct pki_error e;
        json_t *doc;
        FILE *f;

        p.now = time(NULL);
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(check(*state, "-v", "0", out, sizeof out), 0);
        assert_null(strstr(out, "SERVED"));
        assert_non_null(strstr(out, "\n!MISSING! kubelet-server "));
        assert_int_equal(check(*state, "-o", "json", out, sizeof out), 0);
        doc = json_loads(out, 0, NULL);
        assert_int_equal(json_array_size(json_object_get(doc, "certificates")), 15);
        assert_int_equal(json_array_size(json_object_get(doc, "certificateAuthorities")), 3);
        json_decref(doc);

        assert_non_null(f = fopen(tmp_path(*state, CERT_DIR "/apiserver.crt", path), "we"));
        fputs("nothing\n", f);
        fclose(f);
        assert_int_equal(check(*state, "-v", "0", out, sizeof out), 1);
        assert_non_null(strstr(out, "\n!UNREADABLE! apiserver "));
        assert_non_null(strstr(out, "\nscheduler.conf "));
        assert_non_null(end = strstr(out, "triarch: "));
        assert_non_null(strstr(end, "/apiserver.crt: "));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_kubeadms_table),
                cmocka_unit_test(test_residual_times),
                cmocka_unit_test(test_missing_external_unreadable),
                cmocka_unit_test(test_what_ports_serve),
                cmocka_unit_test(test_kubeadms_document),
                tmp_test(test_command),
        };

        setenv("TZ", "Asia/Kolkata", 1); /* all is UTC, wherever the machine is */
        tzset();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
