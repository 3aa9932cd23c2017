/* The parser for a file whose purpose is unknown. A file without kubeadm's documents may be for an agent
 * without a cluster, or for init, which uses defaults for those documents. */
#ifndef AGENT_CONFIG_VALIDATE_H
#define AGENT_CONFIG_VALIDATE_H

#include "agent/base/config/settings.h"

/* Each warning that predicts a failure of init contains one of these phrases. */
#define CONFIG_INIT_REJECTS "`triarch init` would reject it"
#define CONFIG_NEEDS_VIP    "init will need --vip"

/* Parses as config_parse() does, and succeeds if the agent or init would accept the text. Calls `warn` if the
 * two disagree. If both reject the text, *e is the error of init. */
[[nodiscard]] int config_parse_any(const char *text, size_t size, const char *name,
                                   void (*warn)(void *userdata, const char *text), void *userdata,
                                   struct config **ret, struct error *e);

#endif
