/* The file given to --from: a triarch snapshot, or a backup made without triarch. A backup is the output of
 * `etcdctl snapshot save` or a copy of member/snap/db, and may be compressed with gzip, zstd, xz or bzip2.
 * The content decides, not the file name. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/common/archive_lib.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/recover/source_priv.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>

/* ---- a backup ---- */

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
        bool is_database;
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

/* Sets b->is_database, and then has read the first block. The snapshot reader reports on all other files. */
static int backup_open(struct backup *b, struct error *e) {
        struct archive_entry *entry;
        int r;

        b->fd = open(b->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        if (b->fd < 0 || fstat(b->fd, &b->stat) < 0 || !S_ISREG(b->stat.st_mode))
                return 0;
        if ((r = archive_lib_load(&b->lib, e)) < 0)
                return r;
        b->a = b->lib.archive_read_new();
        b->sha256 = EVP_MD_CTX_new();
        if (!b->a || !b->sha256 || EVP_DigestInit_ex(b->sha256, EVP_sha256(), NULL) != 1)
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
        b->is_database = bolt_has_magic((struct span){ b->block, b->size });
        return b->is_database ? r : 0;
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

/* Leaves *ret unchanged if the file is not an etcd database. */
static int from_backup(const char *path, struct source **ret, struct error *e) {
        CLEANUP(backup_done) struct backup b = { .path = path, .fd = -1 };
        CLEANUP(source_freep) struct source *s = NULL;
        int r;

        if ((r = backup_open(&b, e)) < 0)
                return r;
        if (!b.is_database)
                return 0;
        if ((r = source_new(SOURCE_BACKUP, path, &s, e)) < 0)
                return r;
        if ((r = copy(&b, s, e)) < 0)
                return r;
        if ((r = source_parse(s, e)) < 0)
                return r;
        s->time_s = b.stat.st_mtime;
        *ret = TAKE_PTR(s);
        return 0;
}

/* ---- a triarch snapshot ---- */

enum { FILES_MAX_BYTES = 256 << 20 };

struct load {
        struct source *source;
        struct snapshot_check *check;
        struct source_file *file; /* the current member, if it is under files/ */
        bool in_database, had_database;
        size_t bytes; /* of all files */
};

static void load_done(struct load *l) {
        source_free(l->source);
        snapshot_check_free(l->check);
}

static int on_begin(void *userdata, const struct snapshot_member *m, struct error *e) {
        struct load *l = userdata;
        size_t size = strlen(m->name);
        int r;

        l->in_database = !l->had_database && !strcmp(m->name, SNAPSHOT_ETCD);
        l->had_database |= l->in_database;
        l->file = NULL;
        if (l->in_database && (r = source_check_room(l->source, m->size, e)) < 0)
                return r;
        if (span_begins(span_of(m->name), SNAPSHOT_FILES "/")) {
                if (!(l->file = malloc(sizeof *l->file + size)))
                        return error_memory(e);
                *l->file =
                        (struct source_file){ .next = l->source->files, .text = strdup(""), .mode = m->mode };
                snprintf(l->file->path, size, "%s", m->name + strlen(SNAPSHOT_FILES));
                l->source->files = l->file;
                if (!l->file->text)
                        return error_memory(e);
        }
        return snapshot_check_begin(l->check, m->name) < 0 ? error_memory(e) : 0;
}

/* Appends data to the current file. Avoids realloc(), which would leave keys in freed memory. */
static int extend(struct load *l, const void *data, size_t size) {
        struct source_file *f = l->file;
        char *text;

        l->bytes += size;
        if (l->bytes > FILES_MAX_BYTES || f->size + size > SNAPSHOT_FILE_MAX)
                return -EFBIG;
        if (!(text = calloc(1, f->size + size + 1)))
                return -ENOMEM;
        memcpy(mempcpy(text, f->text, f->size), data, size);
        secret_free_bytes(f->text, f->size);
        f->text = text;
        f->size += size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        struct load *l = userdata;
        int r = l->in_database ? source_append(l->source, data, size, e) : 0;

        if (r < 0)
                return r;
        if (l->file)
                r = extend(l, data, size);
        if (r == 0)
                r = snapshot_check_data(l->check, data, size);
        if (r < 0)
                return error_errno(e, r, l->source->name, "failed to read a file in the snapshot");
        return 0;
}

static int on_end(void *userdata, struct error *e) {
        const struct load *l = userdata;
        int r = snapshot_check_end(l->check);

        return r < 0 ? error_errno(e, r, l->source->name, "failed to read") : 0;
}

static int from_snapshot(const char *path, const uint8_t *key, struct source **ret, struct error *e) {
        CLEANUP(load_done) struct load l = { 0 };
        const struct snapshot_visit visit = { on_begin, on_data, on_end, &l };
        int r;

        if (snapshot_check_new(&l.check) < 0)
                return error_memory(e);
        if ((r = source_new(SOURCE_SNAPSHOT, path, &l.source, e)) < 0 ||
            (r = snapshot_read(path, key, &visit, e)) < 0)
                return r;
        snapshot_check_verdict(l.check, &l.source->verdict);
        if (!l.source->verdict.database_complete)
                return error_file(e, -EBADMSG, path, "%s. Use another copy", l.source->verdict.missing.v[0]);
        l.source->time_s = l.source->verdict.about.time_s;
        l.source->member = strtoull(l.source->verdict.about.etcd_member, NULL, 16);
        if ((r = source_parse(l.source, e)) == 0)
                *ret = TAKE_PTR(l.source);
        return r;
}

int source_from_file(const char *path, const uint8_t *key, struct source **ret, struct error *e) {
        char database[PATH_MAX];
        struct stat st;
        int r;

        if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
                if ((r = source_find_database(path, database, e)) < 0)
                        return r;
                path = database;
        }
        *ret = NULL;
        if ((r = from_backup(path, ret, e)) < 0)
                return r;
        return *ret ? 0 : from_snapshot(path, key, ret, e);
}
