/* The enrollment of this machine, which exchanges the token for the payload. */
#ifndef AGENT_JOIN_ENROLL_H
#define AGENT_JOIN_ENROLL_H

#include "agent/setup/join/context.h"

/* Validates this node's own values and runs the preflight checks. Nothing is known about the cluster yet.
 * *ret is also stored in join->ctx.config. */
[[nodiscard]] int join_prepare(struct join *join, struct config **ret, struct error *e);
/* Calls join_prepare(), requests the payload from the master, and stores it in the journal. If the master
 * refuses, the journal is removed. */
[[nodiscard]] int join_payload_request(struct join *join, struct enroll_payload *ret, struct error *e);
/* Loads the payload from the journal. Returns -ENOENT without *e if there is none. */
[[nodiscard]] int join_payload_load(const struct join *join, struct enroll_payload *ret, struct error *e);
/* Records all that the steps need after the payload has been deleted. */
[[nodiscard]] int join_record_enrollment(struct join *join, const struct enroll_payload *payload,
                                         struct error *e);

#endif
