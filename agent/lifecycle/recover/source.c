/* The scratch file of a source, and the test restore. */
#include "agent/lifecycle/recover/source_priv.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/param.h>
#include <sys/statvfs.h>

enum { RESERVE_BYTES = 256 << 20, RESERVE_PERCENT = 5 }; /* the smaller one stays free */

DEFINE_CLEANUP(EVP_MD_CTX *, EVP_MD_CTX_free)

void source_free(struct source *s) {
        if (!s)
                return;
        for (struct source_file *f; (f = s->files); free(f)) {
                s->files = f->next;
                secret_free_bytes(f->text, f->size);
        }
        database_done(&s->db);
        closep(&s->fd);
        free(s);
}

const struct source_file *source_file(const struct source *s, const char *path) {
        const struct source_file *f = s->files;

        while (f && strcmp(f->path, path) != 0)
                f = f->next;
        return f;
}

bool source_is_corrupt(const struct source *s) {
        for (size_t i = 0; i < s->db.n_corrupt; i++)
                if (s->member && s->db.corrupt[i] == s->member)
                        return true;
        return false;
}

/* ---- the scratch file ---- */

static const char *scratch_dir(void) {
        const char *dir = getenv("TMPDIR");

        return dir && *dir ? dir : "/var/tmp";
}

static int scratch_failed(const struct source *s, int r, struct error *e) {
        if (r == -ENOMEM)
                return error_memory(e);
        return error_file(e, -ENOSPC, scratch_dir(),
                          "failed to store a temporary copy of %s: %s. Set TMPDIR to another directory",
                          s->name, strerror(-r));
}

int source_new(enum source_kind kind, const char *name, struct source **ret, struct error *e) {
        struct source *s = *ret = calloc(1, sizeof *s);
        char path[PATH_MAX];

        if (!s)
                return error_memory(e), -ENOMEM;
        s->kind = kind;
        snprintf(s->name, sizeof s->name, "%s", name);
        snprintf(path, sizeof path, "%s/triarch-XXXXXX", scratch_dir());
        if ((s->fd = mkostemp(path, O_CLOEXEC)) < 0)
                return scratch_failed(s, -errno, e);
        unlink(path);
        return 0;
}

int source_check_room(const struct source *s, uint64_t size, struct error *e) {
        struct statvfs fs;
        uint64_t reserve, available;

        if (fstatvfs(s->fd, &fs) < 0 || fs.f_blocks == 0)
                return 0;
        reserve = MIN(RESERVE_BYTES, (uint64_t)fs.f_blocks * fs.f_frsize / 100 * RESERVE_PERCENT);
        available = (uint64_t)fs.f_bavail * fs.f_frsize;
        return available < reserve || available - reserve < size ? scratch_failed(s, -ENOSPC, e) : 0;
}

int source_append(const struct source *s, const void *data, size_t size, struct error *e) {
        const off_t end = lseek(s->fd, 0, SEEK_END);
        const int r = source_check_room(s, size, e);

        if (r < 0)
                return r;
        for (size_t done = 0; done < size;) {
                ssize_t n = pwrite(s->fd, (const char *)data + done, size - done, end + (off_t)done);

                if (n <= 0)
                        return scratch_failed(s, n < 0 ? -errno : -EIO, e);
                done += (size_t)n;
        }
        return 0;
}

int source_read_failed(const struct source *s, int r, struct error *e) {
        if (r == -EPROTO)
                return error_file(
                        e, r, s->name,
                        "the database was written by an etcd version newer than 3.%d. Upgrade triarch first",
                        DATABASE_NEWEST_MINOR);
        if (r == -EBADMSG)
                return error_file(e, r, s->name, "the etcd database is truncated or damaged");
        return scratch_failed(s, r, e);
}

int source_parse(struct source *s, struct error *e) {
        int r = database_read(s->fd, &s->db);

        return r < 0 ? source_read_failed(s, r, e) : 0;
}

int source_check_unchanged(int fd, const struct stat *before, const char *path, struct error *e) {
        struct stat after;

        if (fstat(fd, &after) < 0)
                return error_errno(e, -errno, path, "failed to read");
        if (before->st_mtime != after.st_mtime || before->st_mtim.tv_nsec != after.st_mtim.tv_nsec)
                return error_file(e, -EAGAIN, path,
                                  "the file was modified while it was being read. Try again");
        return 0;
}

/* ---- the test restore ---- */

static int hash_key(void *userdata, const struct database_key *key) {
        EVP_DigestUpdate(userdata, key->revision.data, key->revision.size);
        EVP_DigestUpdate(userdata, key->record.data, key->record.size);
        return 0;
}

static int hash_keys(const struct source *s, uint8_t ret[EVP_MAX_MD_SIZE], struct error *e) {
        CLEANUP(EVP_MD_CTX_freep) EVP_MD_CTX *sha256 = EVP_MD_CTX_new();
        int r;

        if (!sha256 || EVP_DigestInit_ex(sha256, EVP_sha256(), NULL) != 1)
                return error_memory(e);
        if ((r = database_each(&s->db, hash_key, sha256)) < 0)
                return source_read_failed(s, r, e);
        return EVP_DigestFinal_ex(sha256, ret, NULL) == 1 ? 0 : error_memory(e);
}

static int add_size(void *userdata, const struct database_key *key) {
        *(uint64_t *)userdata += key->revision.size + key->record.size;
        return 0;
}

int source_try(const struct source *s, struct error *e) {
        const struct database_fresh fresh = {
                1, 1, "trial", "https://localhost", s->db.revision + 1, "/triarch/trial", ""
        };
        CLEANUP(source_freep) struct source *again = NULL;
        uint8_t before[EVP_MAX_MD_SIZE] = { 0 }, after[EVP_MAX_MD_SIZE] = { 0 };
        uint64_t size = 0;
        int r = source_new(s->kind, s->name, &again, e);

        if (r < 0)
                return r;
        if ((r = database_each(&s->db, add_size, &size)) < 0)
                return source_read_failed(s, r, e);
        if ((r = source_check_room(again, size + size / 8, e)) < 0) /* pages are not quite full */
                return r;
        if ((r = database_write(&s->db, &fresh, again->fd)) < 0)
                return scratch_failed(s, r, e);
        if ((r = source_parse(again, e)) < 0 || (r = hash_keys(s, before, e)) < 0 ||
            (r = hash_keys(again, after, e)) < 0)
                return r;
        if (again->db.n_keys != s->db.n_keys || memcmp(before, after, sizeof before) != 0)
                return error_file(e, -EIO, s->name, "the restored keys differ from the original keys");
        return 0;
}
