#include "agent/lifecycle/maintenance/state.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>

#define LOCK_FILE "/run/triarch-upkeep.lock"
enum { NOTE_MAX = 1024 };

int state_lock(int *ret_fd, struct error *e) {
        int fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600), r;

        if (fd < 0)
                return error_errno(e, -errno, LOCK_FILE, "failed to open");
        if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
                r = errno == EWOULDBLOCK ? -EBUSY : -errno;
                close(fd);
                return error_errno(e, r, LOCK_FILE,
                                   "another triarch process is running maintenance on this machine");
        }
        *ret_fd = fd;
        return 0;
}

static int store(const char *file, const char *text, struct error *e) {
        int r = file_mkdir_p(UPKEEP_DIR, 0700);

        disk_reserve_draw("");
        if (r == 0)
                r = file_write_text(file, 0600, text);
        return r < 0 ? error_errno(e, r, file, "failed to write") : 0;
}

/* Returns 0 and sets *ret to NULL if the file does not exist. */
static int load(const char *file, size_t max, char **ret, size_t *ret_size, struct error *e) {
        int r = file_read(file, max, ret, ret_size);

        if (r == -ENOENT) {
                *ret = NULL;
                *ret_size = 0;
                return 0;
        }
        return r < 0 ? error_errno(e, r, file, "failed to read") : 0;
}

int state_journal_load(const struct lock_step_type *rollout, struct lock_journal *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = load(LOCK_JOURNAL, LOCK_JOURNAL_MAX, &text, &size, e);

        *ret = (struct lock_journal){ 0 };
        if (r == 0 && text)
                lock_journal_parse(text, size, rollout, ret);
        return r;
}

int state_journal_store(const struct lock_journal *j, struct error *e) {
        char text[LOCK_JOURNAL_MAX];
        int n = lock_journal_render(j, text, sizeof text);

        return n < 0 ? error_errno(e, n, LOCK_JOURNAL, "failed to write") : store(LOCK_JOURNAL, text, e);
}

/* ---- the note ---- */

int state_note_load(struct state_note *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        int64_t pid, started;
        const struct jread_field fields[] = {
                JFIELD_ID("id", &ret->id),
                JFIELD_STRING("boot", ret->boot),
                JFIELD_INT("pid", &pid, 0, INT32_MAX),
                JFIELD_INT("started", &started, 0, INT64_MAX),
                JFIELD_BOOL("ended", &ret->ended),
                { 0 },
        };
        size_t size;
        int r = load(STATE_NOTE, NOTE_MAX, &text, &size, e);

        *ret = (struct state_note){ 0 };
        if (r < 0 || !text)
                return r;
        o = jread_parse(text, size);
        if ((r = jread_object(o, fields, NULL)) < 0) {
                *ret = (struct state_note){ 0 };
                return error_file(e, r, STATE_NOTE,
                                  "this triarch release does not recognize the file's format");
        }
        ret->pid = (pid_t)pid;
        ret->started = (uint64_t)started;
        ret->command = command_result_read(json_object_get(o, "command"));
        return 0;
}

int state_note_store(const struct state_note *n, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;

        /* COMPAT(0.7.0): without "recordsSession", it does not continue this maintenance. */
        o = json_pack("{s:o, s:s, s:i, s:I, s:b, s:b, s:o}", "id", json_id(n->id), "boot", n->boot, "pid",
                      (int)n->pid, "started", (json_int_t)n->started, "ended", n->ended, "recordsSession",
                      true, "command", command_result_json(&n->command));
        text = o ? json_dumps(o, JSON_INDENT(1)) : NULL;
        return text ? store(STATE_NOTE, text, e) : error_memory(e);
}

enum stat_field { STAT_PARENT = 4, STAT_STARTED = 22 };

/* Returns a field of /proc/PID/stat. It follows a name in parentheses, which may contain any character.
 * Returns 0 if the process does not exist or is a zombie. */
static uint64_t stat_of(pid_t pid, enum stat_field wanted) {
        char path[64], text[1024], *at;
        ssize_t n;
        int fd;

        snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
        if ((fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
                return 0;
        n = read(fd, text, sizeof text - 1);
        close(fd);
        text[n > 0 ? n : 0] = '\0';
        at = strrchr(text, ')');
        if (!at || at[1] != ' ' || at[2] == 'Z' || at[2] == 'X')
                return 0;
        at += 2;
        for (int field = 3; field < (int)wanted && at; field++)
                if ((at = strchr(at, ' ')))
                        at++;
        return at ? strtoull(at, NULL, 10) : 0;
}

int state_note_process(struct state_note *n, pid_t pid) {
        n->pid = pid;
        n->started = stat_of(pid, STAT_STARTED);
        return n->started ? 0 : -ESRCH;
}

bool state_note_runs(const struct state_note *n, const char *boot) {
        return n->pid > 0 && !strcmp(n->boot, boot) && stat_of(n->pid, STAT_STARTED) == n->started;
}

bool state_note_is_ancestor(const struct state_note *n) {
        pid_t pid = getppid();

        while (pid > 0 && pid != n->pid)
                pid = (pid_t)stat_of(pid, STAT_PARENT);
        return pid > 0;
}

struct command_result state_command_result(const struct lock_journal *j, const char *boot) {
        struct state_note note;
        struct error unused;

        if (state_note_load(&note, &unused) < 0 || note.id != j->id || note.command.end == COMMAND_UNRECORDED)
                return (struct command_result){ .end = COMMAND_UNRECORDED };
        note.command.rebooted = strcmp(note.boot, boot) != 0;
        return note.command;
}
