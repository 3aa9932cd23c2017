/* The fields in which two configurations differ, and which of them a living cluster cannot change. Pure. */
#ifndef AGENT_GENERATION_FIELDS_H
#define AGENT_GENERATION_FIELDS_H

#include "agent/base/yaml.h"

enum { FIELD_PATH = 256, FIELD_REFUSAL = 512 };

/* A value that is no map: lists count as one, but for that of the address's groups. */
struct field_difference {
        const char *kind;              /* of its document */
        const char *path;              /* "networking.podSubnet"; of each group "vip.port" */
        const struct ynode *old, *new; /* NULL: not there */
};
/* A result that is not 0 ends the walk, and is returned. */
typedef int (*field_fn)(void *userdata, const struct field_difference *d);
/* Both as config_render() writes them. -EINVAL: no YAML. */
int fields_differing(const char *old, const char *new, field_fn fn, void *userdata);
/* Does one of them begin with one of these paths? NULL-ended. */
bool fields_differ_in(const char *old, const char *new, const char *const *paths);

/* Why it stays as it is; NULL: it may change. */
const char *field_fixed(const char *path);
/* The same of a list of extraArgs that differs; *ret_name is the argument. */
const char *field_fixed_argument(const struct field_difference *d, const char **ret_name);
/* Does one of either kind differ, other than the version? `out` names the first, with its reason. */
bool fields_fixed_differ(const char *old, const char *new, char out[FIELD_REFUSAL]);

/* The document of that kind, and a value in it; of groups that of the first that has it. NULL: there is none.
 */
struct ynode *fields_document(const struct ydocs *docs, const char *kind);
const struct ynode *fields_value(const struct ynode *document, const char *path);
/* "" where it is no scalar. */
const char *field_text(const struct ynode *n);
/* Lists and maps by what is in them; NULL is like NULL alone. */
bool field_equal(const struct ynode *a, const struct ynode *b);
/* Of the address's groups, where all that are there have equally many. */
bool field_is_groups(const char *path, const struct ynode *a, const struct ynode *b);

#endif
