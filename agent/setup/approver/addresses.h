/* The record of which node owns which IP address or DNS name. Enrollment, the masters themselves and `triarch
 * node approve` write it; a node's status is not trusted. It is the ConfigMap
 * kube-system/triarch-node-addresses, which nodes cannot write. Each key is an address, with "_" for ":", and
 * its value is the node's name, so an address has only one owner. Addresses are in the form of
 * pki_serving_name(). */
#ifndef AGENT_APPROVER_ADDRESSES_H
#define AGENT_APPROVER_ADDRESSES_H

#include "agent/base/clients/kube.h"

extern const struct kube_ref addresses_ref;

/* Loads the ConfigMap. *ret is NULL if it does not exist, which the next two functions accept. */
[[nodiscard]] int addresses_load(struct kube *k, json_t **ret, struct error *e);
/* Returns the node that owns the address, or "". Borrowed. */
const char *addresses_owner(const json_t *record, const char *address);
/* Tells whether the node owns any address. */
bool addresses_know(const json_t *record, const char *node);

/* Adds an address to a change, which is a JSON object. A NULL node removes it. Returns 0 or -ENOMEM. */
int addresses_assign(json_t *change, const char *address, const char *node);
/* Applies a change, and creates the ConfigMap if it is missing. Errors are as in agent/base/clients/kube.h.
 */
[[nodiscard]] int addresses_store(struct kube *k, json_t *change, struct error *e);
/* Makes these the only addresses of the node, because a joining machine may reuse the name of another. The
 * list ends with NULL. Without a list, removes the node from the record. */
[[nodiscard]] int addresses_reset(struct kube *k, const char *node, const char *const *addresses,
                                  struct error *e);

#endif
