/* containerd's own interface (services of containerd.services.*.v1), in the namespace of Kubernetes: what
 * CRI has no word for, putting images in and taking them out as archives. Blocking. By its content store: the
 * transfer service is newer than Debian 12's containerd 1.6.
 *
 * Calls return 0 or negative errno with *e filled: containerd's words and what to do. -ENOSPC: its disk is
 * full. */
#ifndef AGENT_RUNTIME_CONTAINERD_H
#define AGENT_RUNTIME_CONTAINERD_H

#include "agent/clients/grpc.h"
#include "agent/config/settings.h"
#include "agent/runtime/oci.h"

struct containerd;
/* -EOPNOTSUPP: something else listens there (CRI-O, for instance, which has no such interface). */
int containerd_open(const char *socket_path, struct containerd **ret, struct error *e);
void containerd_free(struct containerd *c);
DEFINE_CLEANUP(struct containerd *, containerd_free)

/* Its major version: 1, 2. */
int containerd_major(struct containerd *c, unsigned *ret, struct error *e);

/* What the name stands for. -ENOENT: there is no such image. */
int containerd_get_image(struct containerd *c, const char *name, struct oci_blob *ret, struct error *e);
/* Give the name to it, whatever it stood for before. */
int containerd_put_image(struct containerd *c, const char *name, const struct oci_blob *target,
                         struct error *e);

/* Is the blob in the store? 1 or 0. */
int containerd_has(struct containerd *c, const char *digest, struct error *e);
/* Its bytes, in order; a sink that fails ends it and fills *e itself. -ENOENT. */
typedef int (*containerd_sink_fn)(void *userdata, const void *data, size_t size);
int containerd_read(struct containerd *c, const struct oci_blob *blob, containerd_sink_fn sink,
                    void *userdata, struct error *e);
/* A whole document, NUL-terminated beyond *ret_size; its digest is checked. */
int containerd_read_document(struct containerd *c, const struct oci_blob *blob, char **ret, size_t *ret_size,
                             struct error *e);

/* Bytes for a blob: how many were put into `to`; negative errno gives up, and fills the caller's *e. */
typedef ssize_t (*containerd_source_fn)(void *userdata, void *to, size_t room);
struct containerd_label {
        char key[64], value[OCI_DIGEST];
};
/* Sets labels (ended by an empty key) on an image, and keeps its others. An empty value removes a label. */
int containerd_label_image(struct containerd *c, const char *name, const struct containerd_label *labels,
                           struct error *e);
/* Appends the names of the images that have this label. The caller frees them, also after a failure. */
int containerd_images_with_label(struct containerd *c, const char *key, struct str_list *ret,
                                 struct error *e);
/* Put a blob in; containerd checks size and digest before anybody sees it. One that is there is left, but
 * gets the labels (NULL, or ended by an empty key). After a failure nothing of it stays. */
int containerd_write(struct containerd *c, const struct oci_blob *blob, containerd_source_fn source,
                     void *userdata, const struct containerd_label *labels, struct error *e);

/* Unpack an image whose blobs are in the store, under a lease. Layers that are unpacked already are kept. */
int containerd_unpack(struct containerd *c, const struct oci_manifest *m, const char *snapshotter,
                      struct error *e);

/* What is put in from now on is kept although no image names it yet, for an hour at most. */
int containerd_lease(struct containerd *c, struct error *e);
/* This blob, too, although somebody else has put it in. */
int containerd_lease_add(struct containerd *c, const char *digest, struct error *e);
/* The end of it: what no image names is collected. */
void containerd_lease_end(struct containerd *c);

#endif
