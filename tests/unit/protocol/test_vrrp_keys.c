/* The key file, and the steps of a rotation on the value. */
#include "agent/base/util/macros.h"
#include "vrrp/protocol/keyring.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define KEY_A "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define KEY_B "a00102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define KEY_C "b00102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define KEY_D "c00102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define KEY_E "d00102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

static int parse(const char *text, struct vrrp_keys *ret, unsigned *line, const char **problem) {
        size_t size = strlen(text);
        CLEANUP(freep) char *copy = malloc(size ? size : 1);

        memcpy(copy, text, size); /* no NUL at its end */
        return vrrp_keys_parse(copy, size, ret, line, problem);
}

static void reads_what_it_writes(void **state) {
        static const char text[] = "accept 1 " KEY_A "\nsend 65535 " KEY_B "\naccept 3 " KEY_C "\n";
        struct vrrp_keys k;
        const char *problem;
        char out[VRRP_KEYS_TEXT];
        unsigned line;

        (void)state;
        assert_int_equal(parse(text, &k, &line, &problem), 0);
        assert_null(problem);
        assert_int_equal(k.n, 3);
        assert_int_equal(k.send, 1);
        assert_int_equal(k.v[1].id, 65535);
        assert_int_equal(k.v[1].key[0], 0xa0);
        assert_int_equal(k.v[1].key[31], 0x1f);
        assert_int_equal(vrrp_keys_render(&k, out, sizeof out), 0);
        assert_string_equal(out, text);
        assert_int_equal(vrrp_keys_render(&k, out, sizeof text), 0);
        assert_int_equal(vrrp_keys_render(&k, out, sizeof text - 1), -ENOBUFS);
        assert_int_equal(vrrp_keys_render(&k, out, 0), -ENOBUFS);
}

static void comments_blanks_and_no_last_line_end(void **state) {
        struct vrrp_keys k;
        const char *problem;
        unsigned line;

        (void)state;
        assert_int_equal(
                parse("# the VIP's keys\n\n \t\n\tsend  1\t" KEY_A " # made today", &k, &line, &problem), 0);
        assert_int_equal(k.n, 1);
        assert_int_equal(k.v[0].id, 1);
        assert_int_equal(parse("send 1 " KEY_A "\r\n", &k, &line, &problem), 0);
}

static const struct {
        const char *text;
        unsigned line;
        const char *problem;
} refused[] = {
        { "", 0, "no \"send\" key: exactly one is required" },
        { "\n\n", 2, "no \"send\" key: exactly one is required" },
        { "accept 1 " KEY_A "\n", 1, "no \"send\" key: exactly one is required" },
        { "send 1 " KEY_A "\nsend 2 " KEY_B "\n", 2, "more than one \"send\" key: exactly one is required" },
        { "send 1 " KEY_A "\naccept 1 " KEY_B "\n", 2, "duplicate key ID" },
        { "send 1 " KEY_A "\naccept 2 " KEY_A "\n", 2,
          "duplicate key: the same key is listed with another ID" },
        { "use 1 " KEY_A "\n", 1, "invalid line: expected \"send\" or \"accept\" as the first word" },
        { "sends 1 " KEY_A "\n", 1, "invalid line: expected \"send\" or \"accept\" as the first word" },
        { KEY_A "\n", 1, "invalid line: expected \"send\" or \"accept\" as the first word" },
        { "send 0 " KEY_A "\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send 01 " KEY_A "\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send 65536 " KEY_A "\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send -1 " KEY_A "\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send 1" KEY_A "\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send\n", 1, "invalid key ID: expected a number from 1 to 65535" },
        { "send 1\n", 1, "invalid key: expected 64 hexadecimal digits" },
        { "send 1 " KEY_A "0\n", 1, "invalid key: expected 64 hexadecimal digits" },
        { "send 1 #" KEY_A "\n", 1, "invalid key: expected 64 hexadecimal digits" },
        { "send 1 g" KEY_A "\n", 1, "invalid key: expected 64 hexadecimal digits" },
        { "\nsend 1 " KEY_A " 2\n", 2, "unexpected text after the key" },
        { "send 1 " KEY_A "\naccept 2 " KEY_B "\naccept 3 " KEY_C "\naccept 4 " KEY_D "\naccept 5 " KEY_E
          "\n",
          5, "too many keys: at most 4 are allowed" },
};

static void refuses_with_line_and_reason(void **state) {
        static const struct vrrp_keys none;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
                struct vrrp_keys k;
                const char *problem;
                unsigned line;

                assert_int_equal(parse(refused[i].text, &k, &line, &problem), -EINVAL);
                assert_string_equal(problem, refused[i].problem);
                assert_int_equal(line, refused[i].line);
                assert_memory_equal(&k, &none, sizeof k); /* no key stays behind */
        }
}

static void accept_new_send_new_drop_old(void **state) {
        static const uint8_t first[VRRP_KEY_SIZE] = { 1 }, second[VRRP_KEY_SIZE] = { 2 };
        struct vrrp_keys k = { 0 };
        uint16_t id;

        (void)state;
        assert_int_equal(vrrp_keys_add(&k, first, &id), 0);
        assert_int_equal(id, 1);
        assert_int_equal(k.v[k.send].id, 1);
        assert_int_equal(vrrp_keys_add(&k, first, &id), -EEXIST);
        assert_int_equal(vrrp_keys_add(&k, second, &id), 0);
        assert_int_equal(id, 2);
        assert_int_equal(k.v[k.send].id, 1);
        assert_true(vrrp_keys_accepts(&k, 1) && vrrp_keys_accepts(&k, 2));
        assert_int_equal(vrrp_keys_drop(&k, 1), -EBUSY);
        assert_int_equal(vrrp_keys_send(&k, 3), -ENOENT);
        assert_int_equal(vrrp_keys_send(&k, 2), 0);
        assert_int_equal(vrrp_keys_drop(&k, 3), -ENOENT);
        assert_int_equal(vrrp_keys_drop(&k, 1), 0);
        assert_false(vrrp_keys_accepts(&k, 1));
        assert_int_equal(k.n, 1);
        assert_int_equal(k.v[k.send].id, 2);
        assert_int_equal(k.v[k.send].key[0], 2);
        assert_int_equal(k.v[1].key[0], 0); /* wiped */
}

static void a_full_ring_and_the_last_id(void **state) {
        uint8_t key[VRRP_KEY_SIZE] = { 0 };
        struct vrrp_keys k = { .n = 1, .v = { { .id = 65534 } } };
        uint16_t id;

        (void)state;
        for (uint16_t expect = 65535; k.n < VRRP_KEYS;
             expect = expect == 65535 ? 1 : (uint16_t)(expect + 1)) {
                key[0]++;
                assert_int_equal(vrrp_keys_add(&k, key, &id), 0);
                assert_int_equal(id, expect);
        }
        key[0]++;
        assert_int_equal(vrrp_keys_add(&k, key, &id), -ENOSPC);
}

static void a_ring_needs_a_key_to_send_with(void **state) {
        struct vrrp_keyring *ring;
        struct vrrp_keys k = { 0 };
        uint8_t tag[VRRP_TAG_SIZE];

        (void)state;
        assert_int_equal(vrrp_keyring_new(&k, &ring), -EINVAL);
        k.n = 1;
        k.send = 1;
        assert_int_equal(vrrp_keyring_new(&k, &ring), -EINVAL);
        k.send = 0;
        k.v[0].id = 9;
        assert_int_equal(vrrp_keyring_new(&k, &ring), 0);
        assert_int_equal(vrrp_keyring_send_id(ring), 9);
        assert_int_equal(vrrp_keyring_tag(ring, 8, "", 0, tag), -ENOENT);
        assert_int_equal(vrrp_keyring_tag(ring, 9, "", 0, tag), 0);
        vrrp_keyring_free(ring);
        vrrp_keyring_free(NULL);
}

/* RFC 4231 test cases have keys of other lengths; this one is case 1's text under a key padded with zeros,
 * which HMAC does anyway. */
static void the_tag_is_hmac_sha256(void **state) {
        static const uint8_t expected[] = { 0xb0, 0x34, 0x4c, 0x61, 0xd8, 0xdb, 0x38, 0x53 };
        struct vrrp_keys k = { .n = 1, .v = { { .id = 1 } } };
        struct vrrp_keyring *ring;
        uint8_t tag[VRRP_TAG_SIZE];

        (void)state;
        memset(k.v[0].key, 0x0b, 20);
        assert_int_equal(vrrp_keyring_new(&k, &ring), 0);
        for (unsigned i = 0; i < 3; i++) { /* a context used again gives the same */
                assert_int_equal(vrrp_keyring_tag(ring, 1, "Hi There", 8, tag), 0);
                assert_memory_equal(tag, expected, sizeof expected);
        }
        vrrp_keyring_free(ring);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(reads_what_it_writes),
                cmocka_unit_test(comments_blanks_and_no_last_line_end),
                cmocka_unit_test(refuses_with_line_and_reason),
                cmocka_unit_test(accept_new_send_new_drop_old),
                cmocka_unit_test(a_full_ring_and_the_last_id),
                cmocka_unit_test(a_ring_needs_a_key_to_send_with),
                cmocka_unit_test(the_tag_is_hmac_sha256),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
