/* Could an API server read the data? Each value that it has encrypted begins with the provider and the name
 * of the key: "k8s:enc:aescbc:v1:key1:". */
#ifndef AGENT_RECOVER_ENCRYPTION_H
#define AGENT_RECOVER_ENCRYPTION_H

#include "agent/recover/database.h"

enum { ENCRYPTION_TEXT = 256 };
/* have: the EncryptionConfiguration that is to read it. had: the one that wrote it, by which another key of
 * the same name is noticed. Each may be NULL. Returns 0 if no key is missing, 1 with the first missing
 * key ("aescbc:v1:key1"), or a negative errno. */
int encryption_find_missing(const struct database *d, const char *have, const char *had,
                            char ret_missing[ENCRYPTION_TEXT]);

#endif
