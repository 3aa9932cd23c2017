/* A directory of verified files, named by their digest. Each master has one in BUNDLE_STORE, and `bundle
 * create` has a temporary one.
 *
 *      HEX             a file or a manifest whose SHA-256 was verified before it got this name
 *      HEX.part        an interrupted transfer of that file, which the next transfer continues
 *      VERSION.json    the manifest of the bundle for that Kubernetes version; written after all its files
 *      pending.json    the manifest of a bundle whose rollout may not have reached this master
 *      previous.json   the manifest of the bundle that a rollout has replaced, for `undo`
 *      images/         see agent/machine/images/archives.h
 *
 * Calls return 0, or a negative errno with *e. */
#ifndef AGENT_BUNDLE_STORE_H
#define AGENT_BUNDLE_STORE_H

#include "agent/base/common/paths.h"
#include "agent/machine/bundle/manifest.h"

#define BUNDLE_STORE TRIARCH_STATE_DIR "/bundles"
#define STORE_IMAGES "images"
#define STORE_BLOBS  STORE_IMAGES "/blobs"

enum { STORE_BLOCK = 1 << 17 };

struct store {
        char dir[PATH_MAX - 128];
        bool pending; /* store_commit() does not make the bundle the one of its version */
};
/* Locates a machine's store. `root` is "" or the --root directory. */
[[nodiscard]] int store_of_machine(const char *root, struct store *ret, struct error *e);
[[nodiscard]] int store_create(const struct store *s, struct error *e);
/* Formats the path of a file, given its digest or its name. Returns out. */
const char *store_path(const struct store *s, const char *name, char out[PATH_MAX]);
bool store_has(const struct store *s, const char *digest);

/* Loads the manifest for a Kubernetes version, or the one with that digest. Returns -ENOENT if there is
 * none. *ret needs bundle_done() in every case. */
[[nodiscard]] int store_load(const struct store *s, const char *version_or_id, struct bundle *ret,
                             struct error *e);
/* Tells whether store_load() succeeds in a machine's store. */
bool store_machine_has(const char *root, const char *version_or_id);
/* Stores the manifest, which completes the bundle. It replaces another bundle of the same version. */
[[nodiscard]] int store_commit(const struct store *s, const struct bundle *b, struct error *e);
/* Makes the stored bundle with this ID the one of its version, and keeps the one that it replaces. */
[[nodiscard]] int store_select(const struct store *s, const char *id, struct error *e);
/* Removes the bundles whose version is not in `keep` (NULL-terminated; NULL keeps all), and every file that
 * no bundle lists. Removes the directory if that leaves it empty. */
void store_prune(const struct store *s, const char *const *keep);
/* Fails with -ENOSPC unless the file system that has, or would have, `path` has that many bytes free. */
[[nodiscard]] int store_check_space(const char *path, uint64_t bytes, struct error *e);
/* Returns how many bytes of a file of that size are neither stored nor in an interrupted transfer. */
uint64_t store_lacks(const struct store *s, const char *digest, uint64_t size);
uint64_t store_missing_bytes(const struct store *s, const struct bundle *b);

/* A file that is being written to the store. */
struct store_part { /* initialize with STORE_PART */
        const struct store *store;
        int fd;
        struct oci_hash *hash;
        uint64_t size;
        char path[PATH_MAX];
        char digest[OCI_DIGEST]; /* the expected one, or ""; the actual one after store_part_end() */
};
#define STORE_PART { .fd = -1 }
/* Opens a part. With a digest, p->size is the number of bytes that an earlier transfer left. */
[[nodiscard]] int store_part_begin(struct store_part *p, const struct store *s, const char *digest,
                                   struct error *e);
[[nodiscard]] int store_part_restart(struct store_part *p, struct error *e);
[[nodiscard]] int store_part_write(struct store_part *p, const void *data, size_t size, struct error *e);
/* Appends the rest of an open file. */
[[nodiscard]] int store_part_copy(struct store_part *p, int fd, const char *name, struct error *e);
/* Gives the file its final name. If it is not the expected file, discards it and returns -EBADMSG; the
 * caller then sets *e, and the part is empty and can be written again. */
[[nodiscard]] int store_part_end(struct store_part *p, struct error *e);
void store_part_done(struct store_part *p);

/* Copies the rest of a file, and feeds it to the hash. `to` may be -1, and `hash` may be NULL. Returns the
 * number of bytes, or a negative errno. */
int64_t store_pump(int from, int to, struct oci_hash *hash);

#endif
