/* A snapshot key is found in text that went through a wiki, a mail program or a password manager. */
#include "agent/cli/common/snapshot_text.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

static const uint8_t key[PKI_X25519_SIZE] = { 0xab, 2, 3 }, old_key[PKI_X25519_SIZE] = { 9 };

static void test_pasted_key_is_found(void **state) {
        static const struct {
                const char *before, *wrap, *after;
        } cases[] = {
                { "", "", "" },
                { "    ", "", " \t\r\n" },
                { "```\n", "", "\n```\n" },
                { "password: \"", "", "\"" },
                { "> ", "\n> ", "\n> bye" },
                { "# all lines were joined: ", "", " and more" },
                { "\xc2\xa0", "", "\xc2\xa0" },
        };
        char text[512], line[PKI_SEAL_TEXT];

        (void)state;
        pki_seal_key_text(key, false, line);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                uint8_t found[PKI_X25519_SIZE] = { 0 };

                snprintf(text, sizeof text, "%s%.70s%s%s%s", cases[i].before, line, cases[i].wrap, line + 70,
                         cases[i].after);
                assert_int_equal(snapshot_key_find(text, false, found), 0);
                assert_memory_equal(found, key, sizeof key);
        }
}

static void test_commented_key_gives_way(void **state) {
        char text[512], line[PKI_SEAL_TEXT], old_line[PKI_SEAL_TEXT];
        uint8_t found[PKI_X25519_SIZE];

        (void)state;
        pki_seal_key_text(key, false, line);
        pki_seal_key_text(old_key, false, old_line);
        snprintf(text, sizeof text, " # %s\n%s\n", old_line, line);
        assert_int_equal(snapshot_key_find(text, false, found), 0);
        assert_memory_equal(found, key, sizeof key);
}

static void test_wrong_key_is_refused(void **state) {
        uint8_t found[PKI_X25519_SIZE];
        char line[PKI_SEAL_TEXT];

        (void)state;
        pki_seal_key_text(key, true, line);
        assert_int_equal(snapshot_key_find(line, false, found), -ENOENT);
        line[5] = 'c';
        assert_int_equal(snapshot_key_find(line, true, found), -EINVAL);
        assert_int_equal(snapshot_key_find("open-ab02", false, found), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_pasted_key_is_found),
                cmocka_unit_test(test_commented_key_gives_way),
                cmocka_unit_test(test_wrong_key_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
