/* Comparison of two configurations by field, and the list of fields that are immutable in a running
 * cluster. Pure. */
#ifndef AGENT_GENERATION_FIELDS_H
#define AGENT_GENERATION_FIELDS_H

#include "agent/base/common/yaml.h"

enum { FIELD_PATH = 256, FIELD_REFUSAL = 512 };

/* A difference in a value that is not a map. A list counts as one value, except for the list of VIP
 * groups. */
struct field_difference {
        const char *kind;              /* the kind of its document */
        const char *path;              /* "networking.podSubnet"; "vip.port" for any group */
        const struct ynode *old, *new; /* NULL if absent */
};
/* A nonzero result stops the walk and is returned. */
typedef int (*field_fn)(void *userdata, const struct field_difference *d);
/* Calls fn for each difference. Both texts are as config_render() writes them. Returns -EINVAL for invalid
 * YAML. */
int fields_differing(const char *old, const char *new, field_fn fn, void *userdata);
/* Returns true if a differing field begins with one of `paths`, which is NULL-terminated. */
bool fields_differ_in(const char *old, const char *new, const char *const *paths);

/* Returns the reason why the field is immutable, or NULL if it may change. */
const char *field_fixed(const char *path);
/* Does the same for an extraArgs list that differs. *ret_name is the name of the argument. */
const char *field_fixed_argument(const struct field_difference *d, const char **ret_name);
/* Returns true if an immutable field or argument differs, other than the Kubernetes version. `out` names
 * the first one, with the reason. */
bool fields_fixed_differ(const char *old, const char *new, char out[FIELD_REFUSAL]);

/* Find the document of that kind, and a value in it. For VIP groups the value comes from the first group
 * that has it. Both return NULL if there is none. */
struct ynode *fields_document(const struct ydocs *docs, const char *kind);
const struct ynode *fields_value(const struct ynode *document, const char *path);
/* Returns the value of a scalar, or "" for any other node. */
const char *field_text(const struct ynode *n);
/* Compares two nodes, including the contents of lists and maps. NULL equals only NULL. */
bool field_equal(const struct ynode *a, const struct ynode *b);
/* Returns true if `path` is the list of VIP groups and both nodes have the same number of groups. */
bool field_is_groups(const char *path, const struct ynode *a, const struct ynode *b);

#endif
