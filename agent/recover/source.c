#include "agent/recover/source.h"
#include "agent/base/rootpath.h"
#include "agent/clients/etcd_snapshot.h"
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

enum { FILES_MAX_BYTES = 256 << 20 };

void source_free(struct source *s) {
        if (!s)
                return;
        for (struct source_file *f; (f = s->files); free(f)) {
                s->files = f->next;
                pki_wipe(f->text, f->size);
                free(f->text);
        }
        database_done(&s->db);
        if (s->map.data)
                munmap((void *)s->map.data, s->map.size);
        free(s);
}

const struct source_file *source_file(const struct source *s, const char *path) {
        const struct source_file *f = s->files;

        while (f && strcmp(f->path, path) != 0)
                f = f->next;
        return f;
}

/* ---- the scratch file ---- */

struct load {
        struct source *source;
        FILE *scratch;
        struct snapshot_check *check;
        struct source_file *file; /* the member under way, or */
        bool in_database, had_database;
        size_t bytes; /* of all files */
};

static void load_done(struct load *l) {
        source_free(l->source);
        fclosep(&l->scratch);
        snapshot_check_free(l->check);
}

static const char *scratch_dir(void) {
        const char *dir = getenv("TMPDIR");

        return dir && *dir ? dir : "/var/tmp";
}

static int scratch_failed(int r, struct error *e) {
        return error_file(e, r, scratch_dir(),
                          "takes no copy of etcd's data (%s). Name another directory in TMPDIR",
                          strerror(-r));
}

static int load_begin(struct load *l, const char *name, struct error *e) {
        char path[PATH_MAX];
        int fd;

        if (!(l->source = calloc(1, sizeof *l->source)))
                return error_memory(e), -ENOMEM;
        snprintf(l->source->name, sizeof l->source->name, "%s", name);
        snprintf(path, sizeof path, "%s/triarch-XXXXXX", scratch_dir());
        if ((fd = mkostemp(path, O_CLOEXEC)) < 0)
                return scratch_failed(-errno, e), -EIO;
        unlink(path);
        if ((l->scratch = fdopen(fd, "r+")))
                return 0;
        close(fd);
        return error_memory(e), -ENOMEM;
}

static int keep(void *userdata, const void *data, size_t size) {
        const struct load *l = userdata;

        return fwrite(data, 1, size, l->scratch) == size ? 0 : -errno;
}

static int load_end(struct load *l, struct source **ret, struct error *e) {
        struct source *s = l->source;
        void *map = NULL;
        struct stat st;
        int r;

        if (fflush(l->scratch) != 0 || fstat(fileno(l->scratch), &st) < 0 ||
            (st.st_size && (map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fileno(l->scratch),
                                       0)) == MAP_FAILED))
                return scratch_failed(-errno, e);
        s->map = (struct span){ map, (size_t)st.st_size };
        if ((r = database_read(s->map, &s->db)) == -ENOMEM)
                return error_memory(e);
        if (r == -EPROTO)
                return error_file(e, r, s->name, "is of an etcd after 3.%d. Upgrade triarch first",
                                  DATABASE_NEWEST_MINOR);
        if (r < 0)
                return error_file(e, r, s->name, "etcd's database in it is damaged; use another copy");
        *ret = TAKE_PTR(l->source);
        return 0;
}

/* ---- a snapshot ---- */

static int on_begin(void *userdata, const struct snapshot_member *m, struct error *e) {
        struct load *l = userdata;
        size_t size = strlen(m->name);

        l->in_database = !l->had_database && !strcmp(m->name, SNAPSHOT_ETCD);
        l->had_database |= l->in_database;
        l->file = NULL;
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
        return snapshot_check_begin(l->check, m->name);
}

/* Not realloc(): it leaves keys behind. */
static int extend(struct load *l, const void *data, size_t size) {
        struct source_file *f = l->file;
        char *text;

        l->bytes += size;
        if (l->bytes > FILES_MAX_BYTES || f->size + size > SNAPSHOT_FILE_MAX)
                return -EFBIG;
        if (!(text = calloc(1, f->size + size + 1)))
                return -ENOMEM;
        memcpy(mempcpy(text, f->text, f->size), data, size);
        pki_wipe(f->text, f->size);
        free(f->text);
        f->text = text;
        f->size += size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        struct load *l = userdata;
        int r;

        if (l->in_database && (r = keep(l, data, size)) < 0)
                return scratch_failed(r, e);
        if ((l->file && (r = extend(l, data, size)) < 0) ||
            (r = snapshot_check_data(l->check, data, size)) < 0)
                return error_errno(e, r, l->source->name, "a file in it cannot be read");
        return 0;
}

static int on_end(void *userdata, struct error *e) {
        const struct load *l = userdata;
        int r = snapshot_check_end(l->check);

        return r < 0 ? error_errno(e, r, l->source->name, "cannot be read") : 0;
}

int source_from_snapshot(const char *path, const uint8_t *key, struct source **ret, struct error *e) {
        CLEANUP(load_done) struct load l = { 0 };
        const struct snapshot_visit visit = { on_begin, on_data, on_end, &l };
        int r;

        if (snapshot_check_new(&l.check) < 0)
                return error_memory(e);
        if ((r = load_begin(&l, path, e)) < 0 || (r = snapshot_read(path, key, &visit, e)) < 0)
                return r;
        snapshot_check_verdict(l.check, &l.source->verdict);
        if (!l.source->verdict.database_whole)
                return error_file(e, -EBADMSG, path, "%s; use another copy", l.source->verdict.missing.v[0]);
        l.source->is_snapshot = true;
        l.source->time_s = l.source->verdict.about.time_s;
        return load_end(&l, ret, e);
}

/* ---- a member ---- */

static int any_size(void *userdata, uint64_t size) {
        (void)userdata;
        (void)size;
        return 0;
}

/* In the place of what the scratch file has. */
static int copy_file(struct load *l, const char *path, struct error *e) {
        CLEANUP(closep) int fd = pki_file_open(path);
        struct stat before, after;
        char block[1 << 16];
        ssize_t n;
        int r;

        rewind(l->scratch);
        if (fd < 0 || fstat(fd, &before) < 0 || ftruncate(fileno(l->scratch), 0) < 0)
                return error_errno(e, fd < 0 ? fd : -errno, path, "cannot be read");
        while ((n = read(fd, block, sizeof block)) > 0)
                if ((r = keep(l, block, (size_t)n)) < 0)
                        return scratch_failed(r, e);
        if (n < 0 || fstat(fd, &after) < 0)
                return error_errno(e, -errno, path, "cannot be read");
        if (before.st_mtime != after.st_mtime || before.st_mtim.tv_nsec != after.st_mtim.tv_nsec)
                return error_file(e, -EAGAIN, path, "etcd has written to it just now. Try again");
        return 0;
}

int source_from_member(const struct etcd_client *client, const char *data_dir, struct source **ret,
                       struct error *e) {
        CLEANUP(load_done) struct load l = { 0 };
        const struct etcd_snapshot_to to = { any_size, keep, &l };
        char path[PATH_MAX];
        struct stat st;
        int r;

        if (root_path(path, data_dir, "/member/snap/db") < 0)
                return error_errno(e, -ENAMETOOLONG, data_dir, "cannot be read");
        if ((r = load_begin(&l, data_dir, e)) < 0 ||
            ((!client || etcd_snapshot(client, &to, e) < 0) && (r = copy_file(&l, path, e)) < 0))
                return r;
        l.source->time_s = stat(path, &st) == 0 ? st.st_mtime : time(NULL);
        return load_end(&l, ret, e);
}

/* ---- a trial ---- */

static bool same_keys(const struct database *a, const struct database *b) {
        for (size_t i = 0; i < a->n_keys && i < b->n_keys; i++)
                if (span_compare(a->keys[i].record, b->keys[i].record) != 0)
                        return false;
        return a->n_keys == b->n_keys;
}

int source_try(const struct source *s, struct error *e) {
        const struct database_fresh fresh = {
                1, 1, "trial", "https://localhost", s->db.revision + 1, "/triarch/trial", ""
        };
        CLEANUP(source_freep) struct source *again = NULL;
        CLEANUP(load_done) struct load l = { 0 };
        int r = load_begin(&l, s->name, e);

        if (r < 0)
                return r;
        if ((r = database_write(&s->db, &fresh, fileno(l.scratch))) < 0)
                return scratch_failed(r, e);
        if ((r = load_end(&l, &again, e)) < 0)
                return r;
        return again && same_keys(&s->db, &again->db)
                       ? 0
                       : error_file(e, -EIO, s->name, "what was restored differs from it");
}
