#include "agent/base/common/progress.h"
#include "agent/base/common/clean.h"
#include <sys/ioctl.h>

enum { DEFAULT_COLUMNS = 80 };
constexpr double FIRST_DRAW_S = 1;
constexpr double FIRST_LINE_S = 2;
constexpr double LINE_EVERY_S = 10;
constexpr double REASON_AFTER_S = 30;

static char drawn[256]; /* the terminal's progress line; "" if there is none */

size_t progress_columns(FILE *f) {
        const char *term = getenv("TERM");
        struct winsize size;

        if (!isatty(fileno(f)) || (term && !strcmp(term, "dumb")))
                return 0;
        return ioctl(fileno(f), TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : DEFAULT_COLUMNS;
}

/* Shortens `what` to keep the line within one row, because a carriage return cannot undo a wrap. */
static void draw(const char *phase, const char *what, unsigned seconds) {
        char line[sizeof drawn], elapsed[32];
        size_t columns = progress_columns(stdout), width = columns < sizeof line ? columns : sizeof line;
        size_t n = (size_t)snprintf(elapsed, sizeof elapsed, " (%u s elapsed)", seconds);

        if (width <= n)
                return;
        snprintf(line, width - n, "[%s] waiting %s", phase, what);
        memcpy(line + strlen(line), elapsed, n + 1);
        clean_blank(line);
        if (!strcmp(line, drawn))
                return;
        snprintf(drawn, sizeof drawn, "%s", line);
        printf(PROGRESS_ERASE "%s", line);
        fflush(stdout);
}

void progress_clear(void) {
        if (!*drawn)
                return;
        *drawn = '\0';
        fputs(PROGRESS_ERASE, stdout);
        fflush(stdout);
}

void progress_print(const char *fmt, ...) {
        va_list ap;

        progress_clear();
        va_start(ap, fmt);
        clean_vline(stdout, fmt, ap);
        va_end(ap);
        fflush(stdout);
}

void progress_update(struct progress *p, const struct waiting *w, const char *what, const char *reason) {
        double elapsed = wait_seconds(w);
        unsigned seconds = (unsigned)elapsed;
        bool explain = reason && *reason && (p->verbose || elapsed >= REASON_AFTER_S);
        bool due = elapsed >= p->next_line_s, terminal = progress_columns(stdout) > 0;

        if (explain && (due || strncmp(reason, p->reason, sizeof p->reason - 1) != 0)) {
                progress_print("[%s] waiting %s (%u s elapsed, up to %u s more): %s", p->phase, what, seconds,
                               wait_left_s(w), reason);
                snprintf(p->reason, sizeof p->reason, "%s", reason);
                p->next_line_s = elapsed + LINE_EVERY_S;
        } else if (!terminal && due && elapsed >= FIRST_LINE_S) {
                progress_print("[%s] waiting %s (%u s elapsed)", p->phase, what, seconds);
                p->next_line_s = elapsed + LINE_EVERY_S;
        }
        if (terminal && elapsed >= FIRST_DRAW_S)
                draw(p->phase, what, seconds);
}
