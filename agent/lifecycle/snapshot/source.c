#include "agent/lifecycle/snapshot/source.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

enum { BLOCK = 1 << 16 };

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

int snapshot_source_open(struct snapshot_source *s, const char *name, const void *memory, size_t size,
                         struct error *e) {
        int r;

        *s = (struct snapshot_source){ .name = name, .fd = -1, .memory = memory, .size = size };
        if (!(s->block = malloc(BLOCK)))
                return error_memory(e);
        if (!memory && (r = open_file(s, e)) < 0)
                return r;
        while (s->n_head < sizeof s->head) {
                ssize_t n = read_raw(s, s->head + s->n_head, sizeof s->head - s->n_head);

                if (n < 0)
                        return error_errno(e, (int)n, name, "failed to read");
                if (n == 0)
                        break;
                s->n_head += (size_t)n;
        }
        s->sealed = s->n_head == sizeof s->head && pki_seal_to(s->head, s->to);
        return 0;
}

int snapshot_source_unseal(struct snapshot_source *s, const uint8_t *key, struct error *e) {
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
        return r < 0 ? snapshot_source_error(s, e) : 0;
}

ssize_t snapshot_source_next(struct snapshot_source *s, const void **ret) {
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

int snapshot_source_error(const struct snapshot_source *s, struct error *e) {
        if (s->failed == -EBADMSG)
                return error_file(
                        e, -EBADMSG, s->name,
                        "the snapshot is truncated or was modified after it was encrypted. Use another copy");
        return error_errno(e, s->failed, s->name, "failed to read");
}

void snapshot_source_done(struct snapshot_source *s) {
        pki_opener_free(s->opener);
        closep(&s->fd);
        secret_free_bytes(s->block, BLOCK);
        *s = (struct snapshot_source){ .fd = -1 };
}
