/* Progress output on a real pseudo-terminal and on a pipe. Time passes by moving the start of the wait. */
#include "agent/base/common/monotonic.h"
#include "agent/base/common/progress.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <termios.h>

#include <cmocka.h>

#define ERASE "\r\033[K"

enum { OUTPUT_SIZE = 1024, PIPE = 0 };

struct update {
        unsigned at_s;
        const char *reason; /* NULL terminates a list */
};

static void open_terminal(unsigned short columns, int fds[2]) {
        struct termios raw;

        assert_true((fds[0] = posix_openpt(O_RDWR | O_NOCTTY)) >= 0);
        assert_int_equal(unlockpt(fds[0]), 0);
        assert_true((fds[1] = open(ptsname(fds[0]), O_RDWR | O_NOCTTY)) >= 0);
        assert_int_equal(tcgetattr(fds[1], &raw), 0);
        cfmakeraw(&raw);
        assert_int_equal(tcsetattr(fds[1], TCSANOW, &raw), 0);
        assert_int_equal(ioctl(fds[1], TIOCSWINSZ, &(struct winsize){ .ws_col = columns }), 0);
}

/* Runs the updates and prints a final line, on a terminal with `columns` or on a PIPE. */
static void run(unsigned short columns, const char *term, bool verbose, const struct update *updates,
                char out[OUTPUT_SIZE]) {
        struct progress p = { .phase = "etcd", .verbose = verbose };
        int fds[2], saved = dup(STDOUT_FILENO);
        size_t size = 0;
        ssize_t n;

        if (columns == PIPE)
                assert_int_equal(pipe(fds), 0);
        else
                open_terminal(columns, fds);
        setenv("TERM", term, 1);
        fflush(stdout);
        dup2(fds[1], STDOUT_FILENO);
        for (const struct update *u = updates; u->reason; u++) {
                struct waiting w = { .begun_us = monotonic_us() - u->at_s * INT64_C(1000000) };

                progress_update(&p, &w, "for a leader", u->reason);
        }
        progress_print("done");
        dup2(saved, STDOUT_FILENO);
        close(saved);
        close(fds[1]);
        while ((n = read(fds[0], out + size, OUTPUT_SIZE - 1 - size)) > 0)
                size += (size_t)n;
        out[size] = '\0';
        close(fds[0]);
}

static const struct update long_wait[] = {
        { 0, "HTTP 403" },  { 3, "HTTP 403" },  { 3, "HTTP 500" },    { 14, "HTTP 403" },
        { 31, "HTTP 403" }, { 32, "HTTP 403" }, { 33, "bad\033[2J" }, { 0 },
};

static void test_terminal_is_updated_in_place(void **state) {
        char out[OUTPUT_SIZE];

        (void)state;
        run(80, "xterm", false, long_wait, out);
        assert_string_equal(
                out, ERASE "[etcd] waiting for a leader (3 s elapsed)" /* drawn once */
                ERASE "[etcd] waiting for a leader (14 s elapsed)"     /* no reason yet */
                ERASE "[etcd] waiting for a leader (31 s elapsed, up to 0 s more): HTTP 403\n" /**/
                ERASE "[etcd] waiting for a leader (31 s elapsed)"                             /**/
                ERASE "[etcd] waiting for a leader (32 s elapsed)" /* same reason */
                ERASE "[etcd] waiting for a leader (33 s elapsed, up to 0 s more): bad\\x1b[2J\n" /**/
                ERASE "[etcd] waiting for a leader (33 s elapsed)" ERASE "done\n");
}

static void test_line_fits_a_narrow_terminal(void **state) {
        const struct update updates[] = { { 3, "" }, { 0 } };
        char out[OUTPUT_SIZE];

        (void)state;
        run(29, "xterm", false, updates, out);
        assert_string_equal(out, ERASE "[etcd] waiting (3 s elapsed)" ERASE "done\n");
        run(5, "xterm", false, updates, out);
        assert_string_equal(out, "done\n");
}

static void test_pipe_and_dumb_terminal_get_plain_lines(void **state) {
        static const char expected[] =
                "[etcd] waiting for a leader (3 s elapsed)\n"
                "[etcd] waiting for a leader (14 s elapsed)\n"
                "[etcd] waiting for a leader (31 s elapsed, up to 0 s more): HTTP 403\n"
                "[etcd] waiting for a leader (33 s elapsed, up to 0 s more): bad\\x1b[2J\n"
                "done\n";
        char out[OUTPUT_SIZE];

        (void)state;
        run(PIPE, "xterm", false, long_wait, out);
        assert_string_equal(out, expected);
        run(80, "dumb", false, long_wait, out);
        assert_string_equal(out, expected);
}

static void test_verbose_shows_the_reason_at_once(void **state) {
        const struct update updates[] = { { 0, "HTTP 403" }, { 0 } };
        char out[OUTPUT_SIZE];

        (void)state;
        run(PIPE, "xterm", true, updates, out);
        assert_string_equal(out,
                            "[etcd] waiting for a leader (0 s elapsed, up to 0 s more): HTTP 403\ndone\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_terminal_is_updated_in_place),
                cmocka_unit_test(test_line_fits_a_narrow_terminal),
                cmocka_unit_test(test_pipe_and_dumb_terminal_get_plain_lines),
                cmocka_unit_test(test_verbose_shows_the_reason_at_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
