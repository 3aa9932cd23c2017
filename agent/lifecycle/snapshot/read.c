#include "agent/lifecycle/snapshot/read.h"
#include "agent/base/common/archive_lib.h"
#include "agent/base/common/error.h"
#include "agent/base/util/file.h"
#include "pki/seal.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>

enum { BLOCK = 1 << 16 };
/* Larger than any etcd database. Without a limit, a small malicious file could decompress to zeroes for
 * days. */
static const uint64_t max_bytes = UINT64_C(64) << 30;

/* ---- the input stream ---- */

/* The input stream of a snapshot, which decrypts the file if it is encrypted. */
struct snapshot_source {
        const char *name; /* for messages */
        int fd;           /* -1: read from `memory` */
        const uint8_t *memory;
        size_t size;
        uint8_t head[PKI_SEAL_HEAD]; /* bytes that were read ahead */
        size_t n_head, used;
        uint8_t to[PKI_X25519_SIZE];
        bool sealed;
        struct pki_opener *opener;
        uint8_t *block;
        int failed; /* the first errno */
};

static ssize_t read_raw(struct snapshot_source *s, void *to, size_t room) {
        ssize_t n;

        if (s->fd < 0) {
                size_t k = room < s->size ? room : s->size;

                if (k)
                        memcpy(to, s->memory, k);
                s->memory += k;
                s->size -= k;
                return (ssize_t)k;
        }
        do
                n = read(s->fd, to, room);
        while (n < 0 && errno == EINTR);
        return n < 0 ? -errno : n;
}

/* Reads the next bytes, starting with those that were read ahead. */
static ssize_t read_next(void *userdata, void *to, size_t room) {
        struct snapshot_source *s = userdata;
        size_t left = s->n_head - s->used, n = left < room ? left : room;

        if (!left)
                return read_raw(s, to, room);
        memcpy(to, s->head + s->used, n);
        s->used += n;
        return (ssize_t)n;
}

static int open_file(struct snapshot_source *s, struct error *e) {
        struct stat st;

        s->fd = open(s->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        if (s->fd < 0 || fstat(s->fd, &st) < 0)
                return error_errno(e, -errno, s->name, "failed to read");
        return S_ISREG(st.st_mode) ? 0 : error_file(e, -EINVAL, s->name, "not a regular file");
}

/* Describes the errno in `failed`. */
static int source_error(const struct snapshot_source *s, struct error *e) {
        if (s->failed == -EBADMSG)
                return error_file(
                        e, -EBADMSG, s->name,
                        "the snapshot is truncated or was modified after it was encrypted. Use another copy");
        return error_errno(e, s->failed, s->name, "failed to read");
}

/* Opens the file `name`, or reads from `memory` if it is not NULL. */
static int source_open(struct snapshot_source *s, const char *name, const void *memory, size_t size,
                       struct error *e) {
        int r;

        *s = (struct snapshot_source){ .name = name, .fd = -1, .memory = memory, .size = size };
        if (!(s->block = malloc(BLOCK)))
                return error_memory(e);
        if (!memory) {
                if ((r = open_file(s, e)) < 0)
                        return r;
        }
        while (s->n_head < sizeof s->head) {
                ssize_t n = read_raw(s, s->head + s->n_head, sizeof s->head - s->n_head);

                if (n < 0)
                        return error_errno(e, (int)n, name, "failed to read");
                if (n == 0)
                        break;
                s->n_head += (size_t)n;
        }
        if (s->n_head == 0)
                return error_file(e, -EBADMSG, name, "the file is empty. Use another copy");
        s->sealed = s->n_head == sizeof s->head && pki_seal_to(s->head, s->to);
        return 0;
}

/* Starts decrypting an encrypted snapshot. Returns -EACCES if `key` is NULL or does not match. */
static int source_unseal(struct snapshot_source *s, const uint8_t *key, struct error *e) {
        char to[PKI_SEAL_TEXT];
        int r;

        pki_seal_key_text(s->to, true, to);
        if (!key) {
                error_at(e, s->name, 0, 0,
                         "the snapshot is encrypted with the public key %s. Pass the file with the private "
                         "key to --key",
                         to);
                return -EACCES;
        }
        r = pki_opener_new(key, read_next, s, &s->opener);
        if (r == -EACCES) {
                error_at(e, s->name, 0, 0,
                         "the snapshot is encrypted with the public key %s, and the given private key does "
                         "not match it",
                         to);
                return r;
        }
        s->failed = r;
        if (r < 0)
                return source_error(s, e);
        return 0;
}

/* Reads the next block and returns its size, or 0 at the end. *ret is valid until the next call. */
static ssize_t source_next(struct snapshot_source *s, const void **ret) {
        ssize_t n;

        if (s->opener)
                n = pki_opener_read(s->opener, ret);
        else {
                n = read_next(s, s->block, BLOCK);
                *ret = s->block;
        }
        if (n < 0 && s->failed == 0)
                s->failed = (int)n;
        return n;
}

static void source_done(struct snapshot_source *s) {
        pki_opener_free(s->opener);
        closep(&s->fd);
        secret_free_bytes(s->block, BLOCK);
        *s = (struct snapshot_source){ .fd = -1 };
}

/* ---- the archive ---- */

struct reader {
        struct snapshot_source source;
        struct archive_lib lib;
        struct archive *a;
        const struct snapshot_visit *visit;
        struct snapshot_sums *sums;
        char name[SNAPSHOT_NAME_MAX];
        char *kept; /* content of the first member, the index or the checksums */
        size_t size;
        uint64_t bytes;
        bool has_metadata, ended; /* the metadata was read; the checksums were read */
};

static void reader_done(struct reader *reader) {
        if (reader->a)
                reader->lib.archive_read_free(reader->a);
        archive_lib_unload(&reader->lib);
        snapshot_sums_free(reader->sums);
        free(reader->kept);
        source_done(&reader->source);
}

static int PRINTF_LIKE(3, 4) bad(const struct reader *reader, struct error *e, const char *fmt, ...) {
        char text[768];
        va_list ap;

        if (reader->source.failed < 0)
                return source_error(&reader->source, e);
        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        return error_file(e, -EBADMSG, reader->source.name, "%s%s", text,
                          reader->has_metadata ? ". Use another copy" : "");
}

static int not_a_snapshot(const struct reader *reader, struct error *e) {
        return bad(reader, e,
                   "not a triarch snapshot. `triarch recover --check --from` also reads a file from `etcdctl "
                   "snapshot save` or a copy of member/snap/db, but not inside a tar or zip archive");
}

static int read_failed(const struct reader *reader, struct error *e) {
        const char *why = reader->lib.archive_error_string(reader->a);

        if (reader->lib.archive_errno(reader->a) == ENOMEM)
                return error_memory(e);
        if (!reader->has_metadata)
                return not_a_snapshot(reader, e);
        return bad(reader, e, "the snapshot is truncated or damaged%s%s%s", why ? " (" : "", why ? why : "",
                   why ? ")" : "");
}

static la_ssize_t on_read(struct archive *a, void *userdata, const void **ret) {
        struct reader *reader = userdata;

        (void)a;
        return source_next(&reader->source, ret);
}

static int begin(struct reader *reader, const char *name, const void *memory, size_t size, const uint8_t *key,
                 struct error *e) {
        int r = source_open(&reader->source, name, memory, size, e);

        if (r < 0)
                return r;
        if (reader->source.sealed) {
                if ((r = source_unseal(&reader->source, key, e)) < 0)
                        return r;
        }
        if ((r = archive_lib_load(&reader->lib, e)) < 0)
                return r;
        if (snapshot_sums_new(&reader->sums) < 0 || !(reader->a = reader->lib.archive_read_new()))
                return error_memory(e);
        reader->lib.archive_read_support_format_tar(reader->a);
        reader->lib.archive_read_support_filter_zstd(reader->a);
        if (reader->lib.archive_read_open(reader->a, reader, NULL, on_read, NULL) == ARCHIVE_OK)
                return 0;
        return read_failed(reader, e);
}

/* Appends data to reader->kept. Returns -EFBIG as soon as the total would exceed `max`. */
static int keep(struct reader *reader, const void *data, size_t size, size_t max) {
        char *kept;

        if (size > max - reader->size)
                return -EFBIG;
        if (!(kept = realloc(reader->kept, reader->size + size + 1)))
                return -ENOMEM;
        memcpy(kept + reader->size, data, size);
        reader->kept = kept;
        reader->size += size;
        kept[reader->size] = '\0';
        return 0;
}

static int read_data(struct reader *reader, size_t keep_max, const struct snapshot_visit *visit,
                     struct error *e) {
        char block[BLOCK];
        ssize_t n;
        int r = 0;

        reader->size = 0;
        while ((n = reader->lib.archive_read_data(reader->a, block, sizeof block)) > 0) {
                reader->bytes += (uint64_t)n;
                if (reader->bytes > max_bytes)
                        return bad(reader, e, "%s in the snapshot is larger than any etcd database",
                                   reader->name);
                snapshot_sums_feed(reader->sums, block, (size_t)n);
                if (keep_max)
                        r = keep(reader, block, (size_t)n, keep_max);
                if (r == -EFBIG)
                        return bad(reader, e, "%s in the snapshot is too large", reader->name);
                if (r == 0 && visit)
                        r = visit->data(visit->userdata, block, (size_t)n, e);
                if (r < 0)
                        return r == -ENOMEM ? error_memory(e) : r;
        }
        if (n < 0)
                return read_failed(reader, e);
        return 0;
}

static int read_metadata(struct reader *reader, struct error *e) {
        struct snapshot_metadata unused;
        int r;

        if (strcmp(reader->name, SNAPSHOT_METADATA) != 0)
                return not_a_snapshot(reader, e);
        if ((r = read_data(reader, SNAPSHOT_FILE_MAX, NULL, e)) < 0)
                return r;
        reader->has_metadata = true;
        r = snapshot_metadata_read(reader->kept ? reader->kept : "", reader->size, &unused);
        if (r == -EPROTO)
                return error_file(e, r, reader->source.name,
                                  "the snapshot was written by a newer release of triarch. Use that release "
                                  "to read it");
        if (r < 0)
                return bad(reader, e, SNAPSHOT_METADATA " in the snapshot is invalid");
        return 0;
}

/* Passes the metadata to the visitor like any other member. */
static int visit_metadata(const struct reader *reader, const struct snapshot_member *m, struct error *e) {
        const struct snapshot_visit *v = reader->visit;
        int r = v->begin(v->userdata, m, e);

        if (r == 0 && reader->size)
                r = v->data(v->userdata, reader->kept, reader->size, e);
        if (r < 0)
                return r;
        return v->end(v->userdata, e);
}

static int verify_checksums(struct reader *reader, struct error *e) {
        CLEANUP(freep) char *ours = strdup(snapshot_sums_text(reader->sums));
        int r;

        if (!ours)
                return error_memory(e);
        if ((r = read_data(reader, SNAPSHOT_SUMS_MAX + SNAPSHOT_NAME_MAX, NULL, e)) < 0)
                return r;
        reader->ended = true;
        if (reader->kept && strlen(ours) == reader->size && !memcmp(ours, reader->kept, reader->size))
                return 0;
        return bad(reader, e,
                   "the snapshot is modified or damaged: its content does not "
                   "match " SNAPSHOT_SUMS);
}

static int verify_index(struct reader *reader, struct error *e) {
        char ours[SNAPSHOT_INDEX_SIZE];
        int r = read_data(reader, sizeof ours, NULL, e);

        if (r < 0)
                return r;
        if (snapshot_sums_index(reader->sums, ours) < 0)
                return error_memory(e);
        if (reader->size == sizeof ours && !memcmp(ours, reader->kept, sizeof ours))
                return 0;
        return bad(reader, e,
                   "the snapshot is modified or damaged: the names or modes of its files do not "
                   "match " SNAPSHOT_INDEX);
}

static int read_content(struct reader *reader, const struct snapshot_member *m, struct error *e) {
        const struct snapshot_visit *v = reader->visit;
        int r;

        /* The metadata comes first, so that no visitor sees a file of an unknown format. */
        if (!reader->has_metadata) {
                if ((r = read_metadata(reader, e)) < 0)
                        return r;
                return visit_metadata(reader, m, e);
        }
        if (!strcmp(reader->name, SNAPSHOT_INDEX))
                return verify_index(reader, e);
        if ((r = v->begin(v->userdata, m, e)) < 0 || (r = read_data(reader, 0, v, e)) < 0)
                return r;
        return v->end(v->userdata, e);
}

static int read_member(struct reader *reader, const struct snapshot_member *m, struct error *e) {
        int r;

        assert(!reader->ended); /* next() accepts nothing after the checksums */
        if (reader->has_metadata && !strcmp(reader->name, SNAPSHOT_SUMS))
                return verify_checksums(reader, e);
        if ((r = read_content(reader, m, e)) < 0)
                return r;
        if (snapshot_sums_member(reader->sums, reader->name, m->mode) < 0)
                return bad(reader, e, "the snapshot contains too many files");
        return 0;
}

/* Reads the next header. Returns 1 for a member, 0 at the end, or a negative errno. */
static int next(struct reader *reader, struct snapshot_member *ret, struct error *e) {
        struct archive_entry *entry;
        int found = reader->lib.archive_read_next_header(reader->a, &entry);
        const char *name;

        if (found == ARCHIVE_EOF)
                return 0;
        if (found != ARCHIVE_OK)
                return read_failed(reader, e);
        name = reader->lib.archive_entry_pathname(entry);
        if (reader->ended || !name || !snapshot_name_valid(name) ||
            reader->lib.archive_entry_hardlink(entry) ||
            reader->lib.archive_entry_filetype(entry) != AE_IFREG) {
                if (reader->has_metadata)
                        return bad(reader, e,
                                   "the snapshot was modified: it contains an unexpected archive entry");
                return not_a_snapshot(reader, e);
        }
        snprintf(reader->name, sizeof reader->name, "%s", name);
        *ret = (struct snapshot_member){ .name = reader->name,
                                         .mode = reader->lib.archive_entry_perm(entry) & 0777,
                                         .size = (uint64_t)reader->lib.archive_entry_size(entry) };
        return 1;
}

static int read_all(struct reader *reader, struct error *e) {
        struct snapshot_member m = { 0 };
        int r;

        while ((r = next(reader, &m, e)) > 0)
                if ((r = read_member(reader, &m, e)) < 0)
                        return r;
        if (r < 0)
                return r;
        if (!reader->has_metadata)
                return not_a_snapshot(reader, e);
        if (reader->ended)
                return 0;
        return bad(reader, e, "the snapshot is truncated");
}

int snapshot_read_memory(const void *data, size_t size, const char *name, const uint8_t *key,
                         const struct snapshot_visit *visit, struct error *e) {
        CLEANUP(reader_done) struct reader reader = { .visit = visit, .source.fd = -1 };
        int r = begin(&reader, name, data, size, key, e);

        if (r < 0)
                return r;
        return read_all(&reader, e);
}

int snapshot_read(const char *path, const uint8_t *key, const struct snapshot_visit *visit, struct error *e) {
        return snapshot_read_memory(NULL, 0, path, key, visit, e);
}

/* ---- decryption without parsing ---- */

int snapshot_unseal(const char *path, const uint8_t key[PKI_X25519_SIZE], struct snapshot_out *out,
                    struct error *e) {
        CLEANUP(source_done) struct snapshot_source s = { .fd = -1 };
        const void *data;
        ssize_t n;
        int r = source_open(&s, path, NULL, 0, e);

        if (r < 0)
                return r;
        if (!s.sealed)
                return error_at(e, path, 0, 0, "the file is not encrypted");
        if ((r = source_unseal(&s, key, e)) < 0)
                return r;
        while ((n = source_next(&s, &data)) > 0)
                if (snapshot_out_write(out, data, (size_t)n) < 0)
                        return snapshot_out_error(out, e);
        if (n < 0)
                return source_error(&s, e);
        return 0;
}
