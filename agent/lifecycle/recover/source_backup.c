/* A backup made without triarch: the output of `etcdctl snapshot save`, or a copy of member/snap/db. Either
 * may be compressed with gzip, zstd, xz or bzip2. The content decides, not the file name. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/common/archive_lib.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/recover/source_priv.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>

/* The size of a database is a multiple of ALIGNMENT. etcd's own tools also use this to detect an appended
 * SHA-256. */
enum { BLOCK = 1 << 16, ALIGNMENT = 512 };

struct backup {
        const char *path;
        int fd;
        struct stat stat;
        struct archive_lib lib;
        struct archive *a;
        EVP_MD_CTX *sha256;
        uint8_t block[BLOCK];
        size_t size; /* of `block`: less than BLOCK only at the end of the file */
};

static void backup_done(struct backup *b) {
        if (b->a)
                b->lib.archive_read_free(b->a);
        archive_lib_unload(&b->lib);
        EVP_MD_CTX_free(b->sha256);
        closep(&b->fd);
        secret_wipe(b->block, sizeof b->block);
}

static int read_block(struct backup *b, struct error *e) {
        ssize_t n = 1;
        int why;

        for (b->size = 0; b->size < BLOCK && n > 0; b->size += n > 0 ? (size_t)n : 0)
                n = b->lib.archive_read_data(b->a, b->block + b->size, BLOCK - b->size);
        if (n >= 0)
                return 0;
        why = b->lib.archive_errno(b->a);
        if (why == ENOMEM || why == EIO)
                return error_errno(e, -why, b->path, "failed to read");
        return error_file(e, -EBADMSG, b->path,
                          "failed to decompress: the file is truncated or damaged. Use another copy");
}

/* Returns 1 with the first block if the file holds a database. The snapshot reader reports on all other
 * files. */
static int backup_open(struct backup *b, struct error *e) {
        struct archive_entry *entry;
        int r;

        b->fd = open(b->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        if (b->fd < 0 || fstat(b->fd, &b->stat) < 0 || !S_ISREG(b->stat.st_mode))
                return 0;
        if ((r = archive_lib_load(&b->lib, e)) < 0)
                return r;
        if (!(b->a = b->lib.archive_read_new()) || !(b->sha256 = EVP_MD_CTX_new()) ||
            EVP_DigestInit_ex(b->sha256, EVP_sha256(), NULL) != 1)
                return error_memory(e);
        b->lib.archive_read_support_format_raw(b->a);
        b->lib.archive_read_support_filter_gzip(b->a);
        b->lib.archive_read_support_filter_zstd(b->a);
        b->lib.archive_read_support_filter_xz(b->a);
        b->lib.archive_read_support_filter_bzip2(b->a);
        if (b->lib.archive_read_open_fd(b->a, b->fd, BLOCK) != ARCHIVE_OK ||
            b->lib.archive_read_next_header(b->a, &entry) != ARCHIVE_OK)
                return b->lib.archive_errno(b->a) == ENOMEM ? error_memory(e) : 0;
        r = read_block(b, e);
        if (!bolt_has_magic((struct span){ b->block, b->size }))
                return 0;
        return r < 0 ? r : 1;
}

/* Verifies the hash at the end of the last block, if there is one. */
static int check_end(struct backup *b, struct source *s, struct error *e) {
        size_t extra = b->size % ALIGNMENT;
        uint8_t sum[EVP_MAX_MD_SIZE];

        if (EVP_DigestFinal_ex(b->sha256, sum, NULL) != 1)
                return error_memory(e);
        if (extra && extra != ETCD_SNAPSHOT_HASH)
                return error_file(e, -EBADMSG, b->path, "the etcd database is truncated. Use another copy");
        if (extra && memcmp(sum, b->block + b->size - extra, extra) != 0)
                return error_file(
                        e, -EBADMSG, b->path,
                        "the etcd snapshot is damaged: its SHA-256 does not match. Use another copy");
        hex_encode(sum, ETCD_SNAPSHOT_HASH, s->verdict.sha256);
        return source_check_unchanged(b->fd, &b->stat, b->path, e);
}

static int copy(struct backup *b, struct source *s, struct error *e) {
        for (;;) {
                size_t n = b->size - b->size % ALIGNMENT;
                int r = source_append(s, b->block, n, e);

                if (r < 0)
                        return r;
                EVP_DigestUpdate(b->sha256, b->block, n);
                if (b->size < BLOCK)
                        return check_end(b, s, e);
                if ((r = read_block(b, e)) < 0)
                        return r;
        }
}

int source_from_backup(const char *path, struct source **ret, struct error *e) {
        CLEANUP(backup_done) struct backup b = { .path = path, .fd = -1 };
        CLEANUP(source_freep) struct source *s = NULL;
        int r = backup_open(&b, e);

        if (r <= 0 || (r = source_new(SOURCE_BACKUP, path, &s, e)) < 0 || (r = copy(&b, s, e)) < 0 ||
            (r = source_parse(s, e)) < 0)
                return r;
        s->time_s = b.stat.st_mtime;
        *ret = TAKE_PTR(s);
        return 1;
}
