#include "agent/lifecycle/readdress/member.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/readdress/staged.h"
#include "agent/lifecycle/recover/wal.h"
#include "agent/lifecycle/snapshot/bolt.h"
#include <endian.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/param.h>

enum { FILE_MAX = 512 << 20, SECTOR = 512 };
/* Fields of raftpb.Entry, raftpb.ConfChange, snappb.Snapshot and raftpb.Snapshot. */
enum { ENTRY_TYPE = 1, ENTRY_DATA = 4, CHANGE_CONTEXT = 4, SNAP_CRC = 1, SNAP_DATA = 2, SNAPSHOT_STORE = 1 };

struct rewrite {
        struct mapping mapping;
        const struct bolt *bolt;
        struct bolt_out *out;
        struct wal wal;
        uint32_t old_crc;
};

static void rewrite_done(struct rewrite *w) {
        mapping_done(&w->mapping);
}

static char *map_span(const struct rewrite *w, const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup((const char *)data, size);

        return text ? mapping_apply(&w->mapping, text) : NULL;
}

/* Copies a message, and maps the text that the field numbers in `path` lead to. The path ends with 0. */
static int map_message(const struct rewrite *w, struct pb_in in, const unsigned *path, struct pb_out *out) {
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                CLEANUP(pb_out_done) struct pb_out sub = { 0 };
                CLEANUP(freep) char *text = NULL;

                if (!f.is_data) {
                        pb_number(out, f.field, f.number);
                } else if (f.field != path[0]) {
                        pb_bytes(out, f.field, f.data, f.size);
                } else if (path[1]) {
                        if ((r = map_message(w, pb_within(&f), path + 1, &sub)) < 0)
                                return r;
                        pb_sub(out, f.field, &sub);
                } else {
                        text = map_span(w, f.data, f.size);
                        out->failed |= !text;
                        pb_text(out, f.field, text);
                }
        }
        return r == 0 && out->failed ? -ENOMEM : r;
}

/* ---- the database ---- */

static int copy_key(void *userdata, struct span key, struct span value) {
        bolt_out_put(((struct rewrite *)userdata)->out, key, value);
        return 0;
}

static int map_key(void *userdata, struct span key, struct span value) {
        CLEANUP(freep) char *text = map_span(userdata, value.data, value.size);

        return text ? copy_key(userdata, key, span_of(text)) : -ENOMEM;
}

static int copy_bucket(void *userdata, struct span name, struct span bucket) {
        struct rewrite *w = userdata;
        int r = bolt_walk(w->bolt, bucket, span_compare(name, span_of("members")) ? copy_key : map_key, w);

        bolt_out_bucket(w->out, name);
        return r;
}

static int stage_database(const struct mapping *m, const char *path) {
        CLEANUP(staged_file_done) struct staged_file f = { .part = FILE_PART };
        CLEANUP(bolt_out_freep) struct bolt_out *out = NULL;
        CLEANUP(closep) int fd = file_open(path);
        struct bolt bolt;
        int r;

        if (fd < 0)
                return fd;
        if ((r = bolt_open(fd, &bolt)) < 0)
                return r;
        if ((r = staged_begin(&f, path)) < 0)
                return r;
        if ((r = bolt_out_new(f.part.fd, &out)) < 0)
                return r;
        r = bolt_buckets(&bolt, copy_bucket, &(struct rewrite){ .mapping = *m, .bolt = &bolt, .out = out });
        if (r < 0)
                return r;
        if ((r = bolt_out_end(out)) < 0)
                return r;
        return file_end(&f.part);
}

/* ---- Raft snapshots ---- */

/* Leaves a damaged snapshot as it is, because etcd skips it too. */
static int stage_snapshot(const struct rewrite *w, const char *path, struct pb_in in) {
        CLEANUP(pb_out_done) struct pb_out snapshot = { 0 }, framed = { 0 };
        struct pb_value crc, data;
        int r;

        if (pb_find(in, SNAP_CRC, &crc) <= 0 || pb_find(in, SNAP_DATA, &data) <= 0 ||
            wal_crc(0, data.data, data.size) != crc.number)
                return staged_discard(path);
        if ((r = map_message(w, pb_within(&data), (unsigned[]){ SNAPSHOT_STORE, 0 }, &snapshot)) < 0)
                return r;
        pb_number(&framed, SNAP_CRC, wal_crc(0, snapshot.data, snapshot.size));
        pb_sub(&framed, SNAP_DATA, &snapshot);
        return framed.failed ? -ENOMEM : staged_write(path, framed.data, framed.size);
}

/* ---- the WAL ---- */

static int copy_record(struct rewrite *w, struct pb_in record) {
        CLEANUP(pb_out_done) struct pb_out mapped = { 0 };
        struct pb_value type = { 0 }, crc = { 0 }, data = { 0 }, kind = { 0 };
        int r;

        if (pb_find(record, WAL_FIELD_TYPE, &type) <= 0 || pb_find(record, WAL_FIELD_CRC, &crc) < 0 ||
            pb_find(record, WAL_FIELD_DATA, &data) < 0)
                return -EBADMSG;
        if (type.number == WAL_CRC && !w->old_crc) /* etcd has deleted the earlier files */
                w->old_crc = w->wal.crc = (uint32_t)crc.number;
        w->old_crc = wal_crc(w->old_crc, data.data, data.size);
        if (w->old_crc != crc.number)
                return -EBADMSG;
        if (type.number == WAL_ENTRY && pb_find(pb_within(&data), ENTRY_TYPE, &kind) > 0 &&
            kind.number == WAL_CHANGES_MEMBERS) {
                if ((r = map_message(w, pb_within(&data), (unsigned[]){ ENTRY_DATA, CHANGE_CONTEXT, 0 },
                                     &mapped)) < 0)
                        return r;
                data = (struct pb_value){ .data = mapped.data, .size = mapped.size };
        }
        wal_append(&w->wal, type.number, data.data, data.size);
        return w->wal.failed ? -ENOMEM : 0;
}

/* Tells whether an intact record begins here, whatever length its frame claims. */
static bool is_intact(struct pb_in in, uint32_t crc_before) {
        struct pb_value type, crc, data;

        return pb_next(&in, &type) > 0 && pb_next(&in, &crc) > 0 && pb_next(&in, &data) > 0 &&
               wal_crc(crc_before, data.data, data.size) == crc.number;
}

/* Tells whether the disk never wrote a part of the record: its end, or a sector that has only zeros. */
static bool is_torn(struct span file, size_t at, uint64_t end, uint32_t crc_before) {
        static const uint8_t zeros[SECTOR];

        if (at == sizeof(uint64_t) || is_intact(pb_in(file.data + at, file.size - at), crc_before))
                return false;
        if (end > file.size)
                return true;
        for (size_t n; at < end; at += n) {
                n = MIN(end - at, SECTOR - at % SECTOR);
                if (!memcmp(file.data + at, zeros, n))
                        return true;
        }
        return false;
}

static int copy_records(struct rewrite *w, struct span file, bool last) {
        uint64_t frame, size, padded;
        int r;

        for (size_t at = sizeof frame; at <= file.size; at += padded + sizeof frame) {
                const uint32_t crc = w->old_crc;

                memcpy(&frame, file.data + at - sizeof frame, sizeof frame);
                if (!(frame = le64toh(frame))) /* the rest is preallocated */
                        break;
                size = frame & UINT64_MAX >> 8;
                padded = size + (frame >> 56 & 7);
                r = padded > file.size - at ? -EBADMSG : copy_record(w, pb_in(file.data + at, size));
                if (r == -EBADMSG && last && is_torn(file, at, at + padded, crc))
                        return 0;
                if (r < 0)
                        return r;
        }
        return 0;
}

static int stage_wal(struct rewrite *w, const char *path, struct span file, bool last) {
        CLEANUP(staged_file_done) struct staged_file f = { .part = FILE_PART };
        CLEANUP(fclosep) FILE *out = NULL;
        int r = staged_begin(&f, path);

        if (r < 0)
                return r;
        if (!(w->wal.file = out = fdopen(fcntl(f.part.fd, F_DUPFD_CLOEXEC, 0), "w")))
                return -errno;
        if ((r = copy_records(w, file, last)) < 0)
                return r;
        return fflush(out) != 0 ? -errno : ferror(out) ? -EIO : file_end(&f.part);
}

/* ---- the directories ---- */

/* Lists the files, with the WAL last and in its order. A database that the leader has sent is N.snap.db. */
static int list_files(const struct member_dirs *dirs, glob_t *ret, struct error *e) {
        char db[PATH_MAX], snap[PATH_MAX], wal[PATH_MAX];

        if (root_path(db, dirs->data, "/member/snap/*db") < 0 ||
            root_path(snap, dirs->data, "/member/snap/*.snap") < 0 ||
            root_path(wal, dirs->wal, "/*.wal") < 0 || glob(db, GLOB_ERR, NULL, ret) != 0 ||
            glob(snap, GLOB_APPEND, NULL, ret) == GLOB_NOSPACE ||
            glob(wal, GLOB_ERR | GLOB_APPEND, NULL, ret) != 0)
                return error_file(e, -ENOENT, dirs->data, "failed to find etcd's database and WAL");
        return 0;
}

static int stage_file(struct rewrite *w, const char *path, bool last) {
        CLEANUP(freep) char *data = NULL;
        size_t size;
        int r;

        if (text_has_suffix(path, "db"))
                return stage_database(&w->mapping, path);
        if ((r = file_read(path, FILE_MAX, &data, &size)) < 0)
                return r;
        return text_has_suffix(path, ".snap")
                       ? stage_snapshot(w, path, pb_in(data, size))
                       : stage_wal(w, path, (struct span){ (uint8_t *)data, size }, last);
}

/* etcd replays old configuration changes, and rejects one whose URL another member had at that time. With a
 * permutation, each has its original result, even if a new address once belonged to a removed member. */
int member_stage(const struct member_dirs *dirs, const struct mapping *m, struct error *e) {
        CLEANUP(rewrite_done) struct rewrite w = { 0 };
        CLEANUP(globfree) glob_t files = { 0 };
        int r = mapping_permutation(m, &w.mapping) < 0 ? error_memory(e) : list_files(dirs, &files, e);

        for (size_t i = 0; r == 0 && i < files.gl_pathc; i++) {
                r = stage_file(&w, files.gl_pathv[i], i + 1 == files.gl_pathc);
                if (r == -EBADMSG)
                        error_file(e, r, files.gl_pathv[i],
                                   "this file of etcd is damaged. Use --cancel on all masters, then move the "
                                   "others with --lost");
                else if (r < 0)
                        error_errno(e, r, files.gl_pathv[i], "failed to write a copy with the new addresses");
        }
        return r;
}

static int each_file(const struct member_dirs *dirs, int (*fn)(const char *path), struct error *e) {
        CLEANUP(globfree) glob_t files = { 0 };
        int r = list_files(dirs, &files, e);

        for (size_t i = 0; r == 0 && i < files.gl_pathc; i++)
                if ((r = fn(files.gl_pathv[i])) < 0)
                        error_errno(e, r, files.gl_pathv[i], "failed to rename or remove its new copy");
        return r;
}

int member_commit(const struct member_dirs *dirs, struct error *e) {
        return each_file(dirs, staged_commit, e);
}

int member_discard(const struct member_dirs *dirs, struct error *e) {
        return each_file(dirs, staged_discard, e);
}
