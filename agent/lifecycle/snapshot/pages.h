/* A reader for an etcd database that arrives as a stream, so that a snapshot is judged without a copy on
 * disk. It tries the encryption keys on each value as its page passes by. Only at the end does it know which
 * pages are in use and which revisions are the newest, and only those count.
 *
 * It keeps 16 bytes for each revision of a key, 24 for each page, and the pages of one node. Pure. */
#ifndef AGENT_SNAPSHOT_PAGES_H
#define AGENT_SNAPSHOT_PAGES_H

#include "agent/lifecycle/snapshot/decrypt.h"

struct snapshot_pages;
/* Creates a reader, which borrows `keys`. Returns 0 or -ENOMEM. */
int snapshot_pages_new(const struct decrypt_keys *keys, struct snapshot_pages **ret);
/* Takes the next bytes, in blocks of any size. Returns 0 or -ENOMEM. */
int snapshot_pages_feed(struct snapshot_pages *p, const void *data, size_t size);
/* Reports on the live values, like encryption_try(). Returns 0, -ENOMEM, or -EBADMSG if the stream is not an
 * intact database. Call it once. */
int snapshot_pages_end(struct snapshot_pages *p, struct decrypt_report *ret);
void snapshot_pages_free(struct snapshot_pages *p);
DEFINE_CLEANUP(struct snapshot_pages *, snapshot_pages_free)

#endif
