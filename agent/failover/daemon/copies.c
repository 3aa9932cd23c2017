#include "agent/failover/daemon/copies.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/spare.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define FD_PATH "/proc/self/fd/"

enum {
        FILES = 16,
        FILE_MAX = 4 << 20,
        UPDATE_US = 1000000,
        MISSING_US = 100000, /* a new master waits for its certificate */
        ERROR_TEXT = 256,
};

struct copy {
        char *original;
        char path[sizeof FD_PATH + 10];
        int fd;    /* empty after an error */
        int error; /* 0, or why the original could not be read */
        /* the result of an update, which belongs to the worker meanwhile */
        struct stat seen;
        int next_fd, next_error; /* -1: no change */
};

struct copies {
        struct worker *worker;
        const char *state_dir;
        struct copy v[FILES];
        size_t n, n_updating; /* the latter is 0 while the worker has no job */
        int64_t updated_us;
};

/* ---- in the worker ---- */

static bool is_same_file(const struct stat *a, const struct stat *b) {
        return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
               a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static int fill(const struct copies *c, struct copy *f, const char *source) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = file_read_stat(source, FILE_MAX, &text, &size, &f->seen);

        if (r < 0)
                return r;
        r = write(f->next_fd, text, size) == (ssize_t)size ? 0 : -ENOMEM;
        spare_keep(c->state_dir, f->original, text);
        explicit_bzero(text, size);
        return r;
}

static void read_original(const struct copies *c, struct copy *f) {
        const bool denied = access(f->original, R_OK) < 0 && errno == EACCES;
        char spare[PATH_MAX];
        const bool has_spare = denied && spare_find(c->state_dir, f->original, spare);
        const char *source = has_spare ? spare : f->original;
        struct stat now;
        const int error = stat(source, &now) < 0 ? -errno : 0;

        if (denied && !has_spare && f->next_error == 0) /* the copy in memory still works */
                return;
        if (error == f->next_error && (error < 0 || is_same_file(&now, &f->seen)))
                return;
        f->next_fd = memfd_create("triarch-tls", MFD_CLOEXEC);
        f->next_error = f->next_fd < 0 ? -errno : fill(c, f, source);
}

static int update(void *arg) {
        struct copies *c = arg;

        for (size_t i = 0; i < c->n_updating; i++)
                read_original(c, &c->v[i]);
        return 0;
}

/* ---- in the loop ---- */

static void replace(struct copy *f) {
        CLEANUP(closep) int fd = TAKE_FD(f->next_fd);

        if (fd >= 0 && dup3(fd, f->fd, O_CLOEXEC) < 0)
                f->next_error = -errno;
        if (fd >= 0)
                f->error = f->next_error;
}

/* All files change together, so that no connection gets a new certificate with the old key. */
static void updated(void *arg, int r) {
        struct copies *c = arg;

        (void)r;
        for (size_t i = 0; i < c->n_updating; i++)
                replace(&c->v[i]);
        c->n_updating = 0;
}

static void dropped(void *arg) {
        updated(arg, 0);
}

static void update_if_older(struct copies *c, int64_t age_us) {
        const int64_t now_us = monotonic_us();

        if (c->n_updating > 0 || now_us - c->updated_us < age_us)
                return;
        c->updated_us = now_us;
        c->n_updating = c->n;
        if (worker_run(c->worker, &(struct worker_job){ update, updated, dropped, c }) < 0)
                c->n_updating = 0;
}

/* Finds a copy, or creates an empty one. Returns NULL if that is not possible. */
static struct copy *get(struct copies *c, const char *original) {
        CLEANUP(freep) char *name = NULL;
        struct copy *f;
        int fd;

        for (f = c->v; f < c->v + c->n; f++)
                if (!strcmp(f->original, original))
                        return f;
        if (c->n == FILES || !(name = strdup(original)))
                return NULL;
        if ((fd = memfd_create("triarch-tls", MFD_CLOEXEC)) < 0)
                return NULL;
        *f = (struct copy){
                .original = TAKE_PTR(name), .fd = fd, .error = -EAGAIN, .next_fd = -1, .next_error = -EAGAIN
        };
        snprintf(f->path, sizeof f->path, FD_PATH "%d", fd);
        c->n++;
        return f;
}

void copies_preload(struct copies *c, const char *path) {
        struct copy *f = path ? get(c, path) : NULL;

        if (!f)
                return;
        read_original(c, f);
        replace(f);
}

/* Without a copy, a check that may wait for the disk is better than none. */
static const char *find(void *userdata, const char *original, int *ret_error) {
        struct copies *c = userdata;
        const struct copy *f = get(c, original);

        *ret_error = f ? f->error : 0;
        update_if_older(c, *ret_error < 0 ? MISSING_US : UPDATE_US);
        return f ? f->path : original;
}

static void explain(void *userdata, char *text, size_t size) {
        const struct copies *c = userdata;
        char *at = strstr(text, FD_PATH), *end, rest[ERROR_TEXT];
        const long fd = at ? strtol(at + strlen(FD_PATH), &end, 10) : -1;

        for (const struct copy *f = c->v; at && f < c->v + c->n; f++) {
                if (f->fd != fd)
                        continue;
                snprintf(rest, sizeof rest, "%s", end);
                if (f->error < 0)
                        snprintf(text, size, "failed to read %s: %s", f->original, strerror(-f->error));
                else
                        snprintf(at, size - (size_t)(at - text), "%s%s", f->original, rest);
        }
}

struct http_copies copies_for_http(struct copies *c) {
        return (struct http_copies){ .find = find, .explain = explain, .userdata = c };
}

int copies_new(struct worker *w, const char *state_dir, struct copies **ret) {
        if (!(*ret = calloc(1, sizeof **ret)))
                return -ENOMEM;
        (*ret)->worker = w;
        (*ret)->state_dir = state_dir;
        return 0;
}

void copies_free(struct copies *c) {
        for (size_t i = 0; c && i < c->n; i++) {
                close(c->v[i].fd);
                free(c->v[i].original);
        }
        free(c);
}
