/* Kubernetes objects as the API server encodes them in etcd: protocol buffers for built-in kinds, and JSON
 * for custom resources. The field numbers are those of k8s.io/api. Malformed data counts as absent. Pure. */
#ifndef AGENT_READDRESS_ENCODED_H
#define AGENT_READDRESS_ENCODED_H

#include "agent/base/clients/pb.h"
#include "agent/lifecycle/readdress/mapping.h"
#include "agent/lifecycle/snapshot/bolt.h"

enum { ENCODED_METADATA = 1, ENCODED_SPEC = 2, ENCODED_STATUS = 3 };

/* These functions return a part of their input, which is empty if the part is missing. */
struct span encoded_object(struct span value);
struct span encoded_field(struct span message, unsigned field);
/* Reads the next string or message with this field number. Returns false at the end. */
bool encoded_next(struct pb_in *in, unsigned field, struct span *ret);
static inline struct pb_in encoded_fields(struct span message) {
        return pb_in(message.data, message.size);
}

/* Finds an address that the operator has to replace (mapping_find_outdated()). Skips what Kubernetes derives,
 * and the fields of a Service that the move changes. `key` lacks the prefix "/registry/". */
bool encoded_find_outdated(const struct mapping *m, const char *key, struct span value,
                           char out[MAPPING_WORD]);

/* ---- webhooks.c ---- */

enum { WEBHOOK_NAMESPACES = 3 };
/* The namespaces in which a move changes objects other than Services. */
extern const char *const webhook_namespaces[WEBHOOK_NAMESPACES];

/* Returns a write of the move, such as "pods in kube-flannel", that a Validating- or
 * MutatingWebhookConfiguration rejects while its webhooks are down, or NULL. Assumes that object selectors
 * and match conditions apply. `namespaces` has the Namespace objects; a missing one is empty. */
const char *webhook_blocked_write(struct span configuration,
                                  const struct span namespaces[WEBHOOK_NAMESPACES]);

#endif
