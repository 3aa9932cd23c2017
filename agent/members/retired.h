/* TRIARCH_RETIRED_FILE: the cluster goes on without this master. While the file is there, whatever it holds,
 * the machine takes no part. triarch-reconcile writes it, agent/join/retire.h acts on it, `reset` removes
 * it.
 *
 *   {"reason": for people, "toldBy": URL of an etcd, "confirmed": bool} */
#ifndef AGENT_MEMBERS_RETIRED_H
#define AGENT_MEMBERS_RETIRED_H

#include "agent/base/error.h"
#include <stdbool.h>

struct retired {
        char reason[128], told_by[256];
        bool confirmed; /* the cluster knows that nothing runs here any more */
};

int retired_parse(const char *text, size_t size, struct retired *ret); /* pure; -EBADMSG, -EPROTO */
int retired_load(const char *root, struct retired *ret, struct error *e);
int retired_store(const char *root, const struct retired *r, struct error *e);
/* 0: this machine is not retired; -EOWNERDEAD: *e says why it is, and what to do. */
int retired_refuse(const char *root, struct error *e);

#endif
