#include "agent/machine/bundle/store.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/machine/runtime/images.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define SHA256   "sha256:"
#define PENDING  "pending.json"
#define PREVIOUS "previous.json"

enum { WRITEBACK = 8 << 20 };

int store_of_machine(const char *root, struct store *ret, struct error *e) {
        ret->pending = false;
        if (snprintf(ret->dir, sizeof ret->dir, "%s" BUNDLE_STORE, root) >= (int)sizeof ret->dir)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        return 0;
}

/* The parent is private, as TRIARCH_STATE_DIR must be. The store itself is readable, because the bundle
 * service opens it and then gives up its privileges. */
int store_create(const struct store *s, struct error *e) {
        const char *slash = strrchr(s->dir, '/');
        char parent[PATH_MAX];
        int r = 0;

        snprintf(parent, sizeof parent, "%.*s", slash ? (int)(slash - s->dir) : 0, s->dir);
        if (*parent)
                r = file_mkdir_p(parent, 0700);
        if (r >= 0)
                r = file_mkdir_p(s->dir, 0755);
        if (r < 0)
                return error_errno(e, r, s->dir, "failed to create the directory");
        return 0;
}

static const char *file_name(const char *name) {
        return strncmp(name, SHA256, strlen(SHA256)) ? name : name + strlen(SHA256);
}

const char *store_path(const struct store *s, const char *name, char out[PATH_MAX]) {
        snprintf(out, PATH_MAX, "%s/%.100s", s->dir, file_name(name));
        return out;
}

bool store_has(const struct store *s, const char *digest) {
        char path[PATH_MAX];

        return access(store_path(s, digest, path), F_OK) == 0;
}

static int load_file(const struct store *s, const char *name, struct bundle *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;
        int r = file_read(store_path(s, name, path), BUNDLE_MAX_MANIFEST, &text, &size);

        *ret = (struct bundle){ 0 };
        if (r < 0)
                return error_errno(e, r, path, "failed to read");
        return bundle_parse(text, size, path, ret, e);
}

int store_load(const struct store *s, const char *version_or_id, struct bundle *ret, struct error *e) {
        char name[OCI_DIGEST + 8];

        snprintf(name, sizeof name, "%.71s%s", version_or_id, oci_digest_valid(version_or_id) ? "" : ".json");
        return load_file(s, name, ret, e);
}

bool store_machine_has(const char *root, const char *version_or_id) {
        CLEANUP(bundle_done) struct bundle b = { 0 };
        struct error unused;
        struct store store;

        return store_of_machine(root, &store, &unused) == 0 &&
               store_load(&store, version_or_id, &b, &unused) == 0;
}

int store_commit(const struct store *s, const struct bundle *b, struct error *e) {
        char name[sizeof b->version + 8], path[PATH_MAX];
        int r;

        snprintf(name, sizeof name, "%s.json", b->version);
        if ((r = file_write_text(store_path(s, b->id, path), 0644, b->text)) < 0 ||
            (r = file_write_text(store_path(s, s->pending ? PENDING : name, path), 0644, b->text)) < 0)
                return error_errno(e, r, path, "failed to write");
        return 0;
}

int store_select(const struct store *s, const char *id, struct error *e) {
        CLEANUP(bundle_done) struct bundle b = { 0 }, now = { 0 };
        char path[PATH_MAX];
        int r;

        if ((r = store_load(s, id, &b, e)) < 0)
                return r;
        r = store_load(s, b.version, &now, e);
        if (r == 0 && !strcmp(now.id, id))
                return 0; /* already selected */
        if (now.text) {
                if ((r = file_write_text(store_path(s, PREVIOUS, path), 0644, now.text)) < 0)
                        return error_errno(e, r, path, "failed to write");
        }
        if ((r = store_commit(s, &b, e)) < 0)
                return r;
        store_prune(s, NULL);
        return 0;
}

/* Adds the file names of a bundle to the set `used`, if `name` is the manifest of a version to keep. */
static void mark_used(const struct store *s, const char *name, const char *const *keep, json_t *used) {
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const char *dot = strrchr(name, '.');
        struct error unused;

        if (!dot || strcmp(dot, ".json") != 0 || load_file(s, name, &b, &unused) < 0)
                return;
        while (keep && *keep && strcmp(*keep, b.version) != 0)
                keep++;
        if (keep && !*keep)
                return;
        json_object_set_new(used, name, json_true());
        json_object_set_new(used, file_name(b.id), json_true());
        for (size_t i = 0; i < b.n_files; i++)
                json_object_set_new(used, file_name(b.files[i].digest), json_true());
}

/* Manifests go first, so that an interruption never leaves a bundle without its files. */
void store_prune(const struct store *s, const char *const *keep) {
        CLEANUP(jread_decref) json_t *used = json_object();
        CLEANUP(closedirp) DIR *d = opendir(s->dir);
        const struct dirent *x;

        if (!d || !used)
                return;
        while ((x = readdir(d)))
                mark_used(s, x->d_name, keep, used);
        for (int pass = 0; pass < 2; pass++)
                for (rewinddir(d); (x = readdir(d));)
                        if ((pass || strstr(x->d_name, ".json")) && !json_object_get(used, x->d_name))
                                unlinkat(dirfd(d), x->d_name, 0);
        rmdir(s->dir);
}

int store_check_space(const char *path, uint64_t bytes, struct error *e) {
        char dir[PATH_MAX], need[24], have[24], *slash;
        struct statvfs fs;

        snprintf(dir, sizeof dir, "%s", path);
        while (statvfs(*dir ? dir : "/", &fs) < 0) {
                if (!(slash = strrchr(dir, '/')))
                        return 0; /* unknown: a write reports a full disk itself */
                *slash = '\0';
        }
        if (bytes <= (uint64_t)fs.f_bavail * fs.f_frsize)
                return 0;
        return error_file(e, -ENOSPC, path,
                          "not enough disk space: %s is needed, but only %s is free. Free up space, then run "
                          "the command again",
                          images_size(bytes, need), images_size((uint64_t)fs.f_bavail * fs.f_frsize, have));
}

uint64_t store_lacks(const struct store *s, const char *digest, uint64_t size) {
        char name[OCI_DIGEST + 8], path[PATH_MAX];
        struct stat st;

        if (store_has(s, digest))
                return 0;
        snprintf(name, sizeof name, "%s.part", digest);
        if (stat(store_path(s, name, path), &st) < 0 || (uint64_t)st.st_size > size)
                return size;
        return size - (uint64_t)st.st_size;
}

uint64_t store_missing_bytes(const struct store *s, const struct bundle *b) {
        uint64_t bytes = 0;

        for (size_t i = 0; i < b->n_files; i++)
                bytes += store_has(s, b->files[i].digest) ? 0 : b->files[i].size;
        return bytes;
}

int64_t store_pump(int from, int to, struct oci_hash *hash) {
        char block[STORE_BLOCK];
        int64_t total = 0;
        ssize_t n;
        int r;

        while ((n = read(from, block, sizeof block)) > 0) {
                if (hash)
                        oci_hash_feed(hash, block, (size_t)n);
                if (to >= 0) {
                        if ((r = file_write_all(to, block, (size_t)n)) < 0)
                                return r;
                }
                total += n;
        }
        return n < 0 ? -errno : total;
}

static int write_failed(const struct store_part *p, int r, struct error *e) {
        return error_file(e, r, p->store->dir, "failed to write: %s%s", strerror(-r),
                          r == -ENOSPC ? ". Free up space, then run the command again" : "");
}

int store_part_begin(struct store_part *p, const struct store *s, const char *digest, struct error *e) {
        char name[OCI_DIGEST + 8];
        int64_t size;

        *p = (struct store_part){ .store = s, .fd = -1 };
        snprintf(p->digest, sizeof p->digest, "%s", digest ? digest : "");
        snprintf(name, sizeof name, "%s.part", digest ? p->digest : "new");
        if (oci_hash_new(&p->hash) < 0)
                return error_memory(e);
        p->fd = open(store_path(s, name, p->path), O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC,
                     0644);
        if (p->fd < 0 || fchmod(p->fd, 0644) < 0)
                return write_failed(p, -errno, e);
        if (flock(p->fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
                closep(&p->fd);
                p->fd = -1;
                return error_file(e, -EBUSY, s->dir,
                                  "another triarch command is writing here. Wait until it has finished");
        }
        if (!digest)
                return store_part_restart(p, e);
        if ((size = store_pump(p->fd, -1, p->hash)) < 0)
                return error_errno(e, (int)size, p->path, "failed to read");
        p->size = (uint64_t)size;
        return 0;
}

int store_part_restart(struct store_part *p, struct error *e) {
        char unused[OCI_DIGEST];

        oci_hash_end(p->hash, unused);
        p->size = 0;
        return ftruncate(p->fd, 0) < 0 ? write_failed(p, -errno, e) : 0;
}

int store_part_write(struct store_part *p, const void *data, size_t size, struct error *e) {
        int r = file_write_all(p->fd, data, size);

        oci_hash_feed(p->hash, data, size);
        p->size += size;
        /* The disk works meanwhile, which shortens the final fsync() and those of etcd. */
        if (p->size % WRITEBACK < size)
                (void)sync_file_range(p->fd, 0, (off_t)(p->size - p->size % WRITEBACK),
                                      SYNC_FILE_RANGE_WRITE);
        return r < 0 ? write_failed(p, r, e) : 0;
}

int store_part_copy(struct store_part *p, int fd, const char *name, struct error *e) {
        int64_t n = store_pump(fd, p->fd, p->hash);

        if (n < 0)
                return error_errno(e, (int)n, name, "failed to copy the file to %s", p->store->dir);
        p->size += (uint64_t)n;
        return 0;
}

int store_part_end(struct store_part *p, struct error *e) {
        char found[OCI_DIGEST], path[PATH_MAX];
        int r;

        oci_hash_end(p->hash, found);
        if (*p->digest && strcmp(found, p->digest) != 0)
                return (r = store_part_restart(p, e)) < 0 ? r : -EBADMSG;
        memcpy(p->digest, found, sizeof found);
        /* store_commit() syncs the directory. */
        if (fsync(p->fd) < 0 || rename(p->path, store_path(p->store, found, path)) < 0)
                return write_failed(p, -errno, e);
        *p->path = '\0';
        return 0;
}

void store_part_done(struct store_part *p) {
        if (p->fd >= 0 && *p->path && (!*p->digest || !p->size)) /* nothing to resume */
                unlink(p->path);
        closep(&p->fd);
        oci_hash_free(p->hash);
        *p = (struct store_part)STORE_PART;
}
