#include "agent/join/token.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/signalfd.h>
#include <termios.h>

enum { TEXT_MAX = 4096 };

#define REMEDY "`triarch token create` on a master prints a token"
#define FORM   "six letters and digits, a dot, and sixteen more, all lower case"

static bool take(const char *text, char out[PKI_TOKEN_SIZE]) {
        const char *token = pki_token_find(text);

        if (token)
                snprintf(out, PKI_TOKEN_SIZE, "%s", token);
        return token != NULL;
}

/* Line by line, for nobody may end what comes on a pipe. NUL bytes are passed over: they are half of UTF-16.
 */
static bool find_token(FILE *f, char out[PKI_TOKEN_SIZE]) {
        char line[TEXT_MAX + 1];
        bool found = false;
        size_t n = 0;
        int c = 0;

        setvbuf(f, NULL, _IONBF, 0); /* no copy stays in a buffer */
        for (size_t i = 0; i < TEXT_MAX && c != EOF && !found; i++) {
                c = getc(f);
                if (c > 0 && c != '\n')
                        line[n++] = (char)c;
                if (c != '\n' && c != EOF && i + 1 < TEXT_MAX)
                        continue;
                line[n] = '\0';
                found = take(line, out);
                n = 0;
        }
        OPENSSL_cleanse(line, sizeof line);
        return found;
}

/* Also one with a letter too few or too many. */
static bool is_like_token(const char *file) {
        size_t id = strcspn(file, "."), all = strlen(file);

        return !strchr(file, '/') && id + 1 >= PKI_TOKEN_ID && id <= PKI_TOKEN_ID + 1 &&
               all + 2 >= PKI_TOKEN_SIZE && all <= PKI_TOKEN_SIZE;
}

int join_token_read(const char *file, char out[PKI_TOKEN_SIZE], struct error *e) {
        bool input = !strcmp(file, "-"), found;
        FILE *f = input ? stdin : fopen(file, "re");
        int error = errno;

        if (!f && error == ENOENT && is_like_token(file))
                return error_set(
                        e, EXIT_INPUT,
                        "--token-file: want the name of a file, and this looks like the token itself; "
                        "--token takes it, or --token-file - on standard input");
        found = f && find_token(f, out);
        if (f)
                error = ferror(f) ? errno : 0;
        if (f && !input)
                fclose(f);
        return found ? 0
                     : error_set(e, EXIT_INPUT, "--token-file: %s: %s; " REMEDY,
                                 input ? "standard input" : file,
                                 error ? strerror(error) : "there is no token in it (" FORM ")");
}

/* One line, or the signal that came first. */
static int read_line(int signals, char *line, size_t size) {
        struct pollfd p[] = { { .fd = signals, .events = POLLIN }, { .fd = STDIN_FILENO, .events = POLLIN } };
        struct signalfd_siginfo got;
        ssize_t n;

        while (poll(p, ARRAY_SIZE(p), -1) < 0)
                if (errno != EINTR)
                        return 0;
        if (p[0].revents && read(signals, &got, sizeof got) == sizeof got)
                return (int)got.ssi_signo;
        n = read(STDIN_FILENO, line, size - 1); /* a terminal gives a line at a time */
        line[n > 0 ? n : 0] = '\0';
        return 0;
}

/* The signals are blocked while the terminal is silent, and get their way when it is as it was. */
static int read_silently(const struct termios *before, const sigset_t *signals, int fd, char *line,
                         size_t size) {
        struct termios silent = *before;
        sigset_t mask;
        int got;

        silent.c_lflag &= ~(tcflag_t)ECHO;
        sigprocmask(SIG_BLOCK, signals, &mask);
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
        fputs("Token, as `triarch token create` on a master prints it: ", stderr);
        got = read_line(fd, line, size);
        tcsetattr(STDIN_FILENO, TCSAFLUSH, before);
        putc('\n', stderr);
        if (got)
                raise(got);
        sigprocmask(SIG_SETMASK, &mask, NULL);
        return got;
}

int join_token_ask(char out[PKI_TOKEN_SIZE], struct error *e) {
        static const int numbers[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP };
        CLEANUP(closep) int fd = -1;
        char line[TEXT_MAX] = "";
        struct termios before;
        sigset_t signals;
        bool found;

        sigemptyset(&signals);
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                sigaddset(&signals, numbers[i]);
        if (tcgetattr(STDIN_FILENO, &before) < 0 || (fd = signalfd(-1, &signals, SFD_CLOEXEC)) < 0)
                return error_set(e, EXIT_FAILED, "the terminal cannot be asked for the token: %s",
                                 strerror(errno));
        while (read_silently(&before, &signals, fd, line, sizeof line)) /* stopped, and here again */
                ;
        found = take(line, out);
        OPENSSL_cleanse(line, sizeof line);
        return found ? 0 : error_set(e, EXIT_INPUT, "that is no token (" FORM "); " REMEDY);
}

void join_token_hide(int argc, char **argv) {
        static const char option[] = "--token";
        const size_t n = sizeof option - 1;

        for (int i = 1; i < argc; i++) {
                char *value = NULL;

                if (!strncmp(argv[i], option, n) && argv[i][n] == '=')
                        value = argv[i] + n + 1;
                else if (!strcmp(argv[i], option) && i + 1 < argc)
                        value = argv[++i];
                if (value)
                        memset(value, 'x', strlen(value));
        }
}
