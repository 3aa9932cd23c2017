/* Operator maintenance under the lock: either a command that uses the terminal's streams, or a maintenance
 * period with a begin and an end. Each is recorded on disk before it begins (state.h), so that a later
 * process that reads the journal knows whether it is still in progress. */
#ifndef AGENT_MAINTENANCE_COMMAND_H
#define AGENT_MAINTENANCE_COMMAND_H

#include "agent/base/common/error.h"
#include "agent/lifecycle/maintenance/lock.h"
#include <sys/types.h>

struct command {
        char **argv; /* NULL-terminated; NULL for a maintenance period */
        pid_t pid;   /* 0: not started */
        uint64_t id; /* of the lock under which it began */
        bool begun;
        bool refused; /* the command cannot be executed, so a retry would not help */
};

/* Begins the command; this is the `begin` callback of runner.h. LOCK_ERROR means that nothing was started. */
[[nodiscard]] enum lock_result command_begin(void *userdata, const struct lock_journal *j, uint64_t until_us,
                                             struct error *e);
/* Checks that the program exists, so that a mistake is reported before waiting for the lock. Returns
 * -ENOENT with *e if it does not. */
[[nodiscard]] int command_check(const char *program, struct error *e);
/* Waits for the command, records its result, and returns its status as a shell would: 128 plus the signal
 * number if it was killed. Meanwhile, signals from the terminal (SIGINT, SIGQUIT, SIGHUP) affect only the
 * command. */
int command_wait(const struct command *c);

#endif
