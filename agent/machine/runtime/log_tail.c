#include "agent/machine/runtime/log_tail.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <glob.h>
#include <sys/stat.h>
#include <systemd/sd-journal.h>

enum { TAIL = 128 * 1024, STACK_LINES = 60 };

struct line {
        const char *text;
        size_t size;
};

/* Strips the prefix from a line of the form "TIME stderr F TEXT". */
static struct line without_head(struct line l) {
        const size_t head = strlen(" stderr F ");
        const char *blank = memchr(l.text, ' ', l.size);
        size_t rest = blank ? l.size - (size_t)(blank - l.text) : 0;

        return rest >= head && !memcmp(blank, " std", 4) ? (struct line){ blank + head, rest - head } : l;
}

static bool is_fatal(struct line l) {
        static const char *const signs[] = {
                "\"level\":\"fatal\"",
                "\"level\":\"panic\"",
                " C | ",
                "panic: ",
                "fatal error: ",
                "flag provided but not defined",
                "invalid value ",
                "\"command failed\"",
                "\"Failed to start ContainerManager\"",
        };

        for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
                if (memmem(l.text, l.size, signs[i], strlen(signs[i])))
                        return true;
        return false;
}

static void put(struct line l, char out[LOG_TAIL_SIZE]) {
        CLEANUP(jread_decref) json_t *o = jread_parse(l.text, l.size);
        const char *message = json_text(o, "msg"), *error = json_text(o, "error");
        size_t n = l.size < LOG_TAIL_SIZE ? l.size : LOG_TAIL_SIZE - 1;

        if (!*error)
                error = json_text(o, "panic");
        memcpy(out, l.text, n);
        out[n] = '\0';
        if (*message)
                snprintf(out, LOG_TAIL_SIZE, "%s%s%s", message, *error ? ": " : "", error);
        clean_blank(out);
}

bool log_tail_pick(const char *log, size_t size, char out[LOG_TAIL_SIZE]) {
        struct line last = { "", 0 };
        bool fatal = false;

        for (size_t at = 0; at < size;) {
                const char *end = memchr(log + at, '\n', size - at);
                size_t n = end ? (size_t)(end - log) - at : size - at;
                struct line l = without_head((struct line){ log + at, n });

                /* Go repeats a logged panic without its error, and indents a follow-up panic. Skip both. */
                if (l.size > 0 && (!fatal || (is_fatal(l) && *l.text != 'p' && *l.text != '\t'))) {
                        last = l;
                        fatal = is_fatal(l);
                }
                at += n + 1;
        }
        put(last, out);
        return fatal;
}

static char *read_tail(const char *path, off_t size, size_t *ret_size) {
        CLEANUP(closep) int fd = file_open(path);
        CLEANUP(freep) char *tail = malloc(TAIL);
        ssize_t n = fd >= 0 && tail ? pread(fd, tail, TAIL, size > TAIL ? size - TAIL : 0) : 0;

        if (n <= 0)
                return NULL;
        *ret_size = (size_t)n;
        return TAKE_PTR(tail);
}

char *log_tail_read(const char *root, const char *name, time_t since, time_t until, size_t *ret_size) {
        char pattern[PATH_MAX], *tail = NULL;
        glob_t g = { 0 };
        struct stat st;

        *ret_size = 0;
        snprintf(pattern, sizeof pattern, "%s/var/log/pods/kube-system_%s-*/%s/*.log", root, name, name);
        glob(pattern, 0, NULL, &g);
        for (size_t i = 0; i < g.gl_pathc; i++)
                if (stat(g.gl_pathv[i], &st) == 0 && st.st_size > 0 && st.st_mtime >= since &&
                    st.st_mtime <= until) {
                        since = st.st_mtime;
                        free(tail);
                        tail = read_tail(g.gl_pathv[i], st.st_size, ret_size);
                }
        globfree(&g);
        return tail;
}

void log_tail_of_pod(const char *root, const char *name, time_t since, char out[LOG_TAIL_SIZE]) {
        size_t size;
        CLEANUP(freep) char *tail = log_tail_read(root, name, since, LONG_MAX, &size);

        *out = '\0';
        if (tail)
                log_tail_pick(tail, size, out);
}

void log_tail_of_kubelet(time_t since, char out[LOG_TAIL_SIZE]) {
        CLEANUP(sd_journal_closep) sd_journal *j = NULL;
        const size_t head = strlen("MESSAGE=");
        const void *data;
        uint64_t us;
        size_t n;

        *out = '\0';
        if (sd_journal_open(&j, SD_JOURNAL_LOCAL_ONLY) < 0 ||
            sd_journal_add_match(j, "_SYSTEMD_UNIT=" UNIT_KUBELET, 0) < 0 || sd_journal_seek_tail(j) < 0)
                return;
        for (unsigned i = 0; i < STACK_LINES && sd_journal_previous(j) > 0; i++) {
                struct line l;

                if (sd_journal_get_realtime_usec(j, &us) < 0 || (time_t)(us / 1000000) < since)
                        return;
                if (sd_journal_get_data(j, "MESSAGE", &data, &n) < 0)
                        continue;
                l = (struct line){ (const char *)data + head, n - head };
                if (!*out || is_fatal(l))
                        put(l, out);
                if (is_fatal(l))
                        return;
        }
}
