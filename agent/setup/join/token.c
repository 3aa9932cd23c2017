#include "agent/setup/join/token.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <termios.h>

enum { TEXT_MAX = 4096 };

#define REMEDY "Run `triarch token create` on a master to create a token"
#define FORM   "expected 6 lowercase letters or digits, a dot, and 16 more"

static bool take(const char *text, char out[PKI_TOKEN_SIZE]) {
        const char *token = pki_token_find(text);

        if (token)
                snprintf(out, PKI_TOKEN_SIZE, "%s", token);
        return token != NULL;
}

/* Reads line by line, because the writer may never close the pipe. NUL bytes are skipped, so that UTF-16
 * text works. */
static bool find_token(FILE *f, char out[PKI_TOKEN_SIZE]) {
        char line[TEXT_MAX + 1];
        bool found = false;
        size_t n = 0;
        int c = 0;

        setvbuf(f, NULL, _IONBF, 0); /* leave no copy in a stdio buffer */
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

/* Returns true if the name looks like a token, even with one character too few or too many. */
static bool is_like_token(const char *file) {
        size_t id = strcspn(file, "."), all = strlen(file);

        return !strchr(file, '/') && id + 1 >= PKI_TOKEN_ID && id <= PKI_TOKEN_ID + 1 &&
               all + 2 >= PKI_TOKEN_SIZE && all <= PKI_TOKEN_SIZE;
}

int join_token_read(const char *file, char out[PKI_TOKEN_SIZE], struct error *e) {
        bool input = !strcmp(file, "-"), found = false;
        FILE *f = input ? stdin : fopen(file, "re");
        int error = errno;

        if (!f && error == ENOENT && is_like_token(file))
                return error_set(e, EXIT_INPUT,
                                 "--token-file: expected a file name, but the value looks like a token. Pass "
                                 "it with --token, or on standard input with --token-file -");
        if (f) {
                found = find_token(f, out);
                error = ferror(f) ? errno : 0;
                if (!input)
                        fclose(f);
        }
        if (found)
                return 0;
        return error_set(e, EXIT_INPUT, "--token-file: %s: %s. " REMEDY, input ? "standard input" : file,
                         error ? strerror(error) : "no token found (" FORM ")");
}

/* Reads one line and returns 0, or returns the number of a signal that arrived first. */
static int read_line(int signals, char *line, size_t size) {
        struct pollfd p[] = { { .fd = signals, .events = POLLIN }, { .fd = STDIN_FILENO, .events = POLLIN } };
        struct signalfd_siginfo got;
        ssize_t n;

        while (poll(p, ARRAY_SIZE(p), -1) < 0)
                if (errno != EINTR)
                        return 0;
        if (p[0].revents && read(signals, &got, sizeof got) == sizeof got)
                return (int)got.ssi_signo;
        n = read(STDIN_FILENO, line, size - 1); /* a terminal returns one line per read */
        line[n > 0 ? n : 0] = '\0';
        return 0;
}

/* Reads a line with echo disabled. The signals are blocked meanwhile, and are delivered after the terminal
 * has been restored. */
static int read_silently(const struct termios *before, const sigset_t *signals, int fd, char *line,
                         size_t size) {
        struct termios silent = *before;
        sigset_t mask;
        int got;

        silent.c_lflag &= ~(tcflag_t)ECHO;
        sigprocmask(SIG_BLOCK, signals, &mask);
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
        fputs("Enter the token (from `triarch token create` on a master): ", stderr);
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
                return error_set(e, EXIT_FAILED, "failed to prompt for the token on the terminal: %s",
                                 strerror(errno));
        while (read_silently(&before, &signals, fd, line, sizeof line)) /* stopped and continued */
                ;
        found = take(line, out);
        OPENSSL_cleanse(line, sizeof line);
        return found ? 0 : error_set(e, EXIT_INPUT, "invalid token (" FORM "). " REMEDY);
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
