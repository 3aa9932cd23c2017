#include "agent/base/decimal.h"
#include "agent/base/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/report/collect.h"
#include <time.h>

enum { LINES = 2000, MAX_LINES = 100000 };

/* Formats the default archive name, such as triarch-report-HOST-20261123T110551Z. */
static void default_name(char out[300]) {
        char host[200] = "host", when[32];
        struct tm tm;
        time_t now = time(NULL);

        gethostname(host, sizeof host - 1);
        strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
        snprintf(out, 300, "triarch-report-%s-%s", host, when);
}

static int report(struct report_writer *s, const char *output, struct error *e) {
        CLEANUP(archive_file_freep) struct archive_file *archive = NULL;
        char name[300], path[PATH_MAX];
        size_t size;
        int r;

        default_name(name);
        snprintf(path, sizeof path, "%s%s", output ? output : name, output ? "" : ".tar.gz");
        if ((r = archive_file_new(name, &archive, e)) < 0)
                return r;
        s->archive = archive;
        if ((r = report_collect(s, e)) < 0 || (r = archive_file_write(archive, path, &size, e)) < 0)
                return r;
        printf("%s: %u items, %zu bytes", path, s->n_pieces, size);
        printf(s->n_missing ? "; failed to collect %u. See errors.txt in the archive for the reasons\n"
                            : "\n",
               s->n_missing);
        if (s->n_missing && geteuid() != 0)
                fputs("triarch: only root can read most of the data. Run this command as root\n", stderr);
        return 0;
}

int cmd_report(int argc, char **argv) {
        const char *output = NULL, *lines_text = NULL, *socket_path = TRIARCH_SOCKET,
                   *config_file = TRIARCH_CONFIG_FILE;
        uint64_t lines = LINES;
        struct common common;
        struct error e;
        int r;
        const struct binding table[] = {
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
                struct report_writer s = { .root = common.root,
                                           .socket_path = socket_path,
                                           .config_file = config_file,
                                           .journal_lines = (unsigned)lines };

                r = report(&s, output, &e);
                free(s.missing);
        }
        return r < 0 ? (int)error_print(&e) : EXIT_DONE;
}
