/* The protections that a new cluster gets by default, and the one decision on what counts as a new cluster.
 * Only `init` and `config validate` come here, so an adoption, a join, a recovery and `config apply` never
 * apply these defaults. Writes nothing. */
#ifndef AGENT_CLI_SETUP_INIT_DEFAULTS_H
#define AGENT_CLI_SETUP_INIT_DEFAULTS_H

#include "agent/cli/setup/init_input.h"

/* Decides what this run of init works on. */
enum init_target init_target_find(const struct init_input *in);

/* Sets in->target, and adds the defaults to in->config. Returns 0, or a negative errno with *e. */
[[nodiscard]] int init_defaults_apply(struct init_input *in, struct error *e);
/* Prints which protections the cluster gets, and why one is off. A repeated init prints nothing. */
void init_defaults_print(const struct init_input *in);

#endif
