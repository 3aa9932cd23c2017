/* The cluster's container images: listing, pulling, and saving and loading archives. Calls block and are
 * meant for commands and phases, never for the agent. Progress is printed to stdout, with one "[images]
 * ..." line per image. */
#ifndef AGENT_RUNTIME_IMAGES_H
#define AGENT_RUNTIME_IMAGES_H

#include "agent/base/config/settings.h"
#include "agent/machine/runtime/cri.h"
#include "agent/machine/runtime/oci.h"

/* Lists the full image names in kubeadm's order, including the sandbox image and the add-ons. The caller
 * must call str_list_done(), also after a failure. */
[[nodiscard]] int images_list(const struct config *c, struct str_list *ret, struct error *e);
/* Tests whether a cluster works without this image of the list. `init` and `join` leave it to the kubelet. */
bool images_is_optional(const char *image);
/* Removes that image from a result of images_list(), where it is the last. */
void images_drop_optional(struct str_list *images);

/* Returns the registryMirrors that apply to an image, or NULL. */
const struct str_list *images_mirrors(const struct config *c, const char *image);
/* Formats the registries from which an image is pulled: "https://m1:5000, https://m2 (registryMirrors),
 * then registry.k8s.io". */
enum { IMAGES_PLACES = 384 };
void images_places(const struct config *c, const char *image, char ret[IMAGES_PLACES]);

enum image_outcome { IMAGE_WAITING, IMAGE_KEPT, IMAGE_PULLED, IMAGE_FAILED };
struct image_result {
        const char *image; /* borrowed */
        enum image_outcome outcome;
        bool lost_layer; /* the pull found a layer without its directory */
        double seconds;
        struct error error; /* on failure: the cause, the registries tried, and a remedy */
};
enum { IMAGES_PARALLEL = 4 };
struct images_pull {                 /* borrowed */
        const struct config *config; /* supplies the runtime, mirrors and credentials */
        enum image_pull policy;
        unsigned parallel;     /* concurrent pulls, at most IMAGES_PARALLEL */
        const char *auth_file; /* additional credentials; NULL: REGISTRY_AUTH_FILE */
        bool quiet;            /* do not report images that are already present */
        bool thorough;         /* as for images_verify() */
};
/* Ensures that `images` are present, intact and on disk. A failed pull does not delay the others. `ret` must
 * have room for images->n results. Returns 0, or -ENOENT with *e if some images failed, in which case `ret`
 * shows which. Any other error means that no pull was started, or that the sync failed. */
[[nodiscard]] int images_pull(const struct images_pull *q, const struct str_list *images,
                              struct image_result *ret, struct error *e);

/* Verifies the unpacked layers of a present image, and repairs them from its blobs. `thorough` compares
 * every layer, not only the suspect ones (containerd.h). Does nothing with other runtimes. Returns 0, or
 * -EUCLEAN with *e if the image remains damaged. */
[[nodiscard]] int images_verify(const struct config *c, const char *image, bool thorough, struct error *e);

/* A place that images are read from, such as containerd or a registry. The callbacks return 0, or a negative
 * errno with *e. */
typedef int (*image_sink_fn)(void *target, const void *data, size_t size);
struct image_source {
        /* Resolves an image name to its index or manifest. */
        int (*find)(void *userdata, const char *image, struct oci_blob *ret, struct error *e);
        /* Streams a blob of the image to `sink`, and passes on the sink's failure. */
        int (*read)(void *userdata, const char *image, const struct oci_blob *blob, image_sink_fn sink,
                    void *target, struct error *e);
        void *userdata;
        struct meter_item *progress; /* if set, it has the position before each read of a layer */
};
/* Writes `images` to a new archive, and verifies every blob. ret_bytes may be NULL. */
[[nodiscard]] int images_write(const struct image_source *from, const struct str_list *images,
                               const char *file, uint64_t *ret_bytes, struct error *e);
/* Writes `images` from the runtime to an archive. All of them must be present. */
[[nodiscard]] int images_save(const struct config *c, const struct str_list *images, const char *file,
                              struct error *e);
/* Loads images from an archive into the runtime: those in `images` (full names), or all if the list is
 * empty. Existing images are verified and repaired, and everything is synced to disk. Pins the images, and
 * unpins versions older than those of `c` (image_pin.h). Returns -EBADMSG without changing anything if the
 * archive is truncated or corrupt. */
[[nodiscard]] int images_load(const struct config *c, const struct str_list *images, const char *file,
                              struct error *e);

enum images_origin {
        IMAGES_TAR,   /* a->file is a verified archive */
        IMAGES_BLOBS, /* a->file is a directory with a file for each blob, named by its digest in hex */
        /* The same, but those files and containerd's are assumed to be intact, and the directory needs only
         * the blobs that containerd lacks. A new layer is still verified while it is unpacked. */
        IMAGES_TRUSTED_BLOBS,
};
/* Loads the wanted images of an archive that has been read, as images_load() does. */
struct image_archive;
[[nodiscard]] int images_import(const struct config *c, struct image_archive *a, enum images_origin origin,
                                struct error *e);

/* Returns 1 if the name refers to the manifest with that digest, directly or through an index, or else 0. */
struct containerd;
[[nodiscard]] int images_has(struct containerd *c, const char *name, const char *digest, struct error *e);
/* Also names `target` REPOSITORY@DIGEST, unless that name exists. The runtime looks up exactly this name for
 * a pod whose image has a digest. */
[[nodiscard]] int images_name_by_digest(struct containerd *c, const char *name, const char *digest,
                                        const struct oci_blob *target, struct error *e);

/* Formats a size, such as "12.3 MiB". */
const char *images_size(uint64_t bytes, char out[24]);

#endif
