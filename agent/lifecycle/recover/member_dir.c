/* The member directory of the recovered etcd. The WAL has one entry, which adds the member, and a Raft
 * snapshot covers that entry. Without the snapshot, a joining member would receive the log from its
 * beginning instead of the database, and would have no keys. Field numbers are those of etcd's raftpb,
 * walpb and snappb. */
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/recover/database_priv.h"
#include "agent/lifecycle/recover/wal.h"
#include <endian.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>

static char *text_of(json_t *o) {
        char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;

        json_decref(o);
        return text;
}

char *member_dir_json(const struct database_fresh *f) {
        return text_of(json_pack("{s:I, s:[s], s:s}", "id", (json_int_t)f->member, "peerURLs", f->peer_url,
                                 "name", f->name));
}

/* Builds a message whose first three fields are these numbers. */
static struct pb_out numbers(uint64_t first, uint64_t second, uint64_t third) {
        struct pb_out o = { 0 };

        pb_number(&o, 1, first);
        pb_number(&o, 2, second);
        pb_number(&o, 3, third);
        return o;
}

static struct pb_out with(struct pb_out o, unsigned field, struct pb_out sub) {
        pb_sub(&o, field, &sub);
        return o;
}

/* ---- the WAL ---- */

/* Consumes `data`. */
static void append(struct wal *w, enum wal_record type, struct pb_out data) {
        w->failed |= data.failed;
        wal_append(w, type, data.data, data.size);
        pb_out_done(&data);
}

static int write_wal(FILE *file, const struct database *d, const struct database_fresh *f) {
        CLEANUP(freep) char *member = member_dir_json(f);
        struct pb_out add = numbers(0, 0, f->member);
        struct wal w = { .file = file, .failed = !member };

        (void)d;
        pb_text(&add, 4, member);
        append(&w, WAL_CRC, numbers(0, 0, 0));
        append(&w, WAL_METADATA, numbers(f->member, f->cluster, 0));
        append(&w, WAL_SNAPSHOT, numbers(0, 0, 0));
        append(&w, WAL_ENTRY, with(numbers(WAL_CHANGES_MEMBERS, FIRST, FIRST), 4, add));
        append(&w, WAL_STATE, numbers(FIRST, f->member, FIRST));
        append(&w, WAL_SNAPSHOT, with(numbers(FIRST, FIRST, 0), 3, numbers(f->member, 0, 0)));
        return w.failed ? -ENOMEM : 0;
}

/* ---- the Raft snapshot: etcd 3.5 and older read their members from the v2 store in it ---- */

static json_t *tree_value(const char *dir, const char *name, json_t *value) {
        CLEANUP(freep) char *text = text_of(value);

        return json_pack("{s:s++, s:s}", "Path", dir, "/", name, "Value", text);
}

static json_t *tree_dir(const char *path, json_t *children) {
        return json_pack("{s:s, s:o}", "Path", path, "Children", children);
}

static char *tree_text(const struct database_fresh *f) {
        char path[32];
        json_t *o;

        snprintf(path, sizeof path, "/0/members/%" PRIx64, f->member);
        o = json_pack("{s:o, s:o}", "attributes",
                      tree_value(path, "attributes", json_pack("{s:s}", "name", f->name)), "raftAttributes",
                      tree_value(path, "raftAttributes", json_pack("{s:[s]}", "peerURLs", f->peer_url)));
        o = json_pack("{s:o}", strrchr(path, '/') + 1, tree_dir(path, o));
        o = json_pack("{s:o}", "members", tree_dir("/0/members", o));
        o = json_pack("{s:o, s:o}", "0", tree_dir("/0", o), "1", tree_dir("/1", json_object()));
        return text_of(json_pack("{s:o, s:i}", "Root", tree_dir("/", o), "CurrentVersion", 2));
}

static int write_snap(FILE *file, const struct database *d, const struct database_fresh *f) {
        CLEANUP(pb_out_done) struct pb_out framed = { 0 };
        CLEANUP(freep) char *tree = tree_text(f);
        struct pb_out snapshot = { 0 };

        (void)d;
        pb_text(&snapshot, 1, tree);
        snapshot = with(snapshot, 2, with(numbers(0, FIRST, FIRST), 1, numbers(f->member, 0, 0)));
        framed = with(numbers(wal_crc(0, snapshot.data, snapshot.size), 0, 0), 2, snapshot);
        if (!tree || framed.failed)
                return -ENOMEM;
        fwrite(framed.data, 1, framed.size, file);
        return 0;
}

uint64_t member_dir_wal_owner(struct span head) {
        enum { METADATA_NODE = 1 };

        for (size_t at = 0; at + sizeof(uint64_t) <= head.size;) {
                struct pb_value type = { 0 }, data = { 0 }, node = { 0 };
                uint64_t frame, size;

                memcpy(&frame, head.data + at, sizeof frame);
                frame = le64toh(frame);
                size = frame & (UINT64_MAX >> 8);
                at += sizeof frame;
                if (size > head.size - at)
                        break;
                if (pb_find(pb_in(head.data + at, size), WAL_FIELD_TYPE, &type) > 0 &&
                    type.number == WAL_METADATA &&
                    pb_find(pb_in(head.data + at, size), WAL_FIELD_DATA, &data) > 0)
                        return pb_find(pb_within(&data), METADATA_NODE, &node) > 0 ? node.number : 0;
                at += size + (frame >> 56 & 7);
        }
        return 0;
}

/* ---- the directory ---- */

static int write_db(FILE *file, const struct database *d, const struct database_fresh *f) {
        return database_write(d, f, fileno(file));
}

static const struct part {
        const char *name;
        int (*write)(FILE *file, const struct database *d,
                     const struct database_fresh *f); /* NULL: a directory */
} parts[] = {
        { "", NULL },
        { "snap", NULL },
        { "snap/db", write_db },
        { "snap/0000000000000001-0000000000000001.snap", write_snap },
        { "wal", NULL },
        { "wal/" MEMBER_DIR_WAL, write_wal },
};

static int make(const char *path, const struct part *p, const struct database *d,
                const struct database_fresh *f) {
        CLEANUP(fclosep) FILE *file = NULL;
        int r;

        if (!p->write)
                return file_mkdir_p(path, 0700);
        file = fopen(path, "wxe");
        if (!file || fchmod(fileno(file), 0600) < 0)
                return -errno;
        if ((r = p->write(file, d, f)) < 0)
                return r;
        return fflush(file) != 0 ? -errno : ferror(file) ? -EIO : 0;
}

/* Sets the owner, because etcd may not run as root, and syncs the file. */
static int chown_and_sync(const char *path, const struct stat *owner) {
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

        return fd < 0 || fchown(fd, owner->st_uid, owner->st_gid) < 0 || fsync(fd) < 0 ? -errno : 0;
}

int member_dir_write(const char *dir, const struct database *d, const struct database_fresh *f) {
        char path[PATH_MAX];
        struct stat owner;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
                if ((r = root_path_below(path, "", dir, parts[i].name)) < 0 ||
                    (r = make(path, &parts[i], d, f)) < 0)
                        return r;
        if (root_path_below(path, "", dir, "..") < 0 || stat(path, &owner) < 0)
                return -errno;
        for (size_t i = ARRAY_SIZE(parts); i-- > 0;)
                if ((r = root_path_below(path, "", dir, parts[i].name)) < 0 ||
                    (r = chown_and_sync(path, &owner)) < 0)
                        return r;
        return 0;
}

void member_dir_remove(const char *dir) {
        char path[PATH_MAX];

        for (size_t i = ARRAY_SIZE(parts); i-- > 0;)
                if (root_path_below(path, "", dir, parts[i].name) == 0)
                        (void)remove(path);
}
