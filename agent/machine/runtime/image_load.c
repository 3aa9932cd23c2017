#include "agent/base/common/clean.h"
#include "agent/machine/runtime/containerd.h"
#include "agent/machine/runtime/image_archive.h"
#include "agent/machine/runtime/image_pin.h"
#include "agent/machine/runtime/images.h"
#include "agent/machine/runtime/meter.h"
#include "agent/machine/runtime/pull_intent.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>

enum { GC_LABELS = OCI_MAX_LAYERS + 1 };

struct load {
        struct containerd *c;
        struct image_archive *a;
        uint64_t bytes;              /* total size of the blobs to write */
        struct error *e;             /* receives the source's error while a blob is written */
        struct archive_stream *from; /* the source of that blob, or NULL for `fd` */
        int fd;
        enum images_origin origin;
        struct image_store store;
        bool *damaged; /* for each blob of the archive: containerd had a damaged copy */
};

static bool *damaged_flag(const struct load *l, const char *digest) {
        return &l->damaged[image_archive_blob(l->a, digest) - l->a->blobs];
}

/* Marks the blob as wanted if containerd lacks an intact copy. An existing blob is also protected by the
 * lease. */
static int want_blob(struct load *l, const struct oci_blob *which, struct error *e) {
        struct archive_blob *blob = image_archive_blob(l->a, which->digest);
        int r;

        if (blob->wanted)
                return 0;
        if ((r = containerd_lease_add(l->c, blob->digest, e)) < 0 ||
            (r = containerd_has(l->c, blob->digest, e)) < 0)
                return r;
        if (r > 0 && l->origin == IMAGES_TRUSTED_BLOBS)
                return 0;
        if (r > 0) {
                if ((r = containerd_is_intact(l->c, which, e)) != 0)
                        return r < 0 ? r : 0;
                *damaged_flag(l, blob->digest) = true;
        }
        blob->wanted = true;
        l->bytes += blob->size;
        return 0;
}

static int want_images(struct load *l, struct error *e) {
        CLEANUP(meter_end) struct meter meter = meter_begin("images", "for the check of existing images", 0);
        const struct oci_blob *blob;
        int r = 0;

        for (size_t i = 0; i < l->a->n_images; i++)
                for (size_t k = 0;
                     r == 0 && l->a->images[i]->wanted && (blob = archive_image_blob(l->a->images[i], k));
                     k++) {
                        r = want_blob(l, blob, e);
                        meter_add(&meter, blob->size);
                }
        return r;
}

/* Checks the free space before anything is written. If the runtime's directory is not accessible, the
 * runtime reports a full disk itself. */
static int check_free_space(const struct load *l, struct error *e) {
        char need[24], have[24];
        struct statvfs st;

        if (statvfs(l->store.directory, &st) < 0)
                return 0;
        if (l->bytes <= (uint64_t)st.f_bavail * st.f_frsize)
                return 0;
        error_set(e, EXIT_FAILED,
                  "not enough disk space to load %s: %s is needed in %s, but only %s is free, and unpacking "
                  "needs more. No image was loaded. Free up space, then run the command again",
                  l->a->file, images_size(l->bytes, need), l->store.directory,
                  images_size((uint64_t)st.f_bavail * st.f_frsize, have));
        return -ENOSPC;
}

static ssize_t from_archive(void *userdata, void *to, size_t room) {
        struct load *l = userdata;
        ssize_t n = l->from ? image_archive_data(l->from, to, room) : read(l->fd, to, room);

        if (n > 0)
                return n;
        error_set(l->e, EXIT_FAILED, "%s: the file changed while it was being read. Run the command again",
                  l->a->file);
        return -EIO;
}

static int replace_blob(struct load *l, const struct oci_blob *blob, struct error *e) {
        int r;

        if ((r = containerd_delete(l->c, blob->digest, e)) < 0 ||
            (r = containerd_write(l->c, blob, from_archive, l, e)) < 0 ||
            (r = containerd_is_intact(l->c, blob, e)) != 0)
                return r < 0 ? r : 0;
        error_set(
                e, EXIT_FAILED,
                "blob %s is damaged, and containerd did not replace it. Another containerd namespace may use "
                "it. Delete its file in io.containerd.content.v1.content/blobs/sha256 below containerd's "
                "root "
                "directory, then run the command again",
                blob->digest);
        return -EUCLEAN;
}

static int take_blob(void *userdata, const struct archive_blob *blob, struct archive_stream *s,
                     struct error *e) {
        struct load *l = userdata;
        struct oci_blob target = { .size = blob->size };

        memcpy(target.digest, blob->digest, sizeof target.digest);
        l->from = s;
        l->e = e;
        if (*damaged_flag(l, blob->digest))
                return replace_blob(l, &target, e);
        return containerd_write(l->c, &target, from_archive, l, e);
}

/* A link saves a copy, a sync and a pass of containerd's slow SHA-256. Where it fails, the blob is copied. */
static int take_file(struct load *l, const struct archive_blob *blob, struct error *e) {
        char path[PATH_MAX + OCI_DIGEST];
        CLEANUP(closep) int fd = -1;

        snprintf(path, sizeof path, "%s/%s", l->a->file, strchr(blob->digest, ':') + 1);
        if (l->origin == IMAGES_TRUSTED_BLOBS && image_store_link(&l->store, path))
                if (containerd_adopt(l->c, blob->digest, blob->size))
                        return 0;
        if ((fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
                return error_errno(e, -errno, path, "failed to open");
        l->fd = fd;
        return take_blob(l, blob, NULL, e);
}

static int take_wanted(struct load *l, struct error *e) {
        int r = 0;

        if (l->origin == IMAGES_TAR)
                return image_archive_each(l->a, take_blob, l, e);
        for (size_t i = 0; r == 0 && i < l->a->n_blobs; i++)
                if (l->a->blobs[i].wanted)
                        r = take_file(l, &l->a->blobs[i], e);
        return r;
}

/* Labels the manifest with references to its blobs, because containerd garbage-collects
 * unreferenced content. */
static int label_manifest(struct load *l, const struct archive_image *image, struct error *e) {
        CLEANUP(freep) struct containerd_label *labels = calloc(GC_LABELS + 1, sizeof *labels);
        size_t n = 0;

        if (!labels)
                return error_memory(e);
        snprintf(labels[n].key, sizeof labels[n].key, "containerd.io/gc.ref.content.config");
        memcpy(labels[n++].value, image->manifest.config.digest, OCI_DIGEST);
        for (size_t i = 0; i < image->manifest.n_layers; i++) {
                snprintf(labels[n].key, sizeof labels[n].key, "containerd.io/gc.ref.content.l.%zu", i);
                memcpy(labels[n++].value, image->manifest.layers[i].digest, OCI_DIGEST);
        }
        return containerd_label(l->c, image->blob.digest, labels, e);
}

/* Returns 1 if the name already points to this image, directly or through an index. */
static int is_same(struct containerd *c, const char *name, const char *digest, struct oci_blob *ret_was,
                   struct error *e) {
        CLEANUP(freep) struct oci_index *index = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = containerd_get_image(c, name, ret_was, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!strcmp(ret_was->digest, digest))
                return 1;
        if (!oci_is_index(ret_was->media_type))
                return 0;
        /* An index that cannot be read counts as another image. */
        if (containerd_read_document(c, ret_was, &text, &size, e) < 0)
                return 0;
        index = calloc(1, sizeof *index);
        if (!index || oci_index_parse(text, size, ret_was->digest, index, e) < 0)
                return 0;
        for (size_t i = 0; i < index->n; i++)
                if (!strcmp(index->v[i].blob.digest, digest))
                        return 1;
        return 0;
}

int images_has(struct containerd *c, const char *name, const char *digest, struct error *e) {
        struct oci_blob unused;

        return is_same(c, name, digest, &unused, e);
}

int images_name_by_digest(struct containerd *c, const char *name, const char *digest,
                          const struct oci_blob *target, struct error *e) {
        const char *slash = strrchr(name, '/'), *last = slash ? slash : name;
        char alias[OCI_NAME + OCI_DIGEST];
        struct oci_blob unused;
        int r;

        snprintf(alias, sizeof alias, "%.*s@%s", (int)(last + strcspn(last, ":@") - name), name, digest);
        if (!strcmp(alias, name))
                return 0;
        r = containerd_get_image(c, alias, &unused, e);
        if (r != -ENOENT)
                return r;
        return containerd_put_image(c, alias, target, e);
}

static int name_by_digests(struct load *l, const struct archive_image *image, struct error *e) {
        const char *at = strchr(image->name, '@');
        const char *digests[] = { image->blob.digest, image->index, at ? at + 1 : "" };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(digests); i++)
                if (oci_digest_valid(digests[i]))
                        r = images_name_by_digest(l->c, image->name, digests[i], &image->blob, e);
        return r;
}

static int name_image(struct load *l, const struct archive_image *image, bool repaired, struct error *e) {
        struct oci_blob was = { 0 };
        int r;

        if ((r = name_by_digests(l, image, e)) < 0)
                return r;
        if ((r = is_same(l->c, image->name, image->blob.digest, &was, e)) < 0)
                return r;
        if (r == 1) {
                clean_line(stdout, "[images] %s %s", repaired ? "repaired" : "kept", image->name);
                return 0;
        }
        if ((r = containerd_put_image(l->c, image->name, &image->blob, e)) < 0)
                return r;
        if (*was.digest)
                clean_line(stdout, "[images] loaded %s (previously %s)", image->name, was.digest);
        else
                clean_line(stdout, "[images] loaded %s", image->name);
        return 0;
}

/* Only the CRI plugin has the keys for such an image. It unpacks the image for the first container. */
static bool is_encrypted(const struct oci_manifest *m) {
        for (size_t i = 0; i < m->n_layers; i++)
                if (strstr(m->layers[i].media_type, "+encrypted"))
                        return true;
        return false;
}

/* Unpacks the image, as a pull does, and returns 1 if it needed a repair. */
static int unpack(struct load *l, const struct archive_image *image, struct error *e) {
        const bool trusted = l->origin == IMAGES_TRUSTED_BLOBS;
        struct error why;
        int r;

        if (!*l->store.snapshotter || is_encrypted(&image->manifest))
                return 0;
        r = containerd_unpack(l->c, &image->manifest, &(struct containerd_unpack){ &l->store, !trusted },
                              &why);
        if (r == -EUCLEAN)
                error_set(e, EXIT_FAILED,
                          "image %s is damaged, and the repair failed: %.400s. Fix the cause, or remove the "
                          "image "
                          "and its containers, then run the command again",
                          image->name, why.message);
        else if (r < 0)
                error_file(e, r, NULL,
                           "failed to unpack %.200s, so no container can start from it: %.100s%s%.600s",
                           image->name, why.file, *why.file ? ": " : "", why.message);
        return r;
}

/* Names the image last, so that an image with a name is complete, even after a power failure. */
static int finish_image(struct load *l, const struct archive_image *image, struct error *e) {
        const struct oci_blob *blob;
        bool repaired = false;
        int r;

        for (size_t i = 0; (blob = archive_image_blob(image, i)); i++)
                repaired |= *damaged_flag(l, blob->digest);
        if ((r = label_manifest(l, image, e)) < 0 || (r = unpack(l, image, e)) < 0)
                return r;
        r = name_image(l, image, repaired || r > 0, e);
        if (r == 0)
                pull_intent_remove(image->name);
        fflush(stdout);
        return r;
}

/* An image that fails does not hold up the others, unless the disk is the cause: the kernel reports a failed
 * sync only once. */
static int finish_images(struct load *l, const struct config *c, struct error *e) {
        struct error later;
        int failure = 0, r;

        for (size_t i = 0; i < l->a->n_images; i++) {
                struct archive_image *image = l->a->images[i];

                if (!image->wanted)
                        continue;
                r = finish_image(l, image, failure < 0 ? &later : e);
                image->wanted = r == 0;
                if (failure == 0)
                        failure = r;
                if (r == -EIO || r == -ENOSPC)
                        return failure;
        }
        r = image_pin_archive(l->c, c, l->a, failure < 0 ? &later : e);
        return failure < 0 ? failure : r;
}

static int import_images(struct load *l, const struct config *c, struct error *e) {
        int r;

        image_store_find(c->cri_socket, &l->store);
        if ((r = containerd_lease(l->c, e)) < 0 || (r = want_images(l, e)) < 0 ||
            (r = check_free_space(l, e)) < 0 || (r = take_wanted(l, e)) < 0 ||
            (r = image_store_sync(&l->store, e)) < 0)
                return r;
        r = finish_images(l, c, e);
        fflush(stdout);
        return r;
}

/* The connection is its own, because a connection can have only one lease in its life. */
int images_import(const struct config *c, struct image_archive *a, enum images_origin origin,
                  struct error *e) {
        CLEANUP(containerd_freep) struct containerd *containerd = NULL;
        CLEANUP(freep) bool *damaged = calloc(a->n_blobs, sizeof *damaged);
        int r;

        if (!damaged)
                return error_memory(e);
        if ((r = containerd_open(cri_socket_path(c->cri_socket), &containerd, e)) < 0)
                return r;
        r = import_images(&(struct load){ .c = containerd, .a = a, .origin = origin, .damaged = damaged }, c,
                          e);
        containerd_lease_end(containerd);
        return r;
}

int images_load(const struct config *c, const struct str_list *images, const char *file, struct error *e) {
        CLEANUP(containerd_freep) struct containerd *containerd = NULL;
        CLEANUP(image_archive_freep) struct image_archive *a = NULL;
        int r;

        if (access(file, R_OK) < 0) /* fail before any slow step */
                return r = -errno, error_at(e, file, 0, 0, "%s", strerror(-r)), r;
        if ((r = containerd_open(cri_socket_path(c->cri_socket), &containerd, e)) < 0)
                return r;
        printf("[images] reading %s\n", file);
        fflush(stdout);
        if ((r = image_archive_read(file, &a, e)) < 0 || (r = image_archive_select(a, images, e)) < 0)
                return r;
        if (image_archive_check_arch(a, e) < 0) /* an emulator may run them */
                clean_line(stderr, "triarch: warning: %s: %s", file, e->message);
        return images_import(c, a, IMAGES_TAR, e);
}
