/* The data directory of an etcd member as a source: this machine's, or the disk of a lost master. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/recover/source_priv.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>

int source_find_database(const char *dir, char ret[PATH_MAX], struct error *e) {
        static const char *const names[] = { "member/snap/db", "snap/db", "db" };

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                if (root_path_below(ret, "", dir, names[i]) < 0)
                        return error_errno(e, -ENAMETOOLONG, dir, "failed to read");
                if (access(ret, F_OK) == 0)
                        return 0;
                if (errno != ENOENT && errno != ENOTDIR)
                        return error_errno(e, -errno, ret, "failed to read");
        }
        return error_file(e, -ENOENT, dir, "member/snap/db not found");
}

/* Returns the ID of the member that wrote a database, or 0 if unknown. The database does not record it,
 * but the start of each WAL file does. */
static uint64_t read_member_id(const char *database) {
        CLEANUP(closedirp) DIR *dir = NULL;
        char path[PATH_MAX];

        if (snprintf(path, sizeof path, "%.*s../wal", (int)(strlen(database) - strlen("db")), database) >=
            PATH_MAX)
                return 0;
        if (!(dir = opendir(path)))
                return 0;
        for (const struct dirent *d; (d = readdir(dir));)
                if (!strcmp(strchrnul(d->d_name, '.'), ".wal")) {
                        CLEANUP(closep)
                        int fd = openat(dirfd(dir), d->d_name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
                        uint8_t head[256];
                        ssize_t n = fd < 0 ? -1 : read(fd, head, sizeof head);

                        return n < 0 ? 0 : member_dir_wal_owner((struct span){ head, (size_t)n });
                }
        return 0;
}

static int copy_file(const struct source *s, const char *path, struct error *e) {
        CLEANUP(closep) int fd = file_open(path);
        char block[1 << 16];
        struct stat before;
        ssize_t n;
        int r;

        if (fd < 0 || fstat(fd, &before) < 0)
                return error_errno(e, fd < 0 ? fd : -errno, path, "failed to read");
        while ((n = read(fd, block, sizeof block)) > 0)
                if ((r = source_append(s, block, (size_t)n, e)) < 0)
                        return r;
        return n < 0 ? error_errno(e, -errno, path, "failed to read")
                     : source_check_unchanged(fd, &before, path, e);
}

struct download {
        const struct source *source;
        struct error *e;
        int failed; /* errno of the scratch file */
};

static int on_size(void *userdata, uint64_t size) {
        (void)userdata;
        (void)size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size) {
        struct download *d = userdata;

        return d->failed = source_append(d->source, data, size, d->e);
}

/* Downloads the database from a running member. Leaves *ret unchanged if the member is not serving. */
static int download(const struct etcd_client *client, const char *name, struct source **ret,
                    struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        int r = source_new(SOURCE_MEMBER, name, &s, e);
        struct download d = { s, e, 0 };
        struct error unused;

        if (r < 0)
                return r;
        if (etcd_snapshot(client, &(struct etcd_snapshot_to){ on_size, on_data, &d }, &unused) < 0)
                return d.failed;
        *ret = TAKE_PTR(s);
        return 0;
}

int source_from_member(const struct etcd_client *client, const char *data_dir, struct source **ret,
                       struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        char path[PATH_MAX];
        struct stat st;
        bool has_file;
        int r = client ? download(client, data_dir, &s, e) : 0;

        if (r < 0)
                return r;
        /* After a download, the files only add the time and the member's ID. */
        r = source_find_database(data_dir, path, e);
        has_file = r == 0;
        if (!s) {
                if (!has_file)
                        return r;
                if ((r = source_new(SOURCE_MEMBER, data_dir, &s, e)) < 0)
                        return r;
                if ((r = copy_file(s, path, e)) < 0)
                        return r;
        }
        s->time_s = has_file && stat(path, &st) == 0 ? st.st_mtime : time(NULL);
        s->member = has_file ? read_member_id(path) : 0;
        if ((r = source_parse(s, e)) == 0)
                *ret = TAKE_PTR(s);
        return r;
}
