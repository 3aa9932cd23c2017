#include "agent/lifecycle/snapshot/pack.h"
#include "agent/base/common/archive_lib.h"
#include <errno.h>

struct snapshot_pack {
        struct archive_lib lib;
        struct archive *a;
        struct snapshot_out *out;
        struct snapshot_sums *sums;
        char name[SNAPSHOT_NAME_MAX]; /* of the current member; "" if there is none */
        unsigned mode;
        uint64_t left; /* bytes of it still to be written */
};

static la_ssize_t on_write(struct archive *archive, void *userdata, const void *data, size_t size) {
        struct snapshot_pack *p = userdata;

        (void)archive;
        return snapshot_out_write(p->out, data, size) == 0 ? (la_ssize_t)size : -1;
}

static int failed(const struct snapshot_pack *p, struct error *e) {
        const char *why = p->a ? p->lib.archive_error_string(p->a) : NULL;

        if (p->out->failed < 0)
                return snapshot_out_error(p->out, e);
        return error_file(e, -EIO, p->out->to->path, "failed to write: %s", why ? why : "out of memory");
}

int snapshot_pack_new(struct snapshot_out *out, struct snapshot_pack **ret, struct error *e) {
        CLEANUP(snapshot_pack_freep) struct snapshot_pack *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return error_memory(e);
        p->out = out;
        if ((r = archive_lib_load(&p->lib, e)) < 0)
                return r;
        if (snapshot_sums_new(&p->sums) < 0 || !(p->a = p->lib.archive_write_new()))
                return error_memory(e);
        if (p->lib.archive_write_set_format_pax_restricted(p->a) != ARCHIVE_OK ||
            p->lib.archive_write_add_filter_zstd(p->a) != ARCHIVE_OK ||
            p->lib.archive_write_set_bytes_in_last_block(p->a, 1) != ARCHIVE_OK ||
            p->lib.archive_write_open(p->a, p, NULL, on_write, NULL) != ARCHIVE_OK)
                return failed(p, e);
        *ret = TAKE_PTR(p);
        return 0;
}

static int end_member(struct snapshot_pack *p, struct error *e) {
        int r;

        if (!*p->name)
                return 0;
        if (p->left)
                return error_set(e, EXIT_FAILED, "failed to write the snapshot: %s is truncated", p->name);
        r = snapshot_sums_member(p->sums, p->name, p->mode);
        *p->name = '\0';
        return r < 0 ? error_errno(e, r, p->out->to->path, "failed to write") : 0;
}

static int put_header(struct snapshot_pack *p, const char *name, uint64_t size, unsigned mode, time_t mtime,
                      struct error *e) {
        int r = archive_lib_begin_file(&p->lib, p->a, name, size, mode, mtime);

        if (r == -ENOMEM)
                return error_memory(e);
        return r < 0 ? failed(p, e) : 0;
}

int snapshot_pack_member(struct snapshot_pack *p, const char *name, uint64_t size, unsigned mode,
                         time_t mtime, struct error *e) {
        int r = end_member(p, e);

        if (r < 0 || (r = put_header(p, name, size, mode, mtime, e)) < 0)
                return r;
        snprintf(p->name, sizeof p->name, "%s", name);
        p->mode = mode;
        p->left = size;
        return 0;
}

int snapshot_pack_data(struct snapshot_pack *p, const void *data, size_t size, struct error *e) {
        if (size > p->left)
                return error_set(e, EXIT_FAILED,
                                 "failed to write the snapshot: %s is larger than its declared size",
                                 p->name);
        snapshot_sums_feed(p->sums, data, size);
        p->left -= size;
        return size == 0 || p->lib.archive_write_data(p->a, data, size) == (la_ssize_t)size ? 0
                                                                                            : failed(p, e);
}

static int put_index(struct snapshot_pack *p, struct error *e) {
        char index[SNAPSHOT_INDEX_SIZE];
        int r;

        if (snapshot_sums_index(p->sums, index) < 0)
                return error_memory(e);
        if ((r = snapshot_pack_member(p, SNAPSHOT_INDEX, sizeof index, 0600, time(NULL), e)) < 0 ||
            (r = snapshot_pack_data(p, index, sizeof index, e)) < 0)
                return r;
        return end_member(p, e);
}

int snapshot_pack_end(struct snapshot_pack *p, struct error *e) {
        const char *text;
        size_t size;
        int r = end_member(p, e);

        if (r < 0 || (r = put_index(p, e)) < 0)
                return r;
        text = snapshot_sums_text(p->sums);
        size = strlen(text);
        if ((r = put_header(p, SNAPSHOT_SUMS, size, 0600, time(NULL), e)) < 0)
                return r;
        if (p->lib.archive_write_data(p->a, text, size) != (la_ssize_t)size ||
            p->lib.archive_write_close(p->a) != ARCHIVE_OK)
                return failed(p, e);
        return 0;
}

void snapshot_pack_free(struct snapshot_pack *p) {
        if (!p)
                return;
        if (p->a)
                p->lib.archive_write_free(p->a);
        archive_lib_unload(&p->lib);
        snapshot_sums_free(p->sums);
        free(p);
}
