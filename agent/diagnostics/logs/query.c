#include "agent/diagnostics/logs/query.h"
#include <ctype.h>
#include <stdarg.h>
#include <strings.h>
#include <time.h>

enum { MAX_NOTES = 200 };

void log_note(struct log_notes *notes, bool failed, const char *fmt, ...) {
        char text[2048], **v;
        va_list ap;

        notes->failed |= failed;
        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        for (size_t i = 0; i < notes->n; i++)
                if (!strcmp(notes->v[i], text))
                        return;
        if (notes->n == MAX_NOTES || !(v = reallocarray(notes->v, notes->n + 1, sizeof *v)))
                return;
        notes->v = v;
        if ((v[notes->n] = strdup(text)))
                notes->n++;
}

void log_notes_done(struct log_notes *notes) {
        for (size_t i = 0; i < notes->n; i++)
                free(notes->v[i]);
        free(notes->v);
        *notes = (struct log_notes){ 0 };
}

bool log_query_finds(const struct log_query *q, const char *text, size_t size) {
        size_t n = strlen(q->grep);

        if (n == 0 || memmem(text, size, q->grep, n))
                return true;
        if (strpbrk(q->grep, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
                return false;
        for (size_t i = 0; i + n <= size; i++)
                if (tolower((unsigned char)text[i]) == (unsigned char)*q->grep &&
                    !strncasecmp(text + i, q->grep, n))
                        return true;
        return false;
}

int64_t log_now_ns(void) {
        struct timespec t;

        clock_gettime(CLOCK_REALTIME, &t);
        return t.tv_sec * LOG_SECOND + t.tv_nsec;
}
