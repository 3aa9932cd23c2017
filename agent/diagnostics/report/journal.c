/* The units whose most recent journal lines are collected, using libsystemd's reader. */
#include "agent/base/common/rootpath.h"
#include "agent/base/common/time_text.h"
#include "agent/diagnostics/logs/journal_match.h"
#include "agent/diagnostics/report/collect.h"
#include <systemd/sd-journal.h>

enum { US_PER_S = 1000000 };

static void print_field(FILE *f, sd_journal *j, const char *name, const char *before, const char *after) {
        size_t size;
        const char *value = log_journal_field(j, name, &size);

        if (value)
                fprintf(f, "%s%.*s%s", before, (int)size, value, after);
}

static void print_line(FILE *f, sd_journal *j) {
        char when[TIME_TEXT_SIZE];
        uint64_t us = 0;

        sd_journal_get_realtime_usec(j, &us);
        fputs(time_text((struct timespec){ (time_t)(us / US_PER_S), (long)(us % US_PER_S) * 1000 }, when), f);
        print_field(f, j, "SYSLOG_IDENTIFIER", " ", "");
        print_field(f, j, "_PID", "[", "]");
        print_field(f, j, "MESSAGE", ": ", "\n");
}

/* Prints the last `lines` entries of a unit in chronological order, and returns their number. */
static unsigned print_unit(FILE *f, sd_journal *j, const struct log_component *unit, unsigned lines) {
        unsigned n = 0;

        sd_journal_flush_matches(j);
        if (log_journal_match(j, unit) < 0 || sd_journal_seek_tail(j) < 0 ||
            sd_journal_previous_skip(j, lines) <= 0)
                return 0;
        do
                print_line(f, j);
        while (++n < lines && sd_journal_next(j) > 0);
        return n;
}

static int add_unit(struct report_writer *w, sd_journal *j, const struct log_component *unit,
                    struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char name[160];
        size_t size;
        FILE *f = open_memstream(&text, &size);
        unsigned n;

        if (!f)
                return error_memory(e);
        n = print_unit(f, j, unit, w->journal_lines);
        if (fclose(f) != 0)
                return error_memory(e);
        snprintf(name, sizeof name, "journal/%s%s.txt", unit->name,
                 unit->kind == LOG_OF_UNIT ? ".service" : "");
        if (n == 0 && !unit->optional)
                report_missing(w, name,
                               "no journal entries, or permission denied. Reading the journal requires root "
                               "or the group systemd-journal");
        return n == 0 ? 0 : report_add(w, name, text, size, e);
}

int report_journal(struct report_writer *w, struct error *e) {
        sd_journal *j = NULL;
        int r = is_offline_root(w->root) ? sd_journal_open_directory(&j, w->root, SD_JOURNAL_OS_ROOT)
                                         : sd_journal_open(&j, SD_JOURNAL_LOCAL_ONLY);

        if (r < 0) {
                report_missing(w, "journal", "%s", strerror(-r));
                return 0;
        }
        for (const struct log_component *c = log_components; c->name && r >= 0; c++)
                r = c->kind == LOG_OF_POD ? 0 : add_unit(w, j, c, e);
        sd_journal_close(j);
        return r;
}
