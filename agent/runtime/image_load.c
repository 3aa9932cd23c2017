#include "agent/base/clean.h"
#include "agent/runtime/containerd.h"
#include "agent/runtime/image_archive.h"
#include "agent/runtime/image_pin.h"
#include "agent/runtime/images.h"
#include <errno.h>
#include <sys/statvfs.h>

enum { GC_LABELS = OCI_MAX_LAYERS + 1 };

struct load {
        struct containerd *c;
        struct image_archive *a;
        uint64_t bytes;  /* total size of the blobs to write */
        struct error *e; /* receives the source's error while a blob is written */
        struct archive_stream *from;
        char directory[PATH_MAX]; /* where the runtime unpacks images; "": unknown */
};

static bool is_named(const struct str_list *names, const char *name) {
        for (size_t i = 0; i < names->n; i++)
                if (!strcmp(names->items[i], name))
                        return true;
        return names->n == 0;
}

static bool has_image(const struct image_archive *a, const char *name) {
        for (size_t i = 0; i < a->n_images; i++)
                if (!strcmp(a->images[i]->name, name))
                        return true;
        return false;
}

static int select_images(const struct image_archive *a, const struct str_list *names, struct error *e) {
        for (size_t i = 0; i < names->n; i++)
                if (!has_image(a, names->items[i]))
                        return error_set(e, EXIT_FAILED, "%s: the archive does not contain the image %s",
                                         a->file, names->items[i]),
                               -ENOENT;
        for (size_t i = 0; i < a->n_images; i++)
                a->images[i]->wanted = is_named(names, a->images[i]->name);
        return 0;
}

/* Marks the blob as wanted if containerd lacks it. An existing blob is also protected by the lease. */
static int want_blob(struct load *l, const char *digest, struct error *e) {
        struct archive_blob *blob = image_archive_blob(l->a, digest);
        int r;

        if (blob->wanted)
                return 0;
        if ((r = containerd_lease_add(l->c, digest, e)) < 0 || (r = containerd_has(l->c, digest, e)) < 0)
                return r;
        blob->wanted = r == 0;
        if (blob->wanted)
                l->bytes += blob->size;
        return 0;
}

static int want_images(struct load *l, struct error *e) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < l->a->n_images; i++) {
                const struct archive_image *image = l->a->images[i];

                if (!image->wanted)
                        continue;
                r = want_blob(l, image->manifest.config.digest, e);
                for (size_t k = 0; r == 0 && k < image->manifest.n_layers; k++)
                        r = want_blob(l, image->manifest.layers[k].digest, e);
                if (r == 0) /* the manifest is written later, but needs the lease too */
                        r = containerd_lease_add(l->c, image->blob.digest, e);
        }
        return r;
}

static void find_image_directory(struct load *l, const struct config *c) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct error ignored;

        if (cri_new(c->cri_socket, &cri, &ignored) < 0 ||
            cri_image_directory(cri, l->directory, &ignored) < 0)
                *l->directory = '\0';
}

/* Checks the free space before anything is written. If the runtime's directory is not accessible, the
 * runtime reports a full disk itself. */
static int check_free_space(const struct load *l, struct error *e) {
        char need[24], have[24];
        struct statvfs st;

        if (statvfs(l->directory, &st) < 0)
                return 0;
        if (l->bytes <= (uint64_t)st.f_bavail * st.f_frsize)
                return 0;
        error_set(e, EXIT_FAILED,
                  "not enough disk space to load %s: %s is needed in %s, but only %s is free, and unpacking "
                  "needs more. Nothing was changed. Free up space, then run the command again",
                  l->a->file, images_size(l->bytes, need), l->directory,
                  images_size((uint64_t)st.f_bavail * st.f_frsize, have));
        return -ENOSPC;
}

static ssize_t from_archive(void *userdata, void *to, size_t room) {
        struct load *l = userdata;
        ssize_t n = image_archive_data(l->from, to, room);

        if (n > 0)
                return n;
        error_set(l->e, EXIT_FAILED, "%s: the file changed while it was being read. Run the command again",
                  l->a->file);
        return -EIO;
}

static int take_blob(void *userdata, const struct archive_blob *blob, struct archive_stream *s,
                     struct error *e) {
        struct load *l = userdata;
        struct oci_blob target = { .size = blob->size };

        memcpy(target.digest, blob->digest, sizeof target.digest);
        l->from = s;
        l->e = e;
        return containerd_write(l->c, &target, from_archive, l, NULL, e);
}

struct text_source {
        const char *at;
        size_t left;
};

static ssize_t from_text(void *userdata, void *to, size_t room) {
        struct text_source *s = userdata;
        size_t n = s->left < room ? s->left : room;

        memcpy(to, s->at, n);
        s->at += n;
        s->left -= n;
        return (ssize_t)n;
}

/* Writes the manifest with labels that reference its blobs, because containerd garbage-collects
 * unreferenced content. */
static int write_manifest(struct load *l, const struct archive_image *image, struct error *e) {
        const struct archive_blob *blob = image_archive_blob(l->a, image->blob.digest);
        CLEANUP(freep) struct containerd_label *labels = calloc(GC_LABELS + 1, sizeof *labels);
        struct text_source source = { blob->document, blob->size };
        size_t n = 0;

        if (!labels)
                return error_memory(e);
        snprintf(labels[n].key, sizeof labels[n].key, "containerd.io/gc.ref.content.config");
        memcpy(labels[n++].value, image->manifest.config.digest, OCI_DIGEST);
        for (size_t i = 0; i < image->manifest.n_layers; i++) {
                snprintf(labels[n].key, sizeof labels[n].key, "containerd.io/gc.ref.content.l.%zu", i);
                memcpy(labels[n++].value, image->manifest.layers[i].digest, OCI_DIGEST);
        }
        return containerd_write(l->c, &image->blob, from_text, &source, labels, e);
}

/* Returns 1 if the name already points to this image, directly or through an index. */
static int is_same(struct load *l, const struct archive_image *image, struct oci_blob *ret_was,
                   struct error *e) {
        CLEANUP(freep) struct oci_index *index = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = containerd_get_image(l->c, image->name, ret_was, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!strcmp(ret_was->digest, image->blob.digest))
                return 1;
        if (!oci_is_index(ret_was->media_type) ||
            containerd_read_document(l->c, ret_was, &text, &size, e) < 0 ||
            !(index = calloc(1, sizeof *index)) || oci_index_parse(text, size, ret_was->digest, index, e) < 0)
                return 0;
        for (size_t i = 0; i < index->n; i++)
                if (!strcmp(index->v[i].blob.digest, image->blob.digest))
                        return 1;
        return 0;
}

static int name_image(struct load *l, const struct archive_image *image, struct error *e) {
        struct oci_blob was = { 0 };
        int r;

        if ((r = write_manifest(l, image, e)) < 0 || (r = is_same(l, image, &was, e)) < 0)
                return r;
        if (r == 1) {
                clean_line(stdout, "[images] kept %s", image->name);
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

/* Unpacks the image, as a pull does. Otherwise containerd unpacks it when a container first needs it,
 * which delays init or join. A failure therefore only costs time. The snapshotter's name is taken from the
 * image directory, because containerd 2 reports it nowhere else. */
static void unpack(struct load *l, const struct archive_image *image) {
        static const char plugin[] = "/io.containerd.snapshotter.v1.";
        const char *at = strstr(l->directory, plugin);
        struct error why;

        if (at && containerd_unpack(l->c, &image->manifest, at + strlen(plugin), &why) < 0)
                clean_line(stderr, "triarch: warning: failed to unpack %s in advance: %s", image->name,
                           why.message);
}

static int import_images(struct load *l, const struct config *c, struct error *e) {
        int r;

        find_image_directory(l, c);
        if ((r = containerd_lease(l->c, e)) < 0 || (r = want_images(l, e)) < 0 ||
            (r = check_free_space(l, e)) < 0 || (r = image_archive_each(l->a, take_blob, l, e)) < 0)
                return r;
        for (size_t i = 0; r == 0 && i < l->a->n_images; i++)
                if (l->a->images[i]->wanted)
                        r = name_image(l, l->a->images[i], e);
        if (r == 0)
                r = image_pin_archive(l->c, c, l->a, e);
        fflush(stdout);
        for (size_t i = 0; r == 0 && i < l->a->n_images; i++)
                if (l->a->images[i]->wanted)
                        unpack(l, l->a->images[i]);
        return r;
}

int images_load(const struct config *c, const struct str_list *images, const char *file, struct error *e) {
        CLEANUP(containerd_freep) struct containerd *containerd = NULL;
        CLEANUP(image_archive_freep) struct image_archive *a = NULL;
        struct load l;
        int r;

        if (access(file, R_OK) < 0) /* fail before any slow step */
                return r = -errno, error_at(e, file, 0, 0, "%s", strerror(-r)), r;
        if ((r = containerd_open(cri_socket_path(c->cri_socket), &containerd, e)) < 0)
                return r;
        printf("[images] reading %s\n", file);
        fflush(stdout);
        if ((r = image_archive_read(file, &a, e)) < 0 || (r = select_images(a, images, e)) < 0)
                return r;
        if (image_archive_check_arch(a, e) < 0) /* an emulator may run them */
                clean_line(stderr, "triarch: warning: %s: %s", file, e->message);
        l = (struct load){ .c = containerd, .a = a };
        r = import_images(&l, c, e);
        containerd_lease_end(containerd);
        return r;
}
