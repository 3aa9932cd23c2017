/* The CAs and keys that a joining machine shares with the masters. */
#ifndef AGENT_JOIN_SHARED_PKI_H
#define AGENT_JOIN_SHARED_PKI_H

#include "agent/setup/join/context.h"

/* Writes the payload's files. Keeps an identical file, and fails on a different one. */
[[nodiscard]] int join_shared_pki(struct join *join, const struct enroll_payload *payload, struct error *e);

#endif
