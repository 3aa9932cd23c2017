/* Reads a window of the systemd journal. The files are opened one at a time: after the clock was set back,
 * seeking in the whole journal misses entries, but journald starts a new file at such a step, so seeking in
 * each file does not. */
#include "agent/base/common/rootpath.h"
#include "agent/diagnostics/logs/journal_match.h"
#include "agent/diagnostics/logs/local.h"
#include "agent/diagnostics/logs/stamp.h"
#include <dirent.h>
#include <fnmatch.h>

enum { MACHINE_ID = 32 };

struct journal_reader {
        struct log_local *local;
        char machine_id[MACHINE_ID + 1]; /* "" if it is unknown */
        int64_t oldest_ns;
};

static int64_t nanoseconds(uint64_t us) {
        return us < LOG_FOREVER / 1000 ? (int64_t)us * 1000 : LOG_FOREVER;
}

/* Adds each line of the current entry's message. */
static int add_entry(struct log_batch *b, sd_journal *j, int64_t time_ns) {
        const struct log_component *c = log_journal_component(j);
        size_t size = 0;
        const char *s = c ? log_journal_field(j, "MESSAGE", &size) : NULL;
        int r = 0;

        for (size_t at = 0; s && at < size && r == 0;) {
                const char *end = memchr(s + at, '\n', size - at);
                size_t n = end ? (size_t)(end - s) - at : size - at;

                r = log_batch_add(
                        b,
                        &(struct log_line){ time_ns, c->name, s + at, n < LOG_TEXT_MAX ? n : LOG_TEXT_MAX },
                        false);
                at += n + 1;
        }
        return r;
}

static int read_entries(struct log_batch *b, sd_journal *j, bool scan) {
        const struct log_query *q = &b->query;
        uint64_t us;
        int r = sd_journal_set_data_threshold(j, 0);

        for (const struct log_component *c = log_components; c->name && r >= 0; c++)
                if (c->kind != LOG_OF_POD && log_components_have(q->components, c))
                        r = log_journal_match(j, c);
        if (r >= 0)
                r = scan ? sd_journal_seek_head(j)
                         : sd_journal_seek_realtime_usec(j, (uint64_t)q->since_ns / 1000);
        while (r >= 0 && (r = sd_journal_next(j)) > 0 && (r = sd_journal_get_realtime_usec(j, &us)) >= 0) {
                int64_t time_ns = nanoseconds(us);

                if (time_ns >= q->until_ns && !scan)
                        break;
                if (time_ns >= q->since_ns && time_ns < q->until_ns)
                        r = add_entry(b, j, time_ns);
        }
        return r < 0 ? r : 0;
}

static int read_file(struct journal_reader *x, const char *path) {
        CLEANUP(sd_journal_closep) sd_journal *j = NULL;
        const struct log_query *q = &x->local->batch.query;
        uint64_t first_us, last_us;
        int r = sd_journal_open_files(&j, (const char *[]){ path, NULL }, 0);
        bool scan;

        if (r < 0 || (r = sd_journal_get_cutoff_realtime_usec(j, &first_us, &last_us)) <= 0)
                return r;
        if (nanoseconds(first_us) < x->oldest_ns)
                x->oldest_ns = nanoseconds(first_us);
        scan = q->scan || last_us < first_us;
        if (!scan && (nanoseconds(last_us) < q->since_ns || nanoseconds(first_us) >= q->until_ns))
                return 0;
        return read_entries(&x->local->batch, j, scan);
}

static int note_failure(struct journal_reader *x, const char *path, int r) {
        struct log_notes *notes = &x->local->notes;

        if (r == -EACCES)
                log_note(notes, true, "failed to read the journal: %s", strerror(-r));
        else if (r == -EBADMSG || r == -ENODATA ||
                 r == -EADDRNOTAVAIL) /* common after a power loss, and no retry helps */
                log_note(notes, false, "the journal file %s is damaged, so some of its lines may be missing",
                         path);
        else if (r < 0 && r != -ENOENT && r != -ENOMEM)
                log_note(notes, true, "failed to read %s: %s", path, strerror(-r));
        return r == -ENOMEM ? r : 0;
}

static int read_dir(struct journal_reader *x, const char *base) {
        CLEANUP(closedirp) DIR *d = NULL;
        char dir[PATH_MAX], path[PATH_MAX];
        int r = 0;

        if (!*x->machine_id || root_path_below(dir, x->local->root, base, x->machine_id) < 0)
                return 0;
        if (!(d = opendir(dir)))
                return note_failure(x, dir, -errno);
        for (const struct dirent *entry; r == 0 && (entry = readdir(d));)
                if ((!fnmatch("system*.journal", entry->d_name, 0) ||
                     !fnmatch("system*.journal~", entry->d_name, 0)) &&
                    root_path_below(path, dir, "", entry->d_name) == 0)
                        r = note_failure(x, path, read_file(x, path));
        return r;
}

static void read_machine_id(struct journal_reader *x) {
        CLEANUP(freep) char *text = NULL;

        if (root_load(x->local->root, "/etc/machine-id", 64, &text, NULL) == 0 &&
            strspn(text, "0123456789abcdef") == MACHINE_ID)
                memcpy(x->machine_id, text, MACHINE_ID);
}

static bool is_wanted(const struct log_query *q) {
        for (const struct log_component *c = log_components; c->name; c++)
                if (c->kind != LOG_OF_POD && log_components_have(q->components, c))
                        return true;
        return false;
}

int log_read_journal(struct log_local *l) {
        struct journal_reader x = { .local = l, .oldest_ns = LOG_FOREVER };
        char stamp[LOG_STAMP_SIZE];
        bool persistent;
        int r;

        if (!is_wanted(&l->query))
                return 0;
        read_machine_id(&x);
        if ((r = read_dir(&x, "/var/log/journal")) < 0)
                return r;
        persistent = x.oldest_ns != LOG_FOREVER;
        if ((r = read_dir(&x, "/run/log/journal")) < 0 || l->started)
                return r;
        if (x.oldest_ns == LOG_FOREVER && !l->notes.failed)
                log_note(&l->notes, false, "the journal is empty");
        else if (x.oldest_ns != LOG_FOREVER && x.oldest_ns > l->query.since_ns)
                log_note(&l->notes, false, "the journal begins at %s%s", log_stamp_local(x.oldest_ns, stamp),
                         persistent ? "" : ". To keep it across reboots, create /var/log/journal");
        return 0;
}
