#include "agent/lifecycle/maintenance/work.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/maintenance/state.h"
#include <assert.h>

/* Follows the holder's name in what it publishes, so other releases depend on it. */
#define UNTIL_SCHEDULED " holds the maintenance lock until its scheduled "

static enum work_state state_of(const struct lock_journal *j, struct shutdown_schedule *ret_schedule) {
        char boot[LOCK_BOOT] = "";
        struct state_note note;
        struct error unused;

        if (state_note_load(&note, &unused) < 0 || note.id != j->id)
                return WORK_NOT_BEGUN;
        boot_id(boot);
        if (j->due.step == LOCK_STEP_MAINTENANCE && !note.ended)
                return WORK_OPEN;
        if (j->due.step == LOCK_STEP_COMMAND && strcmp(note.boot, boot) != 0)
                return WORK_OVER;
        if (j->due.step == LOCK_STEP_COMMAND && state_note_runs(&note, boot))
                return WORK_COMMAND_RUNS;
        /* However distant it is: `shutdown -r 02:00` may be the work itself. */
        if (shutdown_scheduled(ret_schedule))
                return WORK_SHUTDOWN_SCHEDULED;
        return shutdown_pending(&unused) != 0 ? WORK_SHUTTING_DOWN : WORK_OVER;
}

struct work_status work_read(const struct lock_journal *j) {
        struct work_status status = { 0 };

        assert(work_is_step(j->due.step));
        status.state = state_of(j, &status.schedule);
        return status;
}

/* Loads the note of the work in progress. Returns false unless that is of this kind, and of this boot. */
static bool load_current(const struct lock_journal *j, enum lock_step step, struct state_note *ret) {
        char boot[LOCK_BOOT] = "";
        struct error unused;

        if (j->phase != LOCK_BEGUN || j->due.step != step)
                return false;
        boot_id(boot);
        return state_note_load(ret, &unused) == 0 && ret->id == j->id && !strcmp(ret->boot, boot);
}

static bool load_running(const struct lock_journal *j, enum lock_step step, struct state_note *ret) {
        return load_current(j, step, ret) && state_note_runs(ret, ret->boot);
}

bool work_runs_caller(const struct lock_journal *j) {
        struct state_note note;

        return load_running(j, LOCK_STEP_COMMAND, &note) && state_note_is_ancestor(&note);
}

pid_t work_other_session(const struct lock_journal *j) {
        struct state_note note;

        if (!load_running(j, LOCK_STEP_MAINTENANCE, &note))
                return 0;
        return note.pid == getsid(0) || state_note_is_ancestor(&note) ? 0 : note.pid;
}

void work_record_session(void) {
        char boot[LOCK_BOOT] = "";
        struct state_note note;
        struct error unused;

        if (state_note_load(&note, &unused) < 0 || boot_id(boot) < 0 || state_note_runs(&note, boot))
                return;
        memcpy(note.boot, boot, sizeof note.boot);
        if (state_note_process(&note, getsid(0)) == 0)
                (void)state_note_store(&note, &unused);
}

enum lock_effect work_effect(enum work_state state) {
        if (state == WORK_NOT_BEGUN)
                return LOCK_NOT_DONE;
        return state == WORK_OVER ? LOCK_DONE : LOCK_RUNNING;
}

const char *work_schedule_text(const char *node, const struct shutdown_schedule *schedule,
                               char out[WORK_TEXT_SIZE]) {
        snprintf(out, WORK_TEXT_SIZE,
                 "%s" UNTIL_SCHEDULED "%s. To release the lock earlier, run `shutdown -c` on that master",
                 node, schedule->text);
        return out;
}

bool work_schedule_text_load(const struct etcd_client *etcd, const char *holder, char out[WORK_TEXT_SIZE]) {
        const size_t n = strlen(holder);
        struct node_state state;
        struct error unused;

        *out = '\0';
        if (n == 0 || node_state_load(etcd, holder, &state, &unused) < 0)
                return false;
        if (strncmp(state.why, holder, n) != 0 ||
            strncmp(state.why + n, UNTIL_SCHEDULED, strlen(UNTIL_SCHEDULED)) != 0)
                return false;
        snprintf(out, WORK_TEXT_SIZE, "%s", state.why);
        return true;
}
