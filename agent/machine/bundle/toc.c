#include "agent/machine/bundle/toc.h"
#include "agent/base/common/jread.h"
#include "agent/machine/bundle/manifest.h"
#include "agent/machine/runtime/image_archive.h"
#include <endian.h>
#include <errno.h>
#include <fcntl.h>

enum { TAR_BLOCK = 512, TAR_END = 2 * TAR_BLOCK };

struct tar_header { /* ustar, in POSIX.1-2017's pax */
        char name[100], mode[8], uid[8], gid[8];
        uint8_t size[12];
        char mtime[12], checksum[8], type, link[100], magic[6], version[2], unused[247];
};
static_assert(sizeof(struct tar_header) == TAR_BLOCK, "a header is one block");

void toc_done(struct toc *t) {
        free(t->text);
        free(t->blobs);
        *t = (struct toc){ 0 };
}

static int read_blob(const json_t *o, const json_t *manifests, struct toc_blob *ret) {
        const struct jread_field fields[] = {
                JFIELD_STRING("digest", ret->digest),
                JFIELD_INT("size", &ret->size, 0, BUNDLE_MAX_FILE_SIZE),
                { 0 },
        };

        if (jread_object(o, fields, NULL) < 0 || !oci_digest_valid(ret->digest))
                return -EBADMSG;
        ret->is_manifest = json_find(manifests, "digest", ret->digest);
        return 0;
}

int toc_parse(const char *text, size_t size, struct toc *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        CLEANUP(oci_hash_freep) struct oci_hash *hash = NULL;
        CLEANUP(toc_done) struct toc t = { 0 };
        json_t *manifests, *blobs;
        const struct jread_field fields[] = {
                JFIELD_ARRAY("manifests", &manifests, OCI_MAX_ENTRIES),
                JFIELD_ARRAY("blobs", &blobs, ARCHIVE_MAX_BLOBS),
                { 0 },
        };

        if (jread_object(o, fields, NULL) < 0 || json_array_size(blobs) == 0)
                return -EBADMSG;
        t.text = strndup(text, size);
        t.n_blobs = json_array_size(blobs);
        t.blobs = calloc(t.n_blobs, sizeof *t.blobs);
        if (!t.text || !t.blobs || oci_hash_new(&hash) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < t.n_blobs; i++)
                if (read_blob(json_array_get(blobs, i), manifests, &t.blobs[i]) < 0)
                        return -EBADMSG;
        oci_hash_feed(hash, text, size);
        oci_hash_end(hash, t.digest);
        *ret = t;
        t = (struct toc){ 0 };
        return 0;
}

int toc_read(int dir, const char *path, struct toc *ret) {
        CLEANUP(closep) int fd = openat(dir, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        CLEANUP(freep) char *text = NULL;
        ssize_t size;

        if (fd < 0)
                return -errno;
        if (!(text = malloc(OCI_MAX_DOCUMENT)))
                return -ENOMEM;
        size = read(fd, text, OCI_MAX_DOCUMENT);
        return size < 0 ? -errno : toc_parse(text, (size_t)size, ret);
}

int toc_make(const struct image_archive *a, struct toc *ret) {
        CLEANUP(jread_decref) json_t *manifests = json_array(), *blobs = json_array(), *o = NULL;
        CLEANUP(freep) char *text = NULL;
        int r = 0;

        for (size_t i = 0; r == 0 && i < a->n_images; i++) {
                const struct archive_image *x = a->images[i];

                if (x->wanted)
                        r = json_array_append_new(manifests,
                                                  image_archive_entry(x->name, &x->blob, x->index));
        }
        for (const struct archive_blob *b = a->blobs; r == 0 && b < a->blobs + a->n_blobs; b++)
                if (b->wanted)
                        r = json_array_append_new(blobs, json_pack("{s:s, s:I}", "digest", b->digest, "size",
                                                                   (json_int_t)b->size));
        o = json_pack("{s:i, s:O, s:O}", "schemaVersion", 2, "manifests", manifests, "blobs", blobs);
        text = json_dumps(o, JSON_COMPACT);
        return r < 0 || !text ? -ENOMEM : toc_parse(text, strlen(text), ret);
}

/* ---- the tar file ---- */

static size_t padding(uint64_t size) {
        return (TAR_BLOCK - size % TAR_BLOCK) % TAR_BLOCK;
}

/* libarchive does not promise the same bytes in each version. The size is in GNU tar's base-256 form, because
 * the octal form ends at 8 GiB. */
static int write_header(const char *dir, const char *name, uint64_t size, image_sink_fn sink, void *target) {
        struct tar_header h = { .mode = "0000444",
                                .uid = "0",
                                .gid = "0",
                                .size = { 0x80 },
                                .mtime = "0",
                                .type = '0',
                                .magic = "ustar",
                                .version = { '0', '0' } };
        const uint64_t big_endian = htobe64(size);
        unsigned sum = 0;

        snprintf(h.name, sizeof h.name, "%s%s", dir, name);
        memcpy(h.size + sizeof h.size - sizeof big_endian, &big_endian, sizeof big_endian);
        memset(h.checksum, ' ', sizeof h.checksum);
        for (size_t i = 0; i < sizeof h; i++)
                sum += ((const uint8_t *)&h)[i];
        snprintf(h.checksum, sizeof h.checksum, "%06o", sum & 0777777);
        return sink(target, &h, sizeof h);
}

int toc_write_framing(const struct toc *t, size_t i, image_sink_fn sink, void *target) {
        static const char zeros[TAR_BLOCK + TAR_END];
        int r = i > 0 ? sink(target, zeros, padding((uint64_t)t->blobs[i - 1].size)) : 0;
        size_t size;

        if (r < 0)
                return r;
        if (i < t->n_blobs)
                return write_header("blobs/sha256/", strchr(t->blobs[i].digest, ':') + 1,
                                    (uint64_t)t->blobs[i].size, sink, target);
        size = strlen(t->text);
        if ((r = write_header("", "index.json", size, sink, target)) < 0 ||
            (r = sink(target, t->text, size)) < 0)
                return r;
        return sink(target, zeros, padding(size) + TAR_END);
}

static uint64_t member_size(uint64_t size) {
        return TAR_BLOCK + size + padding(size);
}

int64_t toc_archive_size(const struct toc *t) {
        uint64_t size = member_size(strlen(t->text)) + TAR_END;

        for (size_t i = 0; i < t->n_blobs; i++)
                size += member_size((uint64_t)t->blobs[i].size);
        return (int64_t)size;
}
