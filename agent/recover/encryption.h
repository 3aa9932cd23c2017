/* Could an API server read the data? Each value that it has encrypted begins with the provider and the name
 * of the key: "k8s:enc:aescbc:v1:key1:". Pure. */
#ifndef AGENT_RECOVER_ENCRYPTION_H
#define AGENT_RECOVER_ENCRYPTION_H

#include "agent/recover/database.h"

enum { ENCRYPTION_TEXT = 256 };
/* have: the EncryptionConfiguration that is to read it. had: the one that wrote it, by which another key of
 * the same name is noticed. Each may be NULL. False with the first key that is missing: "aescbc:v1:key1". */
bool encryption_covers(const struct database *d, const char *have, const char *had,
                       char ret_missing[ENCRYPTION_TEXT]);

#endif
