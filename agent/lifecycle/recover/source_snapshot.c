/* The file given to --from. A triarch snapshot is unpacked here; other backups go to source_backup.c. */
#include "agent/lifecycle/recover/source_priv.h"
#include <errno.h>

enum { FILES_MAX_BYTES = 256 << 20 };

struct load {
        struct source *source;
        struct snapshot_check *check;
        struct source_file *file; /* the current member, if it is under files/ */
        bool in_database, had_database;
        size_t bytes; /* of all files */
};

static void load_done(struct load *l) {
        source_free(l->source);
        snapshot_check_free(l->check);
}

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

/* Appends data to the current file. Avoids realloc(), which would leave keys in freed memory. */
static int extend(struct load *l, const void *data, size_t size) {
        struct source_file *f = l->file;
        char *text;

        l->bytes += size;
        if (l->bytes > FILES_MAX_BYTES || f->size + size > SNAPSHOT_FILE_MAX)
                return -EFBIG;
        if (!(text = calloc(1, f->size + size + 1)))
                return -ENOMEM;
        memcpy(mempcpy(text, f->text, f->size), data, size);
        secret_free_bytes(f->text, f->size);
        f->text = text;
        f->size += size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        struct load *l = userdata;
        int r;

        if (l->in_database && (r = source_append(l->source, data, size, e)) < 0)
                return r;
        if ((l->file && (r = extend(l, data, size)) < 0) ||
            (r = snapshot_check_data(l->check, data, size)) < 0)
                return error_errno(e, r, l->source->name, "failed to read a file in the snapshot");
        return 0;
}

static int on_end(void *userdata, struct error *e) {
        const struct load *l = userdata;
        int r = snapshot_check_end(l->check);

        return r < 0 ? error_errno(e, r, l->source->name, "failed to read") : 0;
}

static int from_snapshot(const char *path, const uint8_t *key, struct source **ret, struct error *e) {
        CLEANUP(load_done) struct load l = { 0 };
        const struct snapshot_visit visit = { on_begin, on_data, on_end, &l };
        int r;

        if (snapshot_check_new(&l.check) < 0)
                return error_memory(e);
        if ((r = source_new(SOURCE_SNAPSHOT, path, &l.source, e)) < 0 ||
            (r = snapshot_read(path, key, &visit, e)) < 0)
                return r;
        snapshot_check_verdict(l.check, &l.source->verdict);
        if (!l.source->verdict.database_complete)
                return error_file(e, -EBADMSG, path, "%s. Use another copy", l.source->verdict.missing.v[0]);
        l.source->time_s = l.source->verdict.about.time_s;
        l.source->member = strtoull(l.source->verdict.about.etcd_member, NULL, 16);
        if ((r = source_parse(l.source, e)) == 0)
                *ret = TAKE_PTR(l.source);
        return r;
}

int source_from_file(const char *path, const uint8_t *key, struct source **ret, struct error *e) {
        char database[PATH_MAX];
        struct stat st;
        int r;

        if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
                if ((r = source_find_database(path, database, e)) < 0)
                        return r;
                path = database;
        }
        if ((r = source_from_backup(path, ret, e)) == 0)
                return from_snapshot(path, key, ret, e);
        return r < 0 ? r : 0;
}
