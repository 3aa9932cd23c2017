/* A blocking client for containerd's native API (containerd.services.*.v1) in the Kubernetes namespace. It
 * imports and exports images, which CRI cannot do. It uses the content store, because Debian 12's
 * containerd 1.6 has no transfer service.
 *
 * Calls return 0, or a negative errno with containerd's message and a remedy in *e. -ENOSPC means that
 * containerd's disk is full. */
#ifndef AGENT_RUNTIME_CONTAINERD_H
#define AGENT_RUNTIME_CONTAINERD_H

#include "agent/base/clients/grpc.h"
#include "agent/base/config/settings.h"
#include "agent/machine/runtime/image_store.h"
#include "agent/machine/runtime/oci.h"

struct containerd;
/* Connects to containerd. Returns -EOPNOTSUPP if another runtime, such as CRI-O, listens on the socket. */
[[nodiscard]] int containerd_open(const char *socket_path, struct containerd **ret, struct error *e);
void containerd_free(struct containerd *c);
DEFINE_CLEANUP(struct containerd *, containerd_free)

/* Returns containerd's version, such as "1.6.20~ds1" or "v2.1.4". */
const char *containerd_version(const struct containerd *c);

/* Resolves an image name to its descriptor. Returns -ENOENT if the image does not exist. */
[[nodiscard]] int containerd_get_image(struct containerd *c, const char *name, struct oci_blob *ret,
                                       struct error *e);
/* Points the image name at `target`, replacing any previous target. */
[[nodiscard]] int containerd_put_image(struct containerd *c, const char *name, const struct oci_blob *target,
                                       struct error *e);

/* Returns 1 if the blob is in the content store, or 0 if not. */
[[nodiscard]] int containerd_has(struct containerd *c, const char *digest, struct error *e);
/* Returns 1 if the blob can be read and matches its digest, or 0 if not. */
[[nodiscard]] int containerd_is_intact(struct containerd *c, const struct oci_blob *blob, struct error *e);
/* Deletes a blob, and its file unless another namespace shares it. */
[[nodiscard]] int containerd_delete(struct containerd *c, const char *digest, struct error *e);
/* Streams a blob to `sink` in order. A sink that fails aborts the read and sets *e itself. Returns -ENOENT
 * if the blob does not exist. */
typedef int (*containerd_sink_fn)(void *userdata, const void *data, size_t size);
[[nodiscard]] int containerd_read(struct containerd *c, const struct oci_blob *blob, containerd_sink_fn sink,
                                  void *userdata, struct error *e);
/* Reads a whole document and verifies its digest. A NUL follows the *ret_size bytes. */
[[nodiscard]] int containerd_read_document(struct containerd *c, const struct oci_blob *blob, char **ret,
                                           size_t *ret_size, struct error *e);

/* Supplies data for a blob. Returns the number of bytes stored in `to`, or sets the caller's *e and
 * returns a negative errno to abort. */
typedef ssize_t (*containerd_source_fn)(void *userdata, void *to, size_t room);
struct containerd_label {
        char key[64], value[OCI_DIGEST];
};
/* Sets labels (terminated by an empty key) on an image, and keeps its other labels. An empty value removes
 * a label. */
[[nodiscard]] int containerd_label_image(struct containerd *c, const char *name,
                                         const struct containerd_label *labels, struct error *e);
/* Appends the names of the images that have this label. The caller frees them, also after a failure. */
[[nodiscard]] int containerd_images_with_label(struct containerd *c, const char *key, struct str_list *ret,
                                               struct error *e);
/* Does the same for the images that point at this digest. */
[[nodiscard]] int containerd_images_with_target(struct containerd *c, const char *digest,
                                                struct str_list *ret, struct error *e);
/* Sets labels (terminated by an empty key) on a blob, and keeps its other labels. */
[[nodiscard]] int containerd_label(struct containerd *c, const char *digest,
                                   const struct containerd_label *labels, struct error *e);
/* Writes a blob. containerd verifies its size and digest before it becomes visible. An existing blob is
 * kept. Partial data is removed after a failure. */
[[nodiscard]] int containerd_write(struct containerd *c, const struct oci_blob *blob,
                                   containerd_source_fn source, void *userdata, struct error *e);
/* Commits a blob whose file is already in containerd's directory, in the way that namespaces share content.
 * containerd does not verify it. Returns false if containerd refuses, as with content_sharing_policy
 * "isolated". */
bool containerd_adopt(struct containerd *c, const char *digest, uint64_t size);

struct containerd_unpack {
        const struct image_store *store;
        /* Verify every existing layer. Otherwise a layer is trusted if its size has not changed since triarch
         * synced it, or if another client unpacked it after the last boot. */
        bool thorough;
};
/* Unpacks an image whose blobs are in the store, and syncs each layer before it becomes visible. Repairs
 * existing layers of the overlayfs and native snapshotters. Creates the lease if it needs one. Returns 1
 * after a repair, or -EUCLEAN if the image is damaged and the repair failed. */
[[nodiscard]] int containerd_unpack(struct containerd *c, const struct oci_manifest *m,
                                    const struct containerd_unpack *q, struct error *e);

/* Creates a lease that protects everything written from now on from garbage collection, for at most an
 * hour, although no image references it yet. Does nothing if the lease exists. */
[[nodiscard]] int containerd_lease(struct containerd *c, struct error *e);
/* Adds a blob that another client has written to the lease. */
[[nodiscard]] int containerd_lease_add(struct containerd *c, const char *digest, struct error *e);
/* Deletes the lease. containerd then garbage-collects the content that no image references. */
void containerd_lease_end(struct containerd *c);

#endif
