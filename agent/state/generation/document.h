/* A generation of the cluster's configuration: everything that the masters have in common, as one
 * immutable JSON object.
 *
 *      {"number": 4, "config": TEXT, "patches": [{"name": "etcd.yaml", "text": TEXT}],
 *       "by": NODE, "at": S}
 *
 * "config" is the shared part of config_render(). Without "patches", each master uses its own patches
 * directory. files.h describes the optional field "files". The field "rewrite": true marks a generation that
 * drops an encryption provider (agent/state/keys/rules.h). */
#ifndef AGENT_GENERATION_DOCUMENT_H
#define AGENT_GENERATION_DOCUMENT_H

#include "agent/base/common/jread.h"
#include "agent/base/config/settings.h"

enum { GENERATION_MAX = 64 * 1024 }; /* bytes of JSON */

/* Creates a generation. `patches` is borrowed and may be NULL. Returns -E2BIG, -EINVAL (invalid UTF-8) or
 * -ENOMEM with *e. */
[[nodiscard]] int generation_new(int64_t number, const struct config *c, json_t *patches, json_t **ret,
                                 struct error *e);
/* Validates a generation, and checks that no patch name escapes its directory. Pure. */
bool generation_is_valid(const json_t *g);
/* Returns true if both have the same configuration and patches, regardless of their numbers. */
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

static inline bool generation_rewrites(const json_t *g) {
        return json_is_true(json_object_get(g, "rewrite"));
}
static inline int generation_set_rewrites(json_t *g) {
        return json_object_set_new(g, "rewrite", json_true());
}

/* Parses the generation's configuration with the node name and node IP of `own`. The result is not
 * necessarily what that master runs: see merge.h. */
[[nodiscard]] int generation_config(const json_t *g, const struct config *own, struct config **ret,
                                    struct error *e);

/* Read patches from a directory, and write them to one. Read errors are as in patches_load(). */
[[nodiscard]] int generation_patches_read(const char *dir, json_t **ret, struct error *e);
[[nodiscard]] int generation_patches_write(const json_t *patches, const char *dir, struct error *e);
/* Returns the directory in which a master stores the patches: below TRIARCH_PATCHES_DIR, named after their
 * hash. Returns NULL if there are no patches. */
const char *generation_patches_dir(const json_t *patches, char out[PATH_MAX]);
/* Returns true if `dir` is such a directory rather than an operator's. `dir` may be NULL. */
bool generation_owns_dir(const char *dir);

#endif
