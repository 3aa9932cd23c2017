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
        bool optional;    /* the node can do without the bundle, so it does not wait long for a busy master */
        bool one_of_many; /* if it does not accept the first connection promptly, the result is -ENOENT */
        const char *certificate, *key; /* this node's, as PEM; both may be the same text */
};

/* Tests whether the host accepts connections to the bundle service. A master does so only if it has a bundle.
 */
bool bundle_is_served(const char *host, uint16_t port);
/* Fetches the bundle with this Kubernetes version or ID. Returns 0; -ENOENT if the master does not have it;
 * -ENOEXEC if it is for another architecture; -EKEYREJECTED if the master or the signature is not trusted; or
 * another negative errno. *ret needs bundle_done() in every case. */
[[nodiscard]] int bundle_fetch(const struct bundle_peer *from, const char *version_or_id,
                               const struct store *into, struct bundle *ret, struct error *e);

/* Files that are requested over one connection. Each may depend on the content of the earlier ones. */
struct fetch_queue {
        /* Returns 1 with the first file that is not yet stored, 0 if there is none, or a negative errno with
         * *e. ret->size is the most that the file may have. */
        int (*next)(void *userdata, struct bundle_file *ret, struct error *e);
        void *userdata;
        const char *name; /* for messages */
};
/* Fetches files by their digests, with the same results. */
[[nodiscard]] int bundle_fetch_files(const struct bundle_peer *from, const struct fetch_queue *files,
                                     const struct store *into, struct error *e);

#endif
