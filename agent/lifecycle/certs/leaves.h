/* This master's leaf certificates according to the current configuration: their locations and their
 * renewal schedule. */
#ifndef AGENT_CERTS_LEAVES_H
#define AGENT_CERTS_LEAVES_H

#include "agent/base/common/error.h"
#include "agent/base/config/settings.h"
#include "agent/lifecycle/certs/due.h"

/* Returns the PKI parameters for the current time. The result borrows from both arguments. */
struct pki_params leaves_params(const char *root, const struct config *c);
struct due leaves_due(const char *root, const struct config *c);

#define LEAVES_CA_EXPIRED "To extend it manually, follow docs/operations/ca-rotation.md"

/* Fails if the cluster CA or the etcd CA has expired, because no rollout is possible then. */
[[nodiscard]] int leaves_check_cas(const struct pki_params *p, struct error *e);

#endif
