#include "agent/machine/images/ingest.h"
#include "agent/machine/images/archives.h"
#include "agent/machine/images/hasher.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

struct ingest {
        const struct image_archive *archive;
        struct toc toc;
        size_t next;           /* in toc.blobs */
        struct hasher *hasher; /* for the tar file that the TOC describes */
};

/* One blob. While it equals the stored copy, which was verified, it is neither hashed nor written. */
struct copy {
        const struct archive_blob *blob;
        int stored;
        uint64_t equal;
        struct store_part part; /* open from the first difference on */
};

static void ingest_done(struct ingest *in) {
        toc_done(&in->toc);
        hasher_free(in->hasher);
}

static void copy_done(struct copy *c) {
        closep(&c->stored);
        store_part_done(&c->part);
}

uint64_t image_ingest_plan(const struct image_archive *a) {
        const struct oci_blob *blob;
        uint64_t bytes = 0;

        for (size_t i = 0; i < a->n_images; i++)
                for (size_t k = 0; a->images[i]->wanted && (blob = archive_image_blob(a->images[i], k)); k++)
                        image_archive_blob(a, blob->digest)->wanted = true;
        for (size_t i = 0; i < a->n_blobs; i++)
                if (a->blobs[i].wanted && !store_has(&image_blobs, a->blobs[i].digest))
                        bytes += a->blobs[i].size;
        return bytes;
}

/* Opens the part, and fills it with the bytes that were equal. */
static int copy_diverge(struct copy *c, struct error *e) {
        char block[STORE_BLOCK];
        int r = store_part_begin(&c->part, &image_blobs, c->blob->digest, e);

        if (r == 0 && c->part.size > 0)
                r = store_part_restart(&c->part, e);
        while (r == 0 && c->part.size < c->equal) {
                uint64_t left = c->equal - c->part.size;
                ssize_t n = pread(c->stored, block, left < sizeof block ? left : sizeof block,
                                  (off_t)c->part.size);

                if (n <= 0)
                        return error_errno(e, n < 0 ? -errno : -EIO, image_blobs.dir, "failed to read");
                r = store_part_write(&c->part, block, (size_t)n, e);
        }
        return r;
}

static int copy_begin(struct copy *c, struct error *e) {
        char path[PATH_MAX];
        struct stat st;

        c->stored = open(store_path(&image_blobs, c->blob->digest, path), O_RDONLY | O_CLOEXEC);
        if (c->stored >= 0 && fstat(c->stored, &st) == 0 && (uint64_t)st.st_size == c->blob->size)
                return 0;
        return copy_diverge(c, e);
}

static int copy_write(struct copy *c, const char *data, size_t size, struct error *e) {
        char block[HASHER_BLOCK];
        int r;

        if (c->part.fd < 0) {
                if (read(c->stored, block, size) == (ssize_t)size && !memcmp(block, data, size)) {
                        c->equal += size;
                        return 0;
                }
                if ((r = copy_diverge(c, e)) < 0)
                        return r;
        }
        return store_part_write(&c->part, data, size, e);
}

static int copy_end(struct copy *c, struct error *e) {
        if (c->part.fd >= 0)
                return store_part_end(&c->part, e);
        return c->equal == c->blob->size ? 0 : -EBADMSG;
}

static int feed(void *hash, const void *data, size_t size) {
        oci_hash_feed(hash, data, size);
        return 0;
}

static int take_blob(void *userdata, const struct archive_blob *blob, struct archive_stream *s,
                     struct error *e) {
        CLEANUP(copy_done) struct copy c = { .blob = blob, .stored = -1, .part = STORE_PART };
        struct ingest *in = userdata;
        int r;

        if (strcmp(blob->digest, in->toc.blobs[in->next].digest) != 0)
                return error_file(e, -EIO, in->archive->file,
                                  "the file changed while it was being read. Run the command again");
        toc_write_framing(&in->toc, in->next++, feed, hasher_drain(in->hasher));
        for (r = copy_begin(&c, e); r == 0;) {
                char *data = hasher_buffer(in->hasher);
                ssize_t n = image_archive_data(s, data, HASHER_BLOCK);

                if (n < 0)
                        return image_archive_bad(in->archive, e, "the archive is truncated or corrupt");
                if (n == 0)
                        break;
                hasher_submit(in->hasher, (size_t)n);
                r = copy_write(&c, data, (size_t)n, e);
        }
        if (r < 0)
                return r;
        if ((r = copy_end(&c, e)) != -EBADMSG)
                return r;
        return image_archive_bad(in->archive, e, "blob %s is corrupt: its content does not match its digest",
                                 blob->digest);
}

int image_ingest(const struct image_archive *a, struct listed_image *ret, struct error *e) {
        CLEANUP(ingest_done) struct ingest in = { .archive = a };
        struct oci_hash *hash;
        char path[PATH_MAX];
        int r;

        if ((r = toc_make(a, &in.toc)) < 0 || (r = hasher_new(&in.hasher)) < 0)
                return error_errno(e, r, a->file, "failed to store the archive");
        if ((r = image_archives_create(e)) < 0 || (r = image_archive_each(a, take_blob, &in, e)) < 0)
                return r;
        hash = hasher_drain(in.hasher);
        toc_write_framing(&in.toc, in.toc.n_blobs, feed, hash);
        oci_hash_end(hash, ret->archive);
        ret->archive_size = toc_archive_size(&in.toc);
        memcpy(ret->toc, in.toc.digest, sizeof ret->toc);
        if ((r = image_archives_put_toc(ret->archive, &in.toc, e)) < 0)
                return r;
        unlink(store_path(&image_archives, ret->archive, path)); /* its other form */
        return 0;
}
