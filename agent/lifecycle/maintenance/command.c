#include "agent/lifecycle/maintenance/command.h"
#include "agent/base/clients/shutdown.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/state.h"
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

extern char **environ;

int command_check(const char *program, struct error *e) {
        const char *path = getenv("PATH"), *end;
        char file[PATH_MAX];

        if (strchr(program, '/'))
                return access(program, X_OK) == 0 ? 0 : error_errno(e, -errno, program, "failed to execute");
        for (const char *dir = path ? path : "/usr/sbin:/usr/bin:/sbin:/bin"; dir;
             dir = *end ? end + 1 : NULL) {
                end = strchrnul(dir, ':');
                snprintf(file, sizeof file, "%.*s/%s", (int)(end - dir), dir, program);
                if (access(file, X_OK) == 0)
                        return 0;
        }
        error_set(e, EXIT_INPUT, "program \"%s\" was not found in PATH", program);
        return -ENOENT;
}

/* Starts the command with the default action for SIGPIPE, which this process ignores. */
static int spawn(struct command *c) {
        posix_spawnattr_t attr;
        sigset_t usual;
        int r;

        sigemptyset(&usual);
        sigaddset(&usual, SIGPIPE);
        if ((r = posix_spawnattr_init(&attr)))
                return r;
        posix_spawnattr_setsigdefault(&attr, &usual);
        posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGDEF);
        r = posix_spawnp(&c->pid, c->argv[0], NULL, &attr, c->argv, environ);
        posix_spawnattr_destroy(&attr);
        return r;
}

static enum lock_result give_up(void) {
        (void)state_note_store(&(struct state_note){ 0 }, NULL);
        return LOCK_ERROR;
}

enum lock_result command_begin(void *userdata, const struct lock_journal *j, uint64_t until_us,
                               struct error *e) {
        struct command *c = userdata;
        struct state_note note = { .id = j->id,
                                   .command.end = c->argv ? COMMAND_UNKNOWN : COMMAND_UNRECORDED };
        int r;

        if ((r = boot_id(note.boot)) < 0) {
                error_errno(e, r, NULL, "failed to read the boot ID");
                return LOCK_ERROR;
        }
        if (state_note_store(&note, e) < 0)
                return LOCK_ERROR;
        if (facts_now_us() >= until_us) { /* the disk was slow, and the probe has expired */
                error_set(e, EXIT_FAILED, "the health probe expired before the maintenance could start");
                return give_up();
        }
        r = c->argv ? spawn(c) : 0;
        if (r != 0) {
                error_errno(e, -r, c->argv[0], "failed to execute");
                c->refused = true;
                return give_up();
        }
        c->begun = true;
        c->id = j->id;
        /* If this fails, only this process waits for the command. */
        if (c->pid > 0 && state_note_process(&note, c->pid) == 0)
                (void)state_note_store(&note, NULL);
        return LOCK_OK;
}

/* If this fails, the history says that the exit status is unknown. */
static void record(const struct command *c, struct command_result result) {
        struct state_note note;
        struct error unused;

        /* A shutdown also kills the command that has requested it. */
        if (result.end == COMMAND_KILLED && shutdown_pending(&unused) > 0)
                return;
        if (state_note_load(&note, &unused) < 0 || note.id != c->id)
                return;
        note.command = result;
        (void)state_note_store(&note, NULL);
}

int command_wait(const struct command *c) {
        struct command_result result;
        int status = 0;

        signal(SIGINT, SIG_IGN);
        signal(SIGQUIT, SIG_IGN);
        signal(SIGTERM, SIG_DFL);
        signal(SIGHUP, SIG_IGN);
        while (waitpid(c->pid, &status, 0) < 0)
                if (errno != EINTR)
                        return EXIT_FAILED;
        result = command_result_of(status);
        record(c, result);
        return result.exit_status;
}
