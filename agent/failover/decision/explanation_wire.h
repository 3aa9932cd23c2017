/* The DECISION message, a health message (health/exchange_wire.h) that a member with a fault sends to all
 * others once a second. It is only displayed. Pure.
 *
 *   1  version: 1
 *   1  type: EXCHANGE_DECISION
 *   8  nonce: 0
 *   1  the sender's rank: enum rank
 *   1  length of its cause; then printable ASCII
 *   1  flags: 1 the sender has a penalty
 *   4  the rest of that penalty in milliseconds
 *   1  number of entries, at most 17, and 0 unless the sender holds a VIP; then for each:
 *   8  - member ID
 *   1  - enum stay_reason
 *   4  - the rest of the delay in milliseconds
 *
 * Further bytes, and unknown flags and reasons are ignored. An unknown rank counts as the worst. */
#ifndef AGENT_DECISION_EXPLANATION_WIRE_H
#define AGENT_DECISION_EXPLANATION_WIRE_H

#include "agent/failover/decision/explanation.h"

/* Returns the length of the message. */
size_t explanation_encode(const struct explanation *e, uint8_t buf[EXCHANGE_MAX]);
/* Returns false for a message of another type or version, and for a malformed one. */
bool explanation_decode(const uint8_t *body, size_t size, struct explanation *ret);

#endif
