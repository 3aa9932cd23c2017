/* The size of a snapshot or an etcd database as text. */
#ifndef AGENT_SNAPSHOT_SIZE_H
#define AGENT_SNAPSHOT_SIZE_H

#include <stdint.h>

enum { SNAPSHOT_TEXT = 48 };
/* Formats a size ("38.1 MiB") and returns `out`. */
const char *snapshot_size_text(uint64_t bytes, char out[SNAPSHOT_TEXT]);

#endif
