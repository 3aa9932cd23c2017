/* What a person has this machine do when it has the turn: a command with the terminal's streams, or a
 * maintenance that has a begin and an end. Each is noted on disk before it begins (upkeep/state.h), so that
 * whoever goes by the journal later knows whether it still goes on. */
#ifndef AGENT_MAINTENANCE_COMMAND_H
#define AGENT_MAINTENANCE_COMMAND_H

#include "agent/base/error.h"
#include "agent/maintenance/lock.h"
#include <sys/types.h>

struct command {
        char **argv; /* ended by NULL; NULL: a maintenance */
        pid_t pid;   /* 0: not started */
        bool begun;
        bool refused; /* the system does not run it: to try again would not help */
};

/* For runner.h. LOCK_ERROR: nothing was started. */
enum lock_result command_begin(void *userdata, const struct lock_journal *j, uint64_t until_us,
                               struct error *e);
/* Is there such a program? -ENOENT with *e: said before anybody waits for a turn. */
int command_check(const char *program, struct error *e);
/* Waits for its end: its status as a shell has it, 128 and the number of the signal that ended it. Meanwhile
 * what the terminal sends to all (SIGINT, SIGQUIT) is the command's alone. */
int command_wait(const struct command *c);

#endif
