/* `triarch certs rotate-ca status`, and the parts of it that the other subcommands print. */
#ifndef AGENT_CLI_CERTS_ROTATION_STATUS_H
#define AGENT_CLI_CERTS_ROTATION_STATUS_H

#include "agent/lifecycle/features/rotation/users.h"
#include "agent/lifecycle/rollout/core/session.h"

[[nodiscard]] int rotation_status(const struct session *s, bool json, struct error *e);

/* Returns a sentence that names the operator's next step in this state. */
const char *rotation_advice(const struct rotations *now);
/* Prints the list by type, each with its remedy. */
void rotation_users_print(const struct users *u, FILE *f);
json_t *rotation_users_json(const struct users *u);

#endif
