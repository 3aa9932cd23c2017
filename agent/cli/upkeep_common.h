/* What `triarch maintenance` and `triarch upkeep` share. */
#ifndef AGENT_CLI_UPKEEP_COMMON_H
#define AGENT_CLI_UPKEEP_COMMON_H

#include "agent/maintenance/runner.h"

/* The configuration of a master, for root on the machine itself. */
int upkeep_config(struct config **ret, struct error *e);
/* runner_init(), and the runner knows the steps of a change. */
int upkeep_runner(struct runner *r, struct error *e);
/* Why it waits, with what was seen of the machine that is waited for. */
void upkeep_why_text(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* What an action that went has done for etcd's space; asks for the new size. False: nothing. */
bool upkeep_deed_text(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* Does it wait as it did when it was said? Details like the milliseconds of a time-out do not count. *said
 * becomes a. */
bool upkeep_same_why(struct lock_action *said, const struct lock_action *a);
/* triarch-upkeep.service ends what is open here, and leaves. *e says why it cannot be started: then its timer
 * does it within the hour. */
int upkeep_start_service(struct error *e);

#endif
