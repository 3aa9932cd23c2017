/* A SHA-256 digest that a second thread computes, so that the caller can do other work on the same data. */
#ifndef AGENT_IMAGES_HASHER_H
#define AGENT_IMAGES_HASHER_H

#include "agent/machine/runtime/oci.h"

enum { HASHER_BLOCK = 1 << 18 };

struct hasher;
int hasher_new(struct hasher **ret); /* 0 or a negative errno */
void hasher_free(struct hasher *h);
DEFINE_CLEANUP(struct hasher *, hasher_free)

/* Waits for an empty buffer of HASHER_BLOCK bytes. The caller fills it, calls hasher_submit(), and may read
 * it until the next call. */
char *hasher_buffer(struct hasher *h);
void hasher_submit(struct hasher *h, size_t size);
/* Waits until all data is hashed. The caller may then feed or end the borrowed hash itself. */
struct oci_hash *hasher_drain(struct hasher *h);

#endif
