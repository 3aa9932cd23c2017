/* TRIARCH_RETIRED_FILE, which records that the cluster continues without this master. While the file
 * exists, regardless of its content, the machine does not participate in the cluster. triarch-reconcile
 * writes it, agent/setup/reset/retire.h acts on it, and `reset` removes it.
 *
 *   {"reason": one of those below, "toldBy": URL of an etcd endpoint, "confirmed": bool} */
#ifndef AGENT_MEMBERS_RETIRED_H
#define AGENT_MEMBERS_RETIRED_H

#include "agent/base/common/error.h"

/* The reasons that every release has stored. */
#define RETIRED_BY_OPERATOR "it was removed from the masters"
#define RETIRED_BY_RECOVERY "the cluster was recovered without it"

struct retired {
        char reason[128], told_by[256];
        bool confirmed; /* the cluster knows that the control plane here has stopped */
};

int retired_parse(const char *text, size_t size, struct retired *ret); /* pure; 0, -EBADMSG or -EPROTO */
[[nodiscard]] int retired_load(const char *root, struct retired *ret, struct error *e);
[[nodiscard]] int retired_store(const char *root, const struct retired *r, struct error *e);
/* Returns 0 if this machine is not retired. Otherwise returns -EOWNERDEAD, with the reason and the remedy
 * in *e. */
[[nodiscard]] int retired_refuse(const char *root, struct error *e);

#endif
