/* The meaning of unquoted YAML scalars and of numbers, as kubectl converts them to JSON.
 * tests/net/test_manifest_values.sh compares the two. Pure. */
#ifndef AGENT_MANIFESTS_VALUE_H
#define AGENT_MANIFESTS_VALUE_H

#include <jansson.h>

/* Converts an unquoted scalar. Returns NULL if out of memory. */
json_t *value_of_plain(const char *text);

enum { VALUE_KEY = 32 };
/* Returns the string that a scalar becomes as a key, which may be in `out`. Returns NULL for other values and
 * for null. */
const char *value_as_key(const json_t *value, char out[VALUE_KEY]);

/* Replaces numbers such as 3.0 and 1e3 in a tree with integers, which integer fields require. Returns 0,
 * -ENOMEM, or -ELOOP if the tree has more than `depth` levels. */
int value_normalize(json_t *tree, unsigned depth);

#endif
