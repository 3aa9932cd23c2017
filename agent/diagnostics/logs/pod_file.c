#include "agent/diagnostics/logs/pod_file.h"
#include "agent/base/util/file.h"
#include "agent/diagnostics/logs/stamp.h"
#include <errno.h>
#include <sys/stat.h>
#include <zlib.h>

enum {
        BLOCK = 4096,
        MARGIN = 16 * 1024, /* is read on both sides of a window, for steps that are too small to sample */
        BUFFER = 64 * 1024,
        SMALL_FILE = 256 * 1024,  /* is read completely, which takes a millisecond */
        SAMPLE_MAX = 1024 * 1024, /* how far to look for a timestamp */
        GZIP_WINDOW = MAX_WBITS + 16,
};

int pod_file_open(const char *path, struct pod_file *ret) {
        CLEANUP(closep) int fd = file_open(path);
        const char *dot = strrchr(path, '.');
        struct stat st;

        if (fd < 0)
                return fd;
        if (fstat(fd, &st) < 0)
                return -errno;
        *ret = (struct pod_file){ fd, dot && !strcmp(dot, ".gz"), st.st_size, LOG_FOREVER };
        if (st.st_mtim.tv_sec >= 0 && st.st_mtim.tv_sec < LOG_FOREVER / LOG_SECOND)
                ret->modified_ns = st.st_mtim.tv_sec * LOG_SECOND + st.st_mtim.tv_nsec;
        fd = -1;
        return 0;
}

void pod_file_close(struct pod_file *f) {
        closep(&f->fd);
        f->fd = -1;
}

/* ---- bytes ---- */

struct input {
        const struct pod_file *file;
        off_t at;
        z_stream z;
        bool inflating, in_member; /* a gzip file is a series of members (RFC 1952) */
        unsigned char block[BLOCK];
};

static void input_done(struct input *in) {
        if (in->inflating)
                inflateEnd(&in->z);
}

static ssize_t read_raw(struct input *in, void *out, size_t size) {
        ssize_t n = in->at < in->file->size ? pread(in->file->fd, out, size, in->at) : 0;

        if (n < 0)
                return -errno;
        in->at += n;
        return n;
}

static ssize_t read_compressed(struct input *in, char *out, size_t size) {
        if (!in->inflating && inflateInit2(&in->z, GZIP_WINDOW) != Z_OK)
                return -ENOMEM;
        in->inflating = true;
        in->z.next_out = (unsigned char *)out;
        in->z.avail_out = (unsigned)size;
        while (in->z.avail_out == size) {
                ssize_t n = in->z.avail_in ? (ssize_t)in->z.avail_in : read_raw(in, in->block, BLOCK);
                int r;

                if (n < 0 || (n == 0 && !in->in_member))
                        return n;
                if (!in->z.avail_in)
                        in->z.next_in = in->block, in->z.avail_in = (unsigned)n;
                r = inflate(&in->z, Z_NO_FLUSH);
                in->in_member = r != Z_STREAM_END;
                if (r == Z_STREAM_END)
                        inflateReset(&in->z);
                else if (r != Z_OK && in->z.avail_out == size) /* otherwise the next call fails again */
                        return -EBADMSG;
        }
        return (ssize_t)(size - in->z.avail_out);
}

/* Returns the number of bytes read, which is 0 at the end of the file. */
static ssize_t input_read(struct input *in, char *out, size_t size) {
        return in->file->compressed ? read_compressed(in, out, size) : read_raw(in, out, size);
}

/* ---- samples ---- */

struct sample {
        off_t at; /* where the line begins */
        int64_t time_ns;
};

/* Finds the first line with a timestamp that begins at or after an offset of a plain file. */
static bool sample_at(const struct pod_file *f, off_t offset, struct sample *ret) {
        char block[BLOCK / 4];
        const off_t step = sizeof block - LOG_STAMP_SIZE; /* a timestamp may cross the end of a block */

        for (off_t at = offset > 0 ? offset - 1 : 0; at < f->size && at - offset < SAMPLE_MAX; at += step) {
                ssize_t n = pread(f->fd, block, sizeof block, at);

                if (n <= 0)
                        return false;
                ret->at = 0;
                if (offset == 0 && at == 0 && log_stamp_parse(block, (size_t)n, &ret->time_ns))
                        return true;
                for (const char *s = block, *end = block + n; (s = memchr(s, '\n', (size_t)(end - s)));) {
                        ret->at = at + (++s - block);
                        if (log_stamp_parse(s, (size_t)(end - s), &ret->time_ns))
                                return true;
                }
        }
        return false;
}

int pod_file_first(const struct pod_file *f, int64_t *ret_ns) {
        CLEANUP(input_done) struct input in = { .file = f };
        char head[LOG_STAMP_SIZE];
        struct sample first;
        ssize_t n = input_read(&in, head, sizeof head);

        if (n < 0)
                return (int)n;
        if (log_stamp_parse(head, (size_t)n, ret_ns))
                return 0;
        if (f->compressed || !sample_at(f, 0, &first))
                return -ENODATA;
        *ret_ns = first.time_ns;
        return 0;
}

off_t pod_file_tail(const struct pod_file *f, off_t bytes) {
        struct sample s;

        if (f->size <= bytes)
                return 0;
        return sample_at(f, f->size - bytes, &s) ? s.at : f->size - bytes;
}

/* Returns the offset of a line before time_ns that is close to that time, or 0. */
static off_t bisect(const struct pod_file *f, int64_t time_ns) {
        off_t low = 0, high = f->size;

        while (high - low > BLOCK) {
                off_t middle = low + (high - low) / 2;
                struct sample s;

                if (sample_at(f, middle, &s) && s.at < high && s.time_ns < time_ns)
                        low = s.at;
                else
                        high = middle;
        }
        return low;
}

/* Tells whether the timestamps increase up to an offset, where the time is at most time_ns. */
static bool ordered_before(const struct pod_file *f, off_t offset, int64_t time_ns) {
        for (off_t distance = BLOCK, at = offset; at > 0; distance *= 2) {
                struct sample s;

                at = offset > distance ? offset - distance : 0;
                if (!sample_at(f, at, &s) || s.at > offset)
                        continue;
                if (s.time_ns > time_ns + LOG_TOLERANCE_NS)
                        return false;
                time_ns = s.time_ns;
        }
        return true;
}

/* Tells whether the timestamps increase from an offset. The modification time stands for the last line. */
static bool ordered_after(const struct pod_file *f, off_t offset, int64_t time_ns) {
        for (off_t distance = 0, at = offset; at < f->size - BLOCK; distance = distance * 2 + BLOCK) {
                struct sample s;

                at = offset + distance < f->size - BLOCK ? offset + distance : f->size - BLOCK;
                if (!sample_at(f, at, &s))
                        continue;
                if (s.time_ns < time_ns - LOG_TOLERANCE_NS)
                        return false;
                time_ns = s.time_ns;
        }
        return f->modified_ns >= time_ns - LOG_TOLERANCE_NS;
}

/* ---- lines ---- */

/* Parses the file from an offset. Stops after *until_ns if the rest of the file is in order; NULL: never. */
static int parse_from(const struct pod_file *f, off_t from, const int64_t *until_ns, struct cri_parser *p) {
        CLEANUP(input_done) struct input in = { .file = f, .at = from };
        CLEANUP(freep) char *buffer = malloc(BUFFER);
        size_t have = 0, used;
        unsigned late = 0; /* consecutive reads that ended after the window */
        ssize_t n = 0;
        int r;

        if (!buffer)
                return -ENOMEM;
        if (from > 0 && (r = cri_parser_flush(p)) < 0)
                return r;
        do {
                n = input_read(&in, buffer + have, BUFFER - have < MARGIN ? BUFFER - have : MARGIN);
                have += n > 0 ? (size_t)n : 0;
                if ((r = cri_parser_feed(p, buffer, have, n <= 0 || have == BUFFER, &used)) < 0)
                        return r;
                memmove(buffer, buffer + used, have -= used);
                late = until_ns && p->timed && p->time_ns >= *until_ns + LOG_TOLERANCE_NS ? late + 1 : 0;
                if (late > 1) {
                        if (ordered_after(f, in.at - (off_t)have, p->time_ns))
                                break;
                        until_ns = NULL;
                }
        } while (n > 0);
        r = n != 0 || p->open ? cri_parser_flush(p) : 0;
        return n < 0 ? (int)n : r;
}

int pod_file_read(const struct pod_file *f, off_t from, struct cri_parser *p) {
        return parse_from(f, from, NULL, p);
}

int pod_file_read_window(const struct pod_file *f, int64_t since_ns, const int64_t *until_ns,
                         struct cri_parser *p) {
        struct sample start;
        off_t from;

        if (f->compressed || f->size <= SMALL_FILE)
                return parse_from(f, 0, NULL, p);
        if ((from = bisect(f, since_ns - LOG_TOLERANCE_NS)) <= MARGIN)
                return parse_from(f, 0, until_ns, p);
        if (!sample_at(f, from - MARGIN, &start) || start.time_ns > since_ns ||
            !ordered_before(f, start.at, start.time_ns))
                return parse_from(f, 0, NULL, p);
        return parse_from(f, start.at, until_ns, p);
}
