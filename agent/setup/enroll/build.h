/* The assembly of the payload for a joining node that has passed all checks. Private to admit.c. */
#ifndef AGENT_ENROLL_BUILD_H
#define AGENT_ENROLL_BUILD_H

#include "agent/setup/enroll/admit.h"

/* Encodes the payload into *ret, which is a secret. Returns -EAGAIN if etcd is unavailable, or -EBUSY if
 * another machine is joining under that name. The joiner may see *e only after -EBUSY and -ENOTSUP. */
[[nodiscard]] int enroll_build_payload(struct session *session, char **ret, size_t *ret_size,
                                       struct error *e);

#endif
