/* What `triarch snapshot` says of a snapshot, to people and to programs. */
#ifndef AGENT_CLI_SNAPSHOT_TEXT_H
#define AGENT_CLI_SNAPSHOT_TEXT_H

#include "agent/snapshot/check.h"
#include "agent/snapshot/store.h"

enum { SNAPSHOT_TEXT = 48 };
/* "38.1 MiB"; "3 hours", "-3 hours" when one of the two clocks was wrong. */
const char *snapshot_size_text(uint64_t bytes, char out[SNAPSHOT_TEXT]);
const char *snapshot_age_text(int64_t time_s, char out[SNAPSHOT_TEXT]);

/* NULL: out of memory. */
json_t *snapshot_verdict_json(const char *file, const struct snapshot_verdict *v);
void snapshot_print_verdict(const char *file, const struct snapshot_verdict *v);
/* What it lacks, and what has to come from elsewhere: a line each on standard error. */
void snapshot_print_remarks(const char *file, const struct snapshot_verdict *v);

/* kubeadm's old copies, with what to do. */
void snapshot_print_forgotten(const struct snapshot_forgotten *v, size_t n, size_t of);

/* The private half, out of the file that `snapshot new-key` has printed. */
int snapshot_key_read(const char *file, uint8_t key[PKI_X25519_SIZE], struct error *e);
/* Finds a key in text that was pasted from elsewhere; its checksum identifies it. -ENOENT: there is none.
 * -EINVAL: it is mistyped. */
int snapshot_key_find(const char *text, bool public, uint8_t key[PKI_X25519_SIZE]);

#endif
