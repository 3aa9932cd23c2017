/* Messages of enrolment: round trips, and every class of malformed message. */
#include "agent/base/tls/conn.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/base/common/jread.h"
#include "agent/setup/enroll/proto.h"
#include <errno.h>

static struct enroll_message a_request(void) {
        return (struct enroll_message){ .type = ENROLL_REQUEST,
                                        .request = { .token_id = "abc123",
                                                     .node_name = "host2.example",
                                                     .node_address = "172.18.0.155",
                                                     .clock_ns = 1795428000123456789,
                                                     .joiner_pub = { 1, 2, 3 },
                                                     .proof = { 255, 0, 9 } } };
}

static void round_trip(const struct enroll_message *m, struct enroll_message *ret) {
        char *text;
        size_t size;

        assert_int_equal(enroll_encode(m, &text, &size), 0);
        assert_int_equal(enroll_decode(text, size, ret), 0);
        assert_int_equal(ret->type, m->type);
        free(text);
}

static void test_messages_round_trip(void **state) {
        struct enroll_message m = a_request(), got;

        (void)state;
        m.request.role = ENROLL_WORKER;
        snprintf(m.request.csr, sizeof m.request.csr, "-----BEGIN X-----\nab+/=\n");
        round_trip(&m, &got);
        assert_int_equal(got.request.role, ENROLL_WORKER);
        assert_string_equal(got.request.csr, m.request.csr);
        m = a_request();
        round_trip(&m, &got);
        assert_int_equal(got.request.role, ENROLL_MASTER);
        assert_string_equal(got.request.csr, "");
        assert_string_equal(got.request.node_name, "host2.example");
        assert_string_equal(got.request.node_address, "172.18.0.155");
        assert_string_equal(got.request.token_id, "abc123");
        assert_true(got.request.clock_ns == m.request.clock_ns);
        assert_memory_equal(got.request.joiner_pub, m.request.joiner_pub, PKI_X25519_SIZE);
        assert_memory_equal(got.request.proof, m.request.proof, PKI_MAC_SIZE);

        m = (struct enroll_message){ .type = ENROLL_HELLO,
                                     .hello = { "0123456789abcdef0123456789abcdef", 42 } };
        round_trip(&m, &got);
        assert_string_equal(got.hello.cluster_id, m.hello.cluster_id);
        assert_true(got.hello.clock_ns == 42);

        m = (struct enroll_message){ .type = ENROLL_GRANT, .grant = { (uint8_t *)"\0sealed\377", 8 } };
        round_trip(&m, &got);
        assert_int_equal(got.grant.size, 8);
        assert_memory_equal(got.grant.sealed, "\0sealed\377", 8);
        enroll_message_done(&got);

        for (size_t i = 0; i < ENROLL_CODES; i++) {
                m = (struct enroll_message){ .type = ENROLL_REFUSAL,
                                             .refusal = { (enum enroll_code)i, "no \"中文\"", 7 } };
                round_trip(&m, &got);
                assert_int_equal(got.refusal.code, i);
                assert_string_equal(got.refusal.message, "no \"中文\"");
                assert_int_equal(got.refusal.retry_s, 7);
        }
}

/* The request with one field set to `value` (JSON), or without it. */
static int with_field(const char *where, const char *field, const char *value) {
        struct enroll_message m = a_request(), got = { 0 };
        json_t *o, *target;
        char *text;
        size_t size;
        int r;

        assert_int_equal(enroll_encode(&m, &text, &size), 0);
        o = jread_parse(text, size);
        free(text);
        target = *where ? json_object_get(o, where) : o;
        if (value)
                json_object_set_new(target, field, json_loads(value, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL));
        else
                json_object_del(target, field);
        text = json_dumps(o, 0);
        r = enroll_decode(text, strlen(text), &got);
        if (r == 0)
                enroll_message_done(&got);
        free(text);
        json_decref(o);
        return r;
}

static void test_fields_are_strict(void **state) {
        static const struct {
                const char *where, *field, *value;
        } bad[] = {
                { "", "type", "\"hello\"" },
                { "", "type", "\"ask\"" },
                { "", "type", "1" },
                { "", "type", NULL },
                { "", "version", "0" },
                { "", "version", "\"1\"" },
                { "", "version", "1.0" },
                { "", "version", NULL },
                { "", "body", "[]" },
                { "", "body", NULL },
                { "body", "role", NULL },
                { "body", "role", "\"worker\"" }, /* without a certificate request */
                { "body", "role", "\"Master\"" },
                { "body", "role", "1" },
                { "body", "csr", NULL },
                { "body", "csr", "\"x\"" }, /* of a master */
                { "body", "csr", "1" },
                { "body", "node_ips", "\"192.0.2.1\"" },
                { "body", "node_ips", "[1]" },
                { "body", "node_ips", "[\"host2\"]" },
                { "body", "node_ips", "[\"2001:DB8::1\"]" },
                { "body", "node_ips", "[\"192.0.2.1\", \"192.0.2.2\", \"192.0.2.3\"]" },
                { "body", "token", NULL },
                { "body", "token", "\"abc12\"" },
                { "body", "token", "\"abc1234\"" },
                { "body", "token", "\"ABC123\"" },
                { "body", "token", "\"../..x\"" },
                { "body", "token", "123456" },
                { "body", "name", "\"\"" },
                { "body", "name", "\"Host2\"" },
                { "body", "name", "\"-a\"" },
                { "body", "name", "\"a-\"" },
                { "body", "name", "\"a..b\"" },
                { "body", "name", "\"a.\"" },
                { "body", "name", "\"a/b\"" },
                { "body", "name", "\"a\\nb\"" },
                { "body", "name", "\"a\\u0000b\"" },
                { "body", "address", "\"\"" },
                { "body", "address", "\"172.18.0\"" },
                { "body", "address", "\"172.18.0.256\"" },
                { "body", "address", "\"172.18.000.155\"" },
                { "body", "address", "\"::0001\"" },
                { "body", "address", "\"172.18.0.155 \"" },
                { "body", "clock_ns", "-1" },
                { "body", "clock_ns", "1.5" },
                { "body", "clock_ns", "\"1\"" },
                { "body", "joiner_key", "\"\"" },
                { "body", "joiner_key", "\"0102\"" },
                { "body", "proof", "\"zz\"" },
                { "body", "proof", "null" },
        };

        (void)state;
        assert_int_equal(with_field("body", "name", "\"n3\""), 0);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                if (with_field(bad[i].where, bad[i].field, bad[i].value) != -EBADMSG)
                        fail_msg("%s.%s = %s was accepted", bad[i].where, bad[i].field, bad[i].value);
        /* What a later release says besides is passed over. */
        assert_int_equal(with_field("", "more", "null"), 0);
        assert_int_equal(with_field("body", "more", "1"), 0);
        assert_int_equal(with_field("", "version", "1"), -EPROTO);
        assert_int_equal(with_field("", "version", "3"), -EPROTO);
}

static void test_names_have_kubernetes_lengths(void **state) {
        char label[80] = "\"", name[300] = "\"";

        (void)state;
        memset(label + 1, 'a', 63);
        strncat(label, "\"", 2);
        assert_int_equal(with_field("body", "name", label), 0);
        memset(label + 1, 'a', 64);
        label[65] = '"';
        label[66] = '\0';
        assert_int_equal(with_field("body", "name", label), -EBADMSG);
        for (int i = 0; i < 254; i++)
                name[1 + i] = i % 2 ? '.' : 'a';
        name[254] = '"'; /* 253 characters */
        assert_int_equal(with_field("body", "name", name), 0);
        name[254] = '.';
        name[255] = 'a';
        name[256] = '"';
        assert_int_equal(with_field("body", "name", name), -EBADMSG);
}

static void test_text_around_a_message_is_refused(void **state) {
        static const char *const bad[] = { "",
                                           " ",
                                           "{",
                                           "null",
                                           "[]",
                                           "\"\"",
                                           "{}{}",
                                           "{\"type\":\"hello\"}",
                                           "{\"version\":2,\"version\":2,\"type\":\"hello\",\"body\":{}}" };
        struct enroll_message m = a_request(), got;
        char *text, *longer;
        size_t size;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(enroll_decode(bad[i], strlen(bad[i]), &got), -EBADMSG);
        assert_int_equal(enroll_encode(&m, &text, &size), 0);
        for (size_t n = 0; n < size; n++)
                assert_int_equal(enroll_decode(text, n, &got), -EBADMSG);
        assert_true(asprintf(&longer, "%s x", text) > 0);
        assert_int_equal(enroll_decode(longer, strlen(longer), &got), -EBADMSG);
        free(longer);
        free(text);
}

static void test_lengths_are_bounded(void **state) {
        uint8_t header[TLS_HEADER];
        struct enroll_message m = { .type = ENROLL_GRANT }, got;
        size_t size;
        char *text;

        (void)state;
        tls_header_put(header, 0x00012345);
        assert_memory_equal(header, "\x00\x01\x23\x45", 4);
        assert_int_equal(tls_header_get(header, &size), 0);
        assert_int_equal(size, 0x12345);
        tls_header_put(header, 0);
        assert_int_equal(tls_header_get(header, &size), -EMSGSIZE);
        tls_header_put(header, TLS_FRAME_MAX);
        assert_int_equal(tls_header_get(header, &size), 0);
        tls_header_put(header, TLS_FRAME_MAX + 1);
        assert_int_equal(tls_header_get(header, &size), -EMSGSIZE);
        memset(header, 255, sizeof header);
        assert_int_equal(tls_header_get(header, &size), -EMSGSIZE);

        m.grant.size = ENROLL_SEALED_MAX + 1;
        m.grant.sealed = calloc(1, m.grant.size);
        assert_int_equal(enroll_encode(&m, &text, &size), 0);
        assert_int_equal(enroll_decode(text, size, &got), -EBADMSG);
        free(text);
        free(m.grant.sealed);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_messages_round_trip),
                cmocka_unit_test(test_fields_are_strict),
                cmocka_unit_test(test_names_have_kubernetes_lengths),
                cmocka_unit_test(test_text_around_a_message_is_refused),
                cmocka_unit_test(test_lengths_are_bounded),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
