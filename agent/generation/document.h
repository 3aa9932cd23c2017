/* A generation of the cluster's configuration: all that the masters have in common, as one JSON object that
 * never changes.
 *
 *      {"number": 4, "config": TEXT, "patches": [{"name": "etcd.yaml", "text": TEXT}], "by": NODE, "at": S}
 *
 * "config" is what config_render() shares. Without "patches" each master goes by a directory of its own.
 * files.h describes the optional field "files". */
#ifndef AGENT_GENERATION_DOCUMENT_H
#define AGENT_GENERATION_DOCUMENT_H

#include "agent/base/jread.h"
#include "agent/config/settings.h"

enum { GENERATION_MAX = 64 * 1024 }; /* as JSON */

/* patches: borrowed, may be NULL. -E2BIG, -EINVAL (no UTF-8) and -ENOMEM with *e. */
int generation_new(int64_t number, const struct config *c, json_t *patches, json_t **ret, struct error *e);
/* Pure. No name of a patch leads out of its directory. */
bool generation_is_valid(const json_t *g);
/* The same configuration and patches, whatever their numbers. */
bool generation_same(const json_t *a, const json_t *b);

static inline int64_t generation_number(const json_t *g) {
        return json_integer_value(json_object_get(g, "number"));
}
static inline const char *generation_text(const json_t *g) {
        return json_text(g, "config");
}
static inline json_t *generation_patches(const json_t *g) {
        return json_object_get(g, "patches");
}

/* Its configuration under the name and address of `own`. Not what that master runs: merge.h. */
int generation_config(const json_t *g, const struct config *own, struct config **ret, struct error *e);

/* Patches out of a directory, and into one. Errors of reading as patches_load(). */
int generation_patches_read(const char *dir, json_t **ret, struct error *e);
int generation_patches_write(const json_t *patches, const char *dir, struct error *e);
/* Where a master keeps them: below TRIARCH_PATCHES_DIR, by their hash. NULL: there are none. */
const char *generation_patches_dir(const json_t *patches, char out[PATH_MAX]);
/* Is it such a directory, and not an operator's? dir may be NULL. */
bool generation_owns_dir(const char *dir);

#endif
