/* The verification record on this machine's disk: UPKEEP_DIR/trial-NAME.json, written under the lock of
 * `certs renew`.
 *
 *      {"old": HEX, "new": HEX, "lastWeeks": SECONDS, "lastDays": SECONDS, "refusals": 1, "stays": false,
 *       "why": "port 6443 has been closed since the renewal"} */
#ifndef AGENT_CERTS_VERIFY_FILE_H
#define AGENT_CERTS_VERIFY_FILE_H

#include "agent/lifecycle/certs/verify.h"
#include <jansson.h>

/* Parses a record. An invalid record counts as none, so that it cannot block a renewal. Pure. */
struct verification verify_file_from_json(const json_t *o);
json_t *verify_file_to_json(const struct verification *v);

/* Loads the record for `name`, which is the name in struct pki_leaf. */
struct verification verify_file_load(const char *root, const char *name);
/* Returns 0 or a negative errno. */
int verify_file_store(const char *root, const char *name, const struct verification *v);
void verify_file_remove(const char *root, const char *name);

#endif
