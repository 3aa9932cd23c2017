/* The check that an API server has the keys to decrypt the data. Each encrypted value begins with the
 * provider and the name of the key: "k8s:enc:aescbc:v1:key1:". */
#ifndef AGENT_RECOVER_ENCRYPTION_H
#define AGENT_RECOVER_ENCRYPTION_H

#include "agent/lifecycle/recover/database.h"

enum { ENCRYPTION_TEXT = 256 };
enum encryption_result { ENCRYPTION_READABLE, ENCRYPTION_KEY_MISSING };
/* Finds a key that the data needs and `have` lacks. `have` is the EncryptionConfiguration that will read
 * the data. `had` is the one that wrote it, and is used to detect a different key with the same name.
 * Either may be NULL. Returns an encryption_result or a negative errno. `ret_missing` receives the first
 * missing key ("aescbc:v1:key1"). */
int encryption_find_missing(const struct database *d, const char *have, const char *had,
                            char ret_missing[ENCRYPTION_TEXT]);

#endif
