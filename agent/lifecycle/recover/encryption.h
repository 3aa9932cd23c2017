/* The test of an API server's keys against a whole database: that of a snapshot, a backup or a running member
 * (source.h). agent/lifecycle/snapshot/decrypt.h tests one value, and describes the findings. */
#ifndef AGENT_RECOVER_ENCRYPTION_H
#define AGENT_RECOVER_ENCRYPTION_H

#include "agent/lifecycle/recover/database.h"
#include "agent/lifecycle/snapshot/decrypt.h"

/* Tries an EncryptionConfiguration on every live value. `text` and `etcd_prefix` are as for
 * decrypt_keys_new(). Returns 0, or a negative errno for source_read_failed(). */
int encryption_try(const struct database *d, const char *text, const char *etcd_prefix,
                   struct decrypt_report *ret);

#endif
