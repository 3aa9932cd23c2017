/* A set of manifests: Kubernetes objects, each with the file and line that it came from.
 *
 * The packed form is the zlib stream of [{"file": NAME, "line": N, "object": OBJECT}, ...]. Bundles and the
 * cluster (stored.h) hold that form, and a configuration refers to it as "stored:HEX", with the first half of
 * the SHA-256 of that JSON text. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_MANIFESTS_SET_H
#define AGENT_MANIFESTS_SET_H

#include "agent/base/clients/kube.h"
#include "agent/state/manifests/documents.h"

enum {
        MANIFESTS_OBJECTS = 2000,
        MANIFESTS_TEXT = DOCUMENTS_BYTES, /* of all files; also of the JSON */
        MANIFESTS_PACKED = 5000 * 1024,   /* five Secrets */
        MANIFESTS_REF = sizeof CONFIG_MANIFESTS_STORED + 32,
};

struct manifest { /* `ref` borrows from `object` */
        char *file;
        unsigned line;
        json_t *object;
        struct kube_ref ref;
};
struct manifest_set { /* zeros are the empty set */
        struct manifest *v;
        size_t n;
        struct documents_input input; /* the caller prints its warnings */
        struct str_list empty_files;  /* those without objects */
        char ref[MANIFESTS_REF];      /* "" until it is packed or unpacked */
        uint8_t *packed;
        size_t packed_size, text_size;
};
/* Every function below leaves a set that needs this call. */
void manifest_set_done(struct manifest_set *s);

/* Adds the objects of a text. Skips Helm's hooks for tests, deletions and rollbacks. Pure. */
[[nodiscard]] int manifest_set_parse(struct manifest_set *s, const char *text, size_t size, const char *file,
                                     struct error *e);
/* Reads the files and directories in `paths`, skips references to stored sets, and packs the result. A
 * directory gives the .yaml, .yml and .json files below it. `namespace` is for objects that have none, and
 * may be NULL. */
[[nodiscard]] int manifest_set_read(const struct str_list *paths, const char *namespace,
                                    struct manifest_set *ret, struct error *e);
/* Does so for c->manifests, and replaces the paths in that field with ret->ref. */
[[nodiscard]] int manifest_set_import(struct config *c, struct manifest_set *ret, struct error *e);
/* Fails if the change from one set to the other prunes an object because its file in `given` has become
 * empty. Pure. */
[[nodiscard]] int manifest_set_check_emptied(const struct manifest_set *given,
                                             const struct manifest_set *from, const struct manifest_set *to,
                                             struct error *e);

/* Sets `packed` and `ref`. */
[[nodiscard]] int manifest_set_pack(struct manifest_set *s, struct error *e);
/* Returns -EBADMSG for invalid data. `what` names it in messages. Pure. */
[[nodiscard]] int manifest_set_unpack(const void *data, size_t size, const char *what,
                                      struct manifest_set *ret, struct error *e);
/* Adds the objects of `from`, which replace those of the same name. */
[[nodiscard]] int manifest_set_merge(struct manifest_set *s, const struct manifest_set *from,
                                     struct error *e);

/* Tests whether both name the same object, in whatever version of its API group. */
bool manifest_ref_same(const struct kube_ref *a, const struct kube_ref *b);
const struct manifest *manifest_set_find(const struct manifest_set *s, const struct kube_ref *ref);
/* Tests for a kind of an API group, which is "" for the core group. */
bool manifest_ref_is(const struct kube_ref *ref, const char *group, const char *kind);

#endif
