/* The check that an API server has the keys to decrypt the data. Each encrypted value begins with the
 * provider and the name of the key: "k8s:enc:aescbc:v1:key1:". */
#ifndef AGENT_RECOVER_ENCRYPTION_H
#define AGENT_RECOVER_ENCRYPTION_H

#include "agent/lifecycle/recover/database.h"

enum { ENCRYPTION_TEXT = 256 };
/* Finds a key that the data needs and `have` lacks. `have` is the EncryptionConfiguration that will read
 * the data. `had` is the one that wrote it, and is used to detect a different key with the same name.
 * Either may be NULL. Returns 0 if no key is missing, 1 with the first missing key ("aescbc:v1:key1"), or
 * a negative errno. */
int encryption_find_missing(const struct database *d, const char *have, const char *had,
                            char ret_missing[ENCRYPTION_TEXT]);

#endif
