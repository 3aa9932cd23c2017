/* Transfers from the bundle service to a node that has joined, and so has a kubelet certificate. */
#ifndef AGENT_BUNDLE_NODE_FETCH_H
#define AGENT_BUNDLE_NODE_FETCH_H

#include "agent/machine/bundle/fetch.h"

/* The masters that a node may ask. All fields are borrowed. */
struct node_sources {
        const char *cert_dir; /* its ca.crt verifies them */
        const char
                *newer_ca; /* so does the first CA here, for a worker that has missed a rotation; or NULL */
        const struct str_list *hosts;
};

/* These work like bundle_fetch() and bundle_fetch_files(). They begin with a random master, so that the
 * masters share the transfers, and return -ENOENT if none that is reachable has it. */
[[nodiscard]] int bundle_fetch_as_node(const struct node_sources *from, const char *version_or_id,
                                       const struct str_list *bundle_keys, const struct store *into,
                                       struct bundle *ret, struct error *e);
[[nodiscard]] int bundle_fetch_files_as_node(const struct node_sources *from, const struct fetch_queue *files,
                                             const struct store *into, struct error *e);
/* Fetches one file, unless it is stored. */
[[nodiscard]] int bundle_fetch_file_as_node(const struct node_sources *from, const struct bundle_file *file,
                                            const struct store *into, struct error *e);

#endif
