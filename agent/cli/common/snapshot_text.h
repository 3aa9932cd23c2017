/* Text and JSON descriptions of snapshots for `triarch snapshot`, and parsing of their encryption keys. */
#ifndef AGENT_CLI_COMMON_SNAPSHOT_TEXT_H
#define AGENT_CLI_COMMON_SNAPSHOT_TEXT_H

#include "agent/lifecycle/snapshot/check.h"
#include "agent/lifecycle/snapshot/size.h"
#include "agent/lifecycle/snapshot/store.h"

/* Formats an age ("3 hours") and returns `out`. The age is negative ("-3 hours") if time_s is in the future,
 * which means that one of the two clocks was wrong. */
const char *snapshot_age_text(int64_t time_s, char out[SNAPSHOT_TEXT]);

/* Returns the result of a snapshot check as JSON, or NULL if out of memory. */
json_t *snapshot_verdict_json(const char *file, const struct snapshot_verdict *v);
void snapshot_print_verdict(const char *file, const struct snapshot_verdict *v);
/* Prints the master that a new machine must replace, and the command for it. `key_file` may be NULL. */
void snapshot_print_restore(const char *file, const char *key_file, const struct snapshot_verdict *v);
/* Prints what is missing from the snapshot and what must be restored from elsewhere, one line each, to
 * standard error. */
void snapshot_print_remarks(const char *file, const struct snapshot_verdict *v);

/* Saves a snapshot after a command has created keys. Prints only a warning, if there is no good snapshot.
 * Does nothing with --root. */
struct config;
void snapshot_save_or_warn(const char *root, const struct config *c);

/* Prints the etcd backups that kubeadm left behind, and how to remove them. `v` has the first n; `of` is
 * the total. */
void snapshot_print_orphans(const struct snapshot_orphan *v, size_t n, size_t of);

/* Reads the private key from a file that contains the output of `snapshot new-key`. */
[[nodiscard]] int snapshot_key_read(const char *file, uint8_t key[PKI_X25519_SIZE], struct error *e);
/* Finds a key in text that was pasted from elsewhere; its checksum identifies it. Returns -ENOENT if the
 * text contains none, and -EINVAL if the key is mistyped. */
int snapshot_key_find(const char *text, bool public, uint8_t key[PKI_X25519_SIZE]);

#endif
