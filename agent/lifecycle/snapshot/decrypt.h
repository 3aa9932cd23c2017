/* The test of an EncryptionConfiguration against the values in etcd: would an API server read them? Local
 * keys are really tried. An encrypted value begins with the provider and the name of its key:
 * "k8s:enc:aescbc:v1:key1:". Pure. */
#ifndef AGENT_SNAPSHOT_DECRYPT_H
#define AGENT_SNAPSHOT_DECRYPT_H

#include "agent/lifecycle/snapshot/bolt.h"

enum { DECRYPT_KEY_NAME = 128, DECRYPT_TEXT = 400, DECRYPT_FINDINGS = 8 };
enum decrypt_result {
        DECRYPT_READABLE,
        DECRYPT_UNTESTED,    /* the configuration names the key, but a KMS has it */
        DECRYPT_KEY_MISSING, /* no key has that name; or a Secret is plain text, and `identity` is not listed
                              */
        DECRYPT_KEY_WRONG,   /* the key of that name does not decrypt the value */
};
static inline bool decrypt_failed(enum decrypt_result result) {
        return result >= DECRYPT_KEY_MISSING;
}

struct decrypt_keys;
/* Parses an EncryptionConfiguration, or NULL for an API server without one. `etcd_prefix` is the value of
 * --etcd-prefix, or NULL. Fails only with -ENOMEM: what is invalid is left out. */
int decrypt_keys_new(const char *text, const char *etcd_prefix, struct decrypt_keys **ret);
/* Adds the providers of another configuration. Fails only with -ENOMEM. */
int decrypt_keys_add(struct decrypt_keys *k, const char *text);
/* Returns why an API server would not start with this configuration, or NULL. Borrowed. */
const char *decrypt_keys_problem(const struct decrypt_keys *k);
void decrypt_keys_free(struct decrypt_keys *k);
DEFINE_CLEANUP(struct decrypt_keys *, decrypt_keys_free)

/* Tries the keys on the value of the etcd key `name`. Unless it is readable, `ret_key` names the key that it
 * needs: "aescbc:v1:key1", the ID of a key of the ring, or "identity". Keys outside the prefix count as
 * readable. */
enum decrypt_result decrypt_try(const struct decrypt_keys *k, struct span name, struct span value,
                                char ret_key[DECRYPT_KEY_NAME]);

struct decrypt_report { /* the values that are not known to be readable; zeros: none */
        struct decrypt_finding {
                char key[DECRYPT_KEY_NAME];
                enum decrypt_result result;
                uint64_t values;
        } v[DECRYPT_FINDINGS];
        size_t n;
};
/* Counts a result. A full report still takes a failure, in place of its last finding. */
void decrypt_report_add(struct decrypt_report *r, enum decrypt_result result, const char *key);
/* Returns the first finding for which decrypt_failed() holds, or NULL. Borrowed. */
const struct decrypt_finding *decrypt_report_failure(const struct decrypt_report *r);
/* Describes a finding, and returns `out`. `holder` has the keys, such as "the snapshot". */
const char *decrypt_finding_text(const struct decrypt_finding *f, const char *holder, char out[DECRYPT_TEXT]);

#endif
