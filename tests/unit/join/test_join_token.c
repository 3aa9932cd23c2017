/* The token of `triarch join`: what people put into files, what they type, and who sees it. */
#include "agent/setup/join/token.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>

#define TOKEN "abcdef.0123456789abcdef"

static void put(const char *path, const char *text, size_t size) {
        FILE *f = fopen(path, "w");

        assert_non_null(f);
        assert_int_equal(fwrite(text, 1, size, f), size);
        assert_int_equal(fclose(f), 0);
}

static void test_finds_it_whatever_stands_around_it(void **state) {
#define TEXT(s) { (s), sizeof(s) - 1 }
        static const struct {
                const char *text;
                size_t size;
        } good[] = {
                TEXT(TOKEN),
                TEXT(TOKEN "\n"),
                TEXT("\xef\xbb\xbf" TOKEN "\r\n"),
                TEXT("\n \n\t" TOKEN "\xc2\xa0\n"),
                TEXT("\"" TOKEN "\"\n"),
                TEXT("# of host1\n" TOKEN "\nzzzzzz.0123456789abcdef\n"),
                TEXT("triarch join 172.18.0.1:7644 --token " TOKEN
                     " --discovery-token-ca-cert-hash sha256:0\n"),
                TEXT("triarch join 172.18.0.1:7644 --token-file - <<<" TOKEN "\n"),
                TEXT("\xff\xfe"
                     "a\0b\0c\0d\0e\0f\0.\0000\0001\0002\0003\0004\0005\0006\0007\0008\0009\0"
                     "a\0b\0c\0d\0e\0f\0\r\0\n\0"),
        };
        char path[PATH_MAX], out[PKI_TOKEN_SIZE];
        struct error e;

        tmp_path(*state, "token", path);
        for (size_t i = 0; i < ARRAY_SIZE(good); i++) {
                put(path, good[i].text, good[i].size);
                if (join_token_read(path, out, &e) < 0)
                        fail_msg("%zu: %s", i, e.message);
                assert_string_equal(out, TOKEN);
        }
}

static void expect_refused(const char *file, const char *said) {
        char out[PKI_TOKEN_SIZE];
        struct error e = { 0 };

        assert_int_equal(join_token_read(file, out, &e), -EINVAL);
        if (!strstr(e.message, said) || strstr(e.message, "0123456789"))
                fail_msg("%s: %s, expected: %s", file, e.message, said);
}

static void test_says_which_file_has_none_and_where_to_get_it(void **state) {
        static const char *const bad[] = {
                "", "\n", "x" TOKEN, TOKEN "x", "ABCDEF.0123456789ABCDEF", "abcdef.0123456789abcde"
        };
        char path[PATH_MAX], said[PATH_MAX + 128], far[5000];

        tmp_path(*state, "token", path);
        snprintf(said, sizeof said, "%s: no token found", path);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                put(path, bad[i], strlen(bad[i]));
                expect_refused(path, said);
                expect_refused(path, "`triarch token create` on a master");
        }
        memset(far, ' ', sizeof far);
        memcpy(far + sizeof far - sizeof TOKEN, TOKEN, sizeof TOKEN);
        put(path, far, sizeof far);
        expect_refused(path, said);
        snprintf(said, sizeof said, "%s: Is a directory. Run `triarch token create`", (char *)*state);
        expect_refused(*state, said);
        assert_int_equal(unlink(path), 0);
        snprintf(said, sizeof said, "%s: No such file or directory. Run `triarch token create`", path);
        expect_refused(path, said);
}

static void test_a_token_for_a_name_is_not_repeated(void **state) {
        (void)state;
        expect_refused(TOKEN, "looks like a token");
        expect_refused("Abcdef.0123456789abcde", "looks like a token");
}

/* A terminal, and a child that asks there. */
struct asker {
        int terminal;
        pid_t pid;
};

static bool echoes(const struct asker *a) {
        struct termios t;

        assert_int_equal(tcgetattr(a->terminal, &t), 0);
        return t.c_lflag & ECHO;
}

static void wait_until_silent(const struct asker *a) {
        while (echoes(a))
                nanosleep(&(struct timespec){ 0, 1000000 }, NULL);
}

static struct asker ask(void) {
        struct asker a = { .terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC) };
        int slave;

        assert_true(a.terminal >= 0 && grantpt(a.terminal) == 0 && unlockpt(a.terminal) == 0);
        slave = open(ptsname(a.terminal), O_RDWR | O_NOCTTY);
        assert_true(slave >= 0);
        fflush(NULL);
        if ((a.pid = fork()) == 0) {
                char out[PKI_TOKEN_SIZE] = "";
                struct error e;

                setpgid(0, 0); /* else nobody could continue it, and it would not stop */
                dup2(slave, 0);
                dup2(slave, 2);
                _exit(join_token_ask(out, &e) < 0 ? 1 : strcmp(out, TOKEN) ? 2 : 0);
        }
        assert_true(a.pid > 0);
        close(slave);
        wait_until_silent(&a);
        return a;
}

static int answer(struct asker *a, const char *text) {
        int status;

        assert_int_equal(write(a->terminal, text, strlen(text)), strlen(text));
        assert_int_equal(waitpid(a->pid, &status, 0), a->pid);
        assert_true(echoes(a));
        close(a->terminal);
        return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void test_asks(void **state) {
        struct asker a = ask();

        (void)state;
        assert_int_equal(answer(&a, " " TOKEN "\r\n"), 0);
        a = ask();
        assert_int_equal(answer(&a, "nonsense\n"), 1);
        a = ask();
        assert_int_equal(answer(&a, "\4"), 1);
}

static void test_signals_find_the_terminal_as_it_was(void **state) {
        static const int ends[] = { SIGINT, SIGTERM, SIGHUP };
        struct asker a;
        int status;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
                a = ask();
                assert_int_equal(kill(a.pid, ends[i]), 0);
                assert_int_equal(waitpid(a.pid, &status, 0), a.pid);
                assert_true(WIFSIGNALED(status) && WTERMSIG(status) == ends[i]);
                assert_true(echoes(&a));
                close(a.terminal);
        }
        a = ask();
        assert_int_equal(kill(a.pid, SIGTSTP), 0);
        assert_int_equal(waitpid(a.pid, &status, WUNTRACED), a.pid);
        assert_true(WIFSTOPPED(status));
        assert_true(echoes(&a));
        assert_int_equal(kill(a.pid, SIGCONT), 0);
        wait_until_silent(&a);
        assert_int_equal(answer(&a, TOKEN "\n"), 0);
}

static void test_hides_every_one(void **state) {
        char a[] = "--token", b[] = TOKEN, c[] = "--token=" TOKEN, d[] = "--token-file", f[] = "-";
        char *argv[] = { a, a, b, c, d, f, a, NULL };

        (void)state;
        join_token_hide(7, argv);
        assert_string_equal(b, "xxxxxxxxxxxxxxxxxxxxxxx");
        assert_string_equal(c, "--token=xxxxxxxxxxxxxxxxxxxxxxx");
        assert_string_equal(a, "--token");
        assert_string_equal(d, "--token-file");
        assert_string_equal(f, "-");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_finds_it_whatever_stands_around_it),
                tmp_test(test_says_which_file_has_none_and_where_to_get_it),
                cmocka_unit_test(test_a_token_for_a_name_is_not_repeated),
                cmocka_unit_test(test_asks),
                cmocka_unit_test(test_signals_find_the_terminal_as_it_was),
                cmocka_unit_test(test_hides_every_one),
        };

        return cmocka_run_group_tests_name("agent/join_token", tests, NULL, NULL);
}
