/* The payload that a joiner gets: what is in it for a master, beside an external etcd and for a worker, and
 * nothing else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/proto.h"
#include <errno.h>

static struct enroll_payload a_payload(bool external) {
        struct enroll_payload b = { .config = strdup("kind: x\n"), .position = 2, .members = { .n = 2 } };

        for (size_t i = 0; i < ENROLL_ENTRIES; i++)
                if (enroll_entry_of(ENROLL_MASTER, external, (enum enroll_entry)i))
                        b.entries[i] = strdup(enroll_entry_place((enum enroll_entry)i)->name);
        b.members.v[0] = (struct etcd_member){ .name = "n1",
                                               .peer_url = "https://172.18.0.154:2380",
                                               .client_url = "https://172.18.0.154:2379" };
        b.members.v[1] = (struct etcd_member){ .peer_url = "https://172.18.0.156:2380", .learner = true };
        return b;
}

static void expect_entries(const struct enroll_payload *got, const struct enroll_payload *b) {
        for (size_t i = 0; i < ENROLL_ENTRIES; i++)
                if (b->entries[i])
                        assert_string_equal(got->entries[i], b->entries[i]);
                else
                        assert_null(got->entries[i]);
}

static void test_bundle_round_trips(void **state) {
        struct enroll_payload b = a_payload(false), got;
        size_t size;
        char *text;

        (void)state;
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        assert_int_equal(enroll_payload_decode(text, size, &got), 0);
        expect_entries(&got, &b);
        assert_string_equal(got.config, b.config);
        assert_int_equal(got.position, 2);
        assert_int_equal(got.members.n, 2);
        assert_string_equal(got.members.v[0].client_url, "https://172.18.0.154:2379");
        assert_true(got.members.v[1].learner);
        enroll_payload_done(&got);
        for (size_t n = 0; n < size; n++)
                assert_int_equal(enroll_payload_decode(text, n, &got), -EBADMSG);
        free(text);
        enroll_payload_done(&b);
}

/* There can be more old keys than an API server accepts at a time. */
static void test_all_older_keys_travel(void **) {
        CLEANUP(enroll_payload_done) struct enroll_payload b = a_payload(false), got = { 0 };
        CLEANUP(freep) char *text = NULL;
        size_t size;

        for (; b.ring.n < RING_FILES_MAX; b.ring.n++) {
                struct keyring one = { 0 };
                struct key_id id;

                assert_int_equal(keyring_generate(&one, &id, NULL), 0);
                b.ring.v[b.ring.n] = one.v[0];
        }
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        assert_int_equal(enroll_payload_decode(text, size, &got), 0);
        assert_memory_equal(&got.ring, &b.ring, sizeof b.ring);
        strstr(text, "\"ring\"")[20] = 'x';
        enroll_payload_done(&got);
        assert_int_equal(enroll_payload_decode(text, size, &got), -EBADMSG);
}

/* Beside an administrator's etcd: no CA of etcd, and as much of the client's files as is configured. */
static void test_bundle_beside_an_external_etcd(void **state) {
        struct enroll_payload b = a_payload(true), got;
        size_t size;
        char *text;

        (void)state;
        assert_null(b.entries[ENROLL_ETCD_CA_KEY]);
        for (unsigned left = 3; left > 0; left--) {
                assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
                assert_null(strstr(text, "\"etcd-ca"));
                assert_int_equal(enroll_payload_decode(text, size, &got), 0);
                expect_entries(&got, &b);
                enroll_payload_done(&got);
                free(text);
                secret_free(b.entries[ENROLL_EXTERNAL_ETCD_CA + left - 1]);
                b.entries[ENROLL_EXTERNAL_ETCD_CA + left - 1] = NULL;
        }
        b.entries[ENROLL_ETCD_CA_CRT] = strdup("half a pair");
        assert_int_equal(enroll_payload_encode(&b, &text, &size), -ENOMEM);
        enroll_payload_done(&b);
}

static struct enroll_payload a_worker_payload(void) {
        struct enroll_payload b = { .role = ENROLL_WORKER,
                                    .config = strdup("kind: x\n"),
                                    .certificate = strdup("the certificate") };

        b.entries[ENROLL_CA_CRT] = strdup("the CA");
        return b;
}

static void test_bundle_of_a_worker_round_trips(void **state) {
        struct enroll_payload b = a_worker_payload(), got;
        size_t size;
        char *text;

        (void)state;
        snprintf(b.release, sizeof b.release, "0.8.0");
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        assert_int_equal(enroll_payload_decode(text, size, &got), 0);
        assert_string_equal(got.release, "0.8.0");
        assert_int_equal(got.role, ENROLL_WORKER);
        assert_string_equal(got.certificate, "the certificate");
        for (size_t i = 0; i < ENROLL_ENTRIES; i++)
                if (i == ENROLL_CA_CRT)
                        assert_string_equal(got.entries[i], "the CA");
                else
                        assert_null(got.entries[i]);
        enroll_payload_done(&got);
        for (size_t n = 0; n < size; n++)
                assert_int_equal(enroll_payload_decode(text, n, &got), -EBADMSG);
        free(text);
        enroll_payload_done(&b);
}

/* A key in a worker's payload would be a key on a worker's disk; a master without one would be none. */
static void test_bundles_are_of_one_role(void **state) {
        struct enroll_payload b = a_worker_payload(), got;
        size_t size;
        char *text;
        json_t *o;

        (void)state;
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        o = jread_parse(text, size);
        free(text);
        json_object_set_new(json_object_get(o, "entries"), "ca.key", json_string("x"));
        text = json_dumps(o, 0);
        assert_int_equal(enroll_payload_decode(text, strlen(text), &got), 0);
        assert_null(got.entries[ENROLL_CA_KEY]);
        enroll_payload_done(&got);
        free(text);
        json_object_del(json_object_get(o, "entries"), "ca.key");
        json_object_set_new(o, "role", json_string("master"));
        text = json_dumps(o, 0);
        assert_int_equal(enroll_payload_decode(text, strlen(text), &got), -EBADMSG);
        free(text);
        json_decref(o);
        enroll_payload_done(&b);
}

static void test_bundle_is_a_fixed_list(void **state) {
        struct enroll_payload b = a_payload(false), got;
        char *text;
        size_t size;
        json_t *o;

        (void)state;
        assert_int_equal(enroll_payload_encode(&b, &text, &size), 0);
        o = jread_parse(text, size);
        free(text);
        json_object_set_new(json_object_get(o, "entries"), "../../etc/shadow", json_string("x"));
        text = json_dumps(o, 0);
        assert_int_equal(enroll_payload_decode(text, strlen(text), &got), 0);
        for (size_t i = 0; i < ENROLL_ENTRIES; i++)
                assert_true(!got.entries[i] || strcmp(got.entries[i], "x") != 0);
        enroll_payload_done(&got);
        free(text);
        json_object_del(json_object_get(o, "entries"), "../../etc/shadow");
        json_object_del(json_object_get(o, "entries"), "sa.pub");
        text = json_dumps(o, 0);
        assert_int_equal(enroll_payload_decode(text, strlen(text), &got), -EBADMSG);
        free(text);
        json_decref(o);
        enroll_payload_done(&b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_bundle_round_trips),
                cmocka_unit_test(test_all_older_keys_travel),
                cmocka_unit_test(test_bundle_beside_an_external_etcd),
                cmocka_unit_test(test_bundle_of_a_worker_round_trips),
                cmocka_unit_test(test_bundles_are_of_one_role),
                cmocka_unit_test(test_bundle_is_a_fixed_list),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
