/* The mapping of `cluster readdress`: its syntax, its errors, and what it replaces in a text. */
#include "agent/lifecycle/readdress/journal.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct mapping parse(const char *text) {
        struct mapping m;
        struct error e;

        assert_int_equal(mapping_parse(text, strlen(text), "F", &m, &e), 0);
        return m;
}

static void test_only_whole_addresses_are_replaced_once(void **state) {
        static const char *const cases[][2] = {
                { "a=https://10.0.0.1:2380,b=https://10.0.0.2:2380",
                  "a=https://10.0.0.2:2380,b=https://10.0.0.1:2380" },
                { "address: 10.0.0.9/24 https://10.0.0.9/livez",
                  "address: 172.16.5.9/22 https://172.16.5.9/livez" },
                { "NO_PROXY=10.0.0.0/24,10.0.0.0/8", "NO_PROXY=172.16.4.0/22,10.0.0.0/8" },
                { "- 10.0.0.50-10.0.0.52", "- 172.16.4.255-172.16.5.1" },
                { "https://[FD00:0::1]:6443 fd00::1:2", "https://[fd01::a]:6443 fd00::1:2" },
                { "10.0.0.11 110.0.0.1 v10.0.0.1 10.0.0.1.nip.io 1.10.0.0.1", NULL },
                { "image: 10.0.0.1:5000/etcd\nimageRepository: \"10.0.0.1:5000\"", NULL },
        };
        CLEANUP(mapping_done)
        struct mapping m = parse("10.0.0.1 10.0.0.2\n10.0.0.2 10.0.0.1\n10.0.0.9/24 172.16.5.9/22\n"
                                 "10.0.0.50-10.0.0.52 172.16.4.255-172.16.5.1\nfd00::1 fd01::a");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *text = mapping_apply(&m, cases[i][0]);

                assert_string_equal(text, cases[i][cases[i][1] != NULL]);
        }
        assert_null(mapping_find_stale(&m, "10.0.0.1 has another owner now"));
        assert_int_equal(mapping_find_stale(&m, "10.0.0.1 10.0.0.51")->line, 4);
}

static void test_notation_does_not_change_the_digest(void **state) {
        CLEANUP(mapping_done) struct mapping plain = parse("10.0.0.1-10.0.0.2 10.1.0.1-10.1.0.2");
        CLEANUP(mapping_done)
        struct mapping varied =
                parse("# site\r\n\r\n\t10.0.0.2->10.1.0.2 # cp2\r\n10.0.0.1=10.1.0.1\n10.0.0.3, 10.0.0.3");
        CLEANUP(mapping_done) struct mapping other = parse("10.0.0.1 10.1.0.2\n10.0.0.2 10.1.0.1");
        char digest[MAPPING_DIGEST + 1];

        (void)state;
        mapping_digest(&plain, digest);
        assert_true(readdress_id_has(digest, &varied));
        assert_false(readdress_id_has(digest, &other));
}

static void test_errors_name_the_position(void **state) {
        static const char *const cases[][2] = {
                { "10.0.0.1 10.0.0.1", "0:0: the mapping changes no address" },
                { "\n 10.0.0.1", "2:2: \"10.0.0.1\" has no new address" },
                { "10.0.0.1 10.0.0.256", "1:10: \"10.0.0.256\" is not an IP address" },
                { "10.0.0.1 10.0.0.2 cp1", "1:19: unexpected \"cp1\"" },
                { "10.0.0.1 10.0.0.2/33", "1:19: \"33\" is not a valid prefix length" },
                { "10.0.0.1 fd00::1", "1:1: 10.0.0.1 and fd00::1 have different IP families" },
                { "127.0.0.1 10.0.0.1", "1:1: 127.0.0.1 cannot be the address of a machine" },
                { "10.0.0.2-10.0.0.1 10.1.0.1", "1:1: 10.0.0.2-10.0.0.1 is not a valid range" },
                { "10.0.0.1-10.0.0.2 10.1.0.1", "1:1: the two ranges differ in size" },
                { "10.0.0.1-10.9.0.1 11.0.0.1-11.9.0.1", "1:1: the mapping has more than 8192 addresses" },
                { "10.0.0.1 10.1.0.1\n10.0.0.1 10.1.0.2",
                  "2:1: the old address 10.0.0.1 is already in line 1" },
                { "10.0.0.1 10.1.0.1\n10.0.0.2 10.1.0.1",
                  "2:1: the new address 10.1.0.1 is already in line 1" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(mapping_done) struct mapping m;
                char text[1100] = "";
                struct error e;

                assert_true(mapping_parse(cases[i][0], strlen(cases[i][0]), "F", &m, &e) < 0);
                snprintf(text, sizeof text, "%u:%u: %s", e.line, e.column, e.message);
                text[strlen(cases[i][1])] = '\0';
                assert_string_equal(text, cases[i][1]);
        }
}

static void test_only_a_swap_without_a_master_is_ambiguous(void **state) {
        CLEANUP(mapping_done) struct mapping swap = parse("10.0.0.1 10.0.0.2\n10.0.0.2 10.0.0.1");
        CLEANUP(mapping_done) struct mapping move = parse("10.0.0.3 10.0.0.4");

        (void)state;
        assert_true(mapping_is_ambiguous(&swap, &move.v[0].from, 1));
        assert_false(mapping_is_ambiguous(&swap, &swap.v[0].from, 1));
        assert_false(mapping_is_ambiguous(&move, &swap.v[0].from, 1));
}

static void test_outdated_addresses_and_networks_are_found(void **state) {
        static const char *const cases[][2] = {
                { "nfs://10.0.0.1/data", "10.0.0.1" },
                { "10.0.0.1/8", "10.0.0.1" },
                { "10.0.0.77:2049", "10.0.0.77" },
                { "10.0.0.128/25", "10.0.0.128/25" },
                { "10.0.0.0/16", "10.0.0.0/16" },
                { "[fd00::2]:80", "fd00::2" },
                { "0.0.0.0/0 ::/0 10.0.0.0/8 10.0.0.5 10.0.1.1 10.1.0.1", "" },
        };
        CLEANUP(mapping_done)
        struct mapping m = parse("10.0.0.1 10.1.0.1\n10.0.0.5 10.0.0.5\n10.0.0.9/24 10.1.0.9/24\nfd00::1 "
                                 "fd00::2\nfd00::2 fd00::1");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char found[MAPPING_WORD] = "";

                assert_int_equal(mapping_find_outdated(&m, cases[i][0], found), *cases[i][1] != '\0');
                assert_string_equal(found, cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_whole_addresses_are_replaced_once),
                cmocka_unit_test(test_notation_does_not_change_the_digest),
                cmocka_unit_test(test_errors_name_the_position),
                cmocka_unit_test(test_only_a_swap_without_a_master_is_ambiguous),
                cmocka_unit_test(test_outdated_addresses_and_networks_are_found),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
