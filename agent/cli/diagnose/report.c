#include "agent/base/common/clean.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/diagnostics/logs/wire.h"
#include "agent/diagnostics/report/masters.h"
#include <signal.h>
#include <time.h>

enum { LINES = 2000, MAX_LINES = LOG_REPORT_LINES_MAX };

/* Formats the default archive name, such as triarch-report-HOST-20261123T110551Z. */
static void default_name(char out[300]) {
        char host[200] = "host", when[32];
        struct tm tm;
        time_t now = time(NULL);

        gethostname(host, sizeof host - 1);
        strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
        snprintf(out, 300, "triarch-report-%s-%s", host, when);
}

/* `config_file` is NULL unless the operator gave one. */
static int collect_all(struct report_writer *w, const char *config_file, struct archive_file *archive,
                       struct log_notes *notes, struct error *e) {
        struct log_masters masters;
        int r = log_masters_find(w->root, config_file, NULL, &masters, notes, e);

        signal(SIGPIPE, SIG_IGN);
        return r < 0 ? r : report_masters(w, &masters, archive, notes, e);
}

/* Returns 1 if a master is missing from the archive. */
static int report(struct report_writer *w, bool all, const char *config_file, const char *output,
                  struct error *e) {
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        CLEANUP(archive_file_freep) struct archive_file *archive = NULL;
        char name[300], path[PATH_MAX];
        size_t size;
        int r;

        default_name(name);
        snprintf(path, sizeof path, "%s%s", output ? output : name, output ? "" : ".tar.gz");
        if ((r = archive_file_new(name, &archive, e)) < 0)
                return r;
        r = all ? collect_all(w, config_file, archive, &notes, e) : report_this_machine(w, archive, e);
        if (r < 0 || (r = archive_file_write(archive, path, &size, e)) < 0)
                return r;
        printf("%s: %u items, %zu bytes", path, w->n_pieces, size);
        printf(w->n_missing ? "; failed to collect %u. See errors.txt in the archive for the reasons\n"
                            : "\n",
               w->n_missing);
        if (w->n_missing && geteuid() != 0)
                fputs("triarch: only root can read most of the data. Run this command as root\n", stderr);
        fflush(stdout);
        for (size_t i = 0; i < notes.n; i++)
                clean_line(stderr, "triarch: %s", notes.v[i]);
        return notes.failed;
}

int cmd_report(int argc, char **argv) {
        const char *output = NULL, *lines_text = NULL, *socket_path = TRIARCH_SOCKET, *config_file = NULL;
        bool all = false;
        uint64_t lines = LINES;
        struct common common;
        struct error e;
        int r;
        const struct binding table[] = {
                { "all", &all },
                { "output", &output },
                { "journal-lines", &lines_text },
                { "socket", &socket_path },
                { "config", &config_file },
                { 0 },
        };

        r = command_parse(argc, argv, "report", table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (common.n_args > 0)
                r = error_set(&e, EXIT_INPUT, "report: unexpected argument \"%s\"", common.args[0]);
        else if (lines_text && !decimal_parse(lines_text, 1, MAX_LINES, &lines))
                r = error_set(&e, EXIT_INPUT,
                              "invalid --journal-lines \"%s\": expected a number from 1 to %d", lines_text,
                              MAX_LINES);
        else {
                struct report_writer w = { .root = common.root,
                                           .socket_path = socket_path,
                                           .config_file = config_file ? config_file : TRIARCH_CONFIG_FILE,
                                           .journal_lines = (unsigned)lines };

                r = report(&w, all, config_file, output, &e);
        }
        return r < 0 ? (int)error_print(&e) : r > 0 ? EXIT_FAILED : EXIT_DONE;
}
