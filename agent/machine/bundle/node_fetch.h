/* The transfer of a bundle to a node that has joined, and so has a kubelet certificate. */
#ifndef AGENT_BUNDLE_NODE_FETCH_H
#define AGENT_BUNDLE_NODE_FETCH_H

#include "agent/machine/bundle/fetch.h"

/* Works like bundle_fetch() into this machine's store. Verifies the master with ca.crt in `cert_dir`, or
 * with the first CA in `newer_ca`, which a worker that has missed a rotation needs. That may be NULL. */
int bundle_fetch_as_node(const char *cert_dir, const char *newer_ca, const char *host,
                         const char *version_or_id, const struct str_list *bundle_keys, struct bundle *ret,
                         struct error *e);

#endif
