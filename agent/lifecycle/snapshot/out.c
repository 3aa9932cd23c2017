#include "agent/lifecycle/snapshot/out.h"
#include "agent/base/common/secret_output.h"
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { SPACE_CHECK_BYTES = 8 << 20 };

static const int exit_signals[] = { SIGINT, SIGTERM, SIGHUP };

static int64_t available_bytes(const struct statvfs *v, uint64_t reserve) {
        return (int64_t)v->f_bavail * (int64_t)v->f_frsize - (int64_t)reserve;
}

int snapshot_out_room(const char *dir, uint64_t reserve, int64_t *ret) {
        struct statvfs v;

        if (statvfs(dir, &v) < 0)
                return -errno;
        *ret = available_bytes(&v, reserve);
        return 0;
}

static bool exit_signal_pending(void) {
        sigset_t pending;

        sigpending(&pending);
        for (size_t i = 0; i < ARRAY_SIZE(exit_signals); i++)
                if (sigismember(&pending, exit_signals[i]))
                        return true;
        return false;
}

/* Checks the free space periodically, because other processes write to the same disk. */
static int check_free_space(struct snapshot_out *o) {
        struct statvfs v;

        if (!o->to->reserve || o->written < o->looked_at + SPACE_CHECK_BYTES)
                return 0;
        o->looked_at = o->written;
        if (fstatvfs(o->part.fd, &v) == 0 && available_bytes(&v, o->to->reserve) <= 0)
                o->crowded = true;
        return o->crowded ? -ENOSPC : 0;
}

static int put(void *userdata, const void *data, size_t size) {
        struct snapshot_out *o = userdata;
        const char *from = data;
        int r;

        if (exit_signal_pending())
                return -EINTR;
        if (o->to->ret_size) {
                *o->to->ret_size += size;
                return 0;
        }
        r = check_free_space(o);
        while (size > 0 && r == 0) {
                ssize_t n = write(o->part.fd, from, size);

                if (n < 0) {
                        r = errno == EINTR ? 0 : -errno;
                        continue;
                }
                from += n;
                size -= (size_t)n;
                o->written += (uint64_t)n;
        }
        return r;
}

static void block_signals(struct snapshot_out *o) {
        sigset_t set;

        sigemptyset(&set);
        for (size_t i = 0; i < ARRAY_SIZE(exit_signals); i++)
                sigaddset(&set, exit_signals[i]);
        pthread_sigmask(SIG_BLOCK, &set, &o->before);
        o->open = true;
}

int snapshot_out_error(const struct snapshot_out *o, struct error *e) {
        const char *path = !strcmp(o->to->path, "-") ? "standard output" : o->to->path;
        char why[FILE_WHY_SIZE];
        int r = o->failed;

        if (r == -EEXIST)
                return error_file(
                        e, r, path,
                        "the file already exists. Choose another name, or use --force to overwrite it");
        if (r == -EINTR)
                return error_file(e, r, path, "interrupted while writing; no partial file was left behind");
        if (o->crowded)
                return error_file(e, r, path, "failed to write: less than %llu MiB would remain free",
                                  (unsigned long long)o->to->reserve >> 20);
        return error_file(e, r, path, "failed to write: %s; no partial file was left behind%s",
                          file_strerror(r, o->to->path, why),
                          r == -ENOSPC ? ". Free some disk space or choose another location" : "");
}

/* Rejects a target that is not a regular file. Otherwise the final rename would replace /dev/null or
 * /dev/stdout with a file that contains all of the cluster's keys. A symbolic link is not followed either:
 * it may point to an older snapshot, or belong to another user. */
static int check_target(const char *path, struct error *e) {
        struct stat st;

        if (!strcmp(path, "-") || lstat(path, &st) < 0 || S_ISREG(st.st_mode))
                return 0;
        return error_file(
                e, -EEXIST, path,
                "refusing to replace %s with a snapshot. Specify a regular file, or - for standard output",
                S_ISLNK(st.st_mode)   ? "a symbolic link"
                : S_ISDIR(st.st_mode) ? "a directory"
                                      : "a device, pipe or socket");
}

int snapshot_out_open(struct snapshot_out *o, const struct snapshot_to *to, struct error *e) {
        int r = check_target(to->path, e);

        *o = (struct snapshot_out){ .to = to, .part = FILE_PART };
        if (r < 0)
                return r;
        /* An encrypted snapshot may go to a file that others can read. */
        if (!to->ret_size && !to->seal_to && !strcmp(to->path, "-")) {
                if ((r = secret_output_protect(e)) < 0)
                        return r;
        }
        block_signals(o);
        if (to->ret_size)
                return 0;
        if (strcmp(to->path, "-") != 0)
                o->failed = file_begin(&o->part, to->path, 0600, to->replace ? 0 : FILE_EXCL);
        else if ((o->part.fd = dup(STDOUT_FILENO)) < 0)
                o->failed = -errno;
        if (o->failed == 0 && to->seal_to)
                o->failed = pki_sealer_new(to->seal_to, put, o, &o->sealer);
        if (o->failed < 0)
                return snapshot_out_error(o, e);
        return 0;
}

int snapshot_out_write(struct snapshot_out *o, const void *data, size_t size) {
        if (o->failed == 0)
                o->failed = o->sealer ? pki_sealer_write(o->sealer, data, size) : put(o, data, size);
        return o->failed;
}

void snapshot_out_rename(struct snapshot_out *o, const char *name) {
        o->part.name = name;
}

int snapshot_out_end(struct snapshot_out *o, struct error *e) {
        if (o->failed == 0 && o->sealer)
                o->failed = pki_sealer_end(o->sealer);
        if (o->failed == 0 && exit_signal_pending())
                o->failed = -EINTR;
        if (o->failed == 0 && o->part.dir >= 0)
                o->failed = file_end(&o->part);
        if (o->failed < 0)
                return snapshot_out_error(o, e);
        return 0;
}

void snapshot_out_done(struct snapshot_out *o) {
        if (!o->open)
                return;
        pki_sealer_free(o->sealer);
        file_part_done(&o->part);
        pthread_sigmask(SIG_SETMASK, &o->before, NULL);
        *o = (struct snapshot_out){ 0 };
}
