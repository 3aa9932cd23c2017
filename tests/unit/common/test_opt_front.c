/* Options before the command, values given twice, and what other tools' users write. */
#include "agent/base/common/opt.h"
#include "agent/base/common/opt_front.h"
#include "tests/unit/program.h"
#include <errno.h>

static void test_behind_the_commands_words(void **state) {
        static const struct {
                const char *given[8], *read[8]; /* read[0] NULL: refused */
        } t[] = {
                { { "triarch", "version" }, { "triarch", "version" } },
                { { "triarch", "--root", "/r", "init", "phase", "certs", "ca", "--vip=x" },
                  { "triarch", "init", "phase", "certs", "ca", "--root", "/r", "--vip=x" } },
                { { "triarch", "-v5", "--output=json", "status" },
                  { "triarch", "status", "-v5", "--output=json" } },
                { { "triarch", "--v=5", "join", "10.0.0.1", "--", "x" },
                  { "triarch", "join", "10.0.0.1", "--v=5", "--", "x" } },
                { { "triarch", "-v", "status" }, { "triarch", "status", "-v" } },
                { { "triarch", "--verbose", "status" }, { "triarch", "status", "--verbose" } },
                { { "triarch", "-v", "5", "status" }, { "triarch", "status", "-v", "5" } },
                { { "triarch", "--help" }, { "triarch", "--help" } },
                { { "triarch", "--version" }, { "triarch", "--version" } },
                { { "triarch", "--vip", "x", "init" }, { NULL } },
                { { "triarch", "--root" }, { NULL } },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(freep) char **words = NULL;
                struct error e = { 0 };
                int n = 0, r;

                while (n < 8 && t[i].given[n])
                        n++;
                r = opt_front(n, (char **)(uintptr_t)t[i].given, &words, &n, &e);
                assert_int_equal(r, t[i].read[0] ? 0 : -EINVAL);
                for (int k = 0; r == 0 && k < n; k++)
                        assert_string_equal(words[k], t[i].read[k]);
        }
}

static void test_lists_are_joined(void **state) {
        const char *names = NULL, *one = NULL;
        const struct opt table[] = { { "names", 'n', OPT_LIST, &names, false },
                                     { "one", 0, OPT_STRING, &one, false },
                                     { 0 } };
        const char *argv[] = { "x", "--names", "a", "--one", "b", "-n", "c,d", "--names=e", "--one=f", NULL };
        struct common common;
        struct error e = { 0 };

        (void)state;
        assert_int_equal(opt_parse(9, (char **)(uintptr_t)argv, "", table, &common, &e), 0);
        assert_string_equal(names, "a,c,d,e");
        assert_string_equal(one, "f");
}

static void test_verbosity_needs_no_number(void **state) {
        static const struct {
                const char *argv[5];
                unsigned verbose;
                int n_args;
        } t[] = {
                { { "x", "-v" }, 1, 0 },
                { { "x", "--verbose", "5" }, 1, 1 },
                { { "x", "-v", "10.0.0.1" }, 1, 1 },
                { { "x", "a", "-v", "5" }, 5, 1 },
                { { "x", "--v", "5", "a" }, 5, 1 },
                { { "x", "-v=5" }, 5, 0 },
                { { "x", "--v=5", "6" }, 5, 1 },
                { { "x", "-v", "0" }, 0, 0 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                struct common common;
                struct error e = { 0 };
                char *argv[5];
                int n = 0;

                memcpy(argv, t[i].argv, sizeof argv);
                while (argv[n])
                        n++;
                assert_int_equal(opt_parse(n, argv, "", NULL, &common, &e), 0);
                assert_int_equal(common.verbose, t[i].verbose);
                assert_int_equal(common.n_args, t[i].n_args);
        }
}

/* The same words for the program itself: the certificate has both names. */
static void test_the_program(void **state) {
        static const struct {
                const char *words[8];
                int status;
                const char *said;
        } t[] = {
                { { "triarch", "--version" }, 0, "triarch " },
                { { "triarch", "-v=10", "version" }, 0, "triarch " },
                { { "triarch", "version", "--v=5" }, 0, "triarch " },
                { { "triarch", "init", "\xe2\x80\x94vip", "x" }, 3, "(U+2014) only looks like \"-\"" },
                { { "triarch", "--root", "/" }, 3, "Usage: triarch COMMAND" },
        };
        char out[16384];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                assert_int_equal(program_run(t[i].words, out, sizeof out), t[i].status);
                if (!strstr(out, t[i].said))
                        fail_msg("%s", out);
        }
}

/* Neither this machine's address nor the cluster's is in a CA. */
static void test_a_ca_needs_no_address(void **state) {
        const char *words[] = { "triarch", "--root", *state, "init", "phase", "certs", "ca", NULL };
        char out[4096], path[PATH_MAX];

        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
        assert_int_equal(access(tmp_path(*state, "etc/kubernetes/pki/ca.crt", path), F_OK), 0);
        words[6] = "apiserver";
        assert_int_equal(program_run(words, out, sizeof out), 3);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_behind_the_commands_words),
                cmocka_unit_test(test_lists_are_joined),
                cmocka_unit_test(test_verbosity_needs_no_number),
                cmocka_unit_test(test_the_program),
                tmp_test(test_a_ca_needs_no_address),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
