/* The client of the bundle service (wire.h), which copies a bundle from a master into this machine's store.
 * It verifies the master against the cluster CA and every file against its digest, and continues interrupted
 * transfers. Calls block, and print progress to stdout. */
#ifndef AGENT_BUNDLE_FETCH_H
#define AGENT_BUNDLE_FETCH_H

#include "agent/base/tls/pins.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/store.h"

struct bundle_peer { /* borrowed */
        const char *host;
        uint16_t port;
        const struct tls_pins *pins;
        const struct str_list *bundle_keys;
        bool optional; /* the node can do without the bundle, so it does not wait long for a busy master */
        const char *certificate, *key; /* this node's, as PEM; both may be the same text */
};

/* Tests whether the host accepts connections to the bundle service. A master does so only if it has a bundle.
 */
bool bundle_is_served(const char *host, uint16_t port);
/* Fetches the bundle with this Kubernetes version or ID. Returns 0; -ENOENT if the master does not have it;
 * -ENOEXEC if it is for another architecture; -EKEYREJECTED if the master or the signature is not trusted; or
 * another negative errno. *ret needs bundle_done() in every case. */
int bundle_fetch(const struct bundle_peer *from, const char *version_or_id, const struct store *into,
                 struct bundle *ret, struct error *e);
/* Fetches one file by its digest, with the same results. file->size is the most that it may have. */
int bundle_fetch_file(const struct bundle_peer *from, const struct bundle_file *file,
                      const struct store *into, struct error *e);

#endif
