/* A trial on this machine's disk: UPKEEP_DIR/trial-NAME.json, written under the lock of `certs renew`.
 *
 *      {"old": HEX, "new": HEX, "lastWeeks": SECONDS, "lastDays": SECONDS, "refusals": 1, "stays": false,
 *       "why": "port 6443 is closed since"}
 */
#ifndef AGENT_CERTS_VERIFY_FILE_H
#define AGENT_CERTS_VERIFY_FILE_H

#include "agent/certs/verify_state.h"
#include <jansson.h>

/* Pure. What is not understood is no trial: it must not keep a certificate from its renewal. */
struct verification verify_from_json(const json_t *o);
json_t *verify_to_json(const struct verification *t);

/* name: of struct pki_leaf. */
struct verification verify_load(const char *root, const char *name);
/* 0 or negative errno. */
int verify_store(const char *root, const char *name, const struct verification *t);
void verify_remove(const char *root, const char *name);

#endif
