#include "agent/lifecycle/snapshot/store.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/snapshot/out.h"
#include "agent/lifecycle/snapshot/retention.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>

static const char time_format[] = "%Y%m%dT%H%M%SZ", plain[] = ".tar.zst",
                  sealed[] = ".tar.zst" SNAPSHOT_SEALED_SUFFIX;
enum { TIME_LEN = 16, MARK_MAX = sizeof ".unusable" };

static const char *const series_names[] = {
        [SNAPSHOT_DAILY] = "",
        [SNAPSHOT_SHUTDOWN] = "-shutdown",
        [SNAPSHOT_EXTRA] = "-extra",
        [SNAPSHOT_UPGRADE] = "-upgrade-from-",
};

void snapshot_list_done(struct snapshot_list *l) {
        free(l->v);
        *l = (struct snapshot_list){ 0 };
}

const struct snapshot_entry *snapshot_list_newest(const struct snapshot_list *l, enum snapshot_grade grade) {
        for (size_t i = 0; i < l->n; i++)
                if (l->v[i].grade == grade)
                        return &l->v[i];
        return NULL;
}

void snapshot_store_mark(char path[PATH_MAX], enum snapshot_grade grade) {
        const char *suffix = text_has_suffix(path, sealed) ? sealed : plain;
        const size_t n = strlen(path) - strlen(suffix);

        if (grade != SNAPSHOT_GOOD)
                snprintf(path + n, PATH_MAX - n, ".%s%s", snapshot_grade_name(grade), suffix);
}

int snapshot_store_name(const struct snapshot_store *s, int64_t time_s, char out[PATH_MAX]) {
        const char *suffix = s->sealed ? sealed : plain;
        char when[32];
        struct tm tm;
        int n;

        strftime(when, sizeof when, time_format, gmtime_r(&(time_t){ time_s }, &tm));
        if (s->series == SNAPSHOT_DAILY)
                n = snprintf(out, PATH_MAX, "%s/%s-%s%s", s->dir, s->prefix, when, suffix);
        else
                n = snprintf(out, PATH_MAX, "%s/%s-%s%s%s-%s%s", s->dir, s->prefix, when,
                             series_names[s->series], s->version ? s->version : "", when, suffix);
        return n < PATH_MAX - MARK_MAX ? 0 : -ENAMETOOLONG;
}

static bool ends_with(const char *name, size_t n, const char *end) {
        return n > strlen(end) && !strcmp(name + n - strlen(end), end);
}

/* Parses the `n` characters between the prefix and the last time, which is `when`. */
static bool parse_series(const char *text, size_t n, const char *when, struct snapshot_entry *ret) {
        if (n > 1 + TIME_LEN && *text == '-' && !strncmp(text + 1, when, TIME_LEN)) {
                text += 1 + TIME_LEN;
                n -= 1 + TIME_LEN;
        }
        for (size_t i = 0; i < ARRAY_SIZE(series_names); i++) {
                const size_t length = strlen(series_names[i]);
                const bool fits = i == SNAPSHOT_UPGRADE ? n > length : n == length;

                if (!fits || strncmp(text, series_names[i], length) != 0)
                        continue;
                ret->series = (enum snapshot_series)i;
                snprintf(ret->version, sizeof ret->version, "%.*s",
                         (int)MIN(n - length, sizeof ret->version - 1), text + length);
                return true;
        }
        return false;
}

/* Parses the mark that ends the first `n` characters of a name, and returns its length. */
static size_t parse_mark(const char *name, size_t n, enum snapshot_grade *ret) {
        for (*ret = SNAPSHOT_UNUSABLE; *ret > SNAPSHOT_GOOD; --*ret) {
                const char *word = snapshot_grade_name(*ret);
                const size_t length = strlen(word) + 1;

                if (n > length && name[n - length] == '.' &&
                    !strncmp(name + n - length + 1, word, length - 1))
                        return length;
        }
        return 0;
}

/* Tells whether a file name belongs to this store, and parses its time and series. */
static bool parse_name(const struct snapshot_store *s, const char *name, struct snapshot_entry *ret) {
        size_t n = strlen(name), end = 0, prefix = s->prefix ? strlen(s->prefix) : 0;
        char when[TIME_LEN + 1];
        struct tm tm = { 0 };
        const char *rest;

        if (ends_with(name, n, sealed) && (!s->prefix || s->sealed))
                end = strlen(sealed);
        else if (ends_with(name, n, plain) && (!s->prefix || !s->sealed))
                end = strlen(plain);
        if (end)
                end += parse_mark(name, n - end, &ret->grade);
        if (!end || n < end + TIME_LEN + 2 || name[n - end - TIME_LEN - 1] != '-' ||
            (s->prefix && (n < prefix + 1 + TIME_LEN + end || strncmp(name, s->prefix, prefix) != 0)))
                return false;
        snprintf(when, sizeof when, "%s", name + n - end - TIME_LEN);
        rest = strptime(when, time_format, &tm);
        if (!rest || *rest)
                return false;
        ret->time_s = timegm(&tm);
        return !s->prefix || parse_series(name + prefix, n - prefix - 1 - TIME_LEN - end, when, ret);
}

static int newest_first(const void *a, const void *b) {
        const struct snapshot_entry *entry = a, *y = b;

        return entry->time_s != y->time_s ? (entry->time_s < y->time_s) - (entry->time_s > y->time_s)
                                          : strcmp(entry->name, y->name);
}

static int add_entry(const struct snapshot_store *s, int dir, const char *name, struct snapshot_list *l) {
        struct snapshot_entry one = { 0 };
        struct stat st;

        if (!parse_name(s, name, &one) || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
            !S_ISREG(st.st_mode))
                return 0;
        if (l->n % 256 == 0 && !ARRAY_RESIZE(l->v, l->n + 256))
                return -ENOMEM;
        snprintf(one.name, sizeof one.name, "%s", name);
        one.size = (uint64_t)st.st_size;
        one.modified_s = st.st_mtime;
        l->v[l->n++] = one;
        return 0;
}

int snapshot_store_list(const struct snapshot_store *s, struct snapshot_list *ret, struct error *e) {
        DIR *d = opendir(s->dir);
        int r = 0;

        *ret = (struct snapshot_list){ 0 };
        if (!d)
                return errno == ENOENT ? 0 : error_errno(e, -errno, s->dir, "failed to read the directory");
        for (struct dirent *one; r == 0 && (one = readdir(d));)
                r = add_entry(s, dirfd(d), one->d_name, ret);
        closedir(d);
        if (ret->n)
                qsort(ret->v, ret->n, sizeof *ret->v, newest_first);
        return r < 0 ? error_memory(e) : 0;
}

static int remove_one(const struct snapshot_store *s, const struct snapshot_entry *one, struct error *e) {
        char path[PATH_MAX];
        int r = -ENAMETOOLONG;

        if (snprintf(path, sizeof path, "%s/%s", s->dir, one->name) < PATH_MAX)
                r = file_remove(path);
        return r < 0 ? error_errno(e, r, path, "failed to remove this old snapshot") : 0;
}

static int remove_first(const struct snapshot_store *s, const struct snapshot_list *l, size_t n,
                        struct error *e) {
        int r = 0;

        for (size_t i = 0; i < n && r == 0; i++)
                r = remove_one(s, &l->v[i], e);
        return r;
}

int snapshot_store_rank(const struct snapshot_store *s, int64_t now_s, struct snapshot_list *ret,
                        struct error *e) {
        const int r = snapshot_store_list(s, ret, e);
        size_t n = 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < ret->n; i++)
                if (ret->v[i].series != s->series || ret->v[i].time_s != now_s)
                        ret->v[n++] = ret->v[i];
        ret->n = n;
        snapshot_retention_rank(ret, s->series, s->grade, now_s);
        return 0;
}

int snapshot_store_make_room(const struct snapshot_store *s, int64_t now_s, uint64_t need, struct error *e) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        int64_t room, could;
        size_t n = 0;
        int early = 0, r = snapshot_out_room(s->dir, s->reserve, &room);

        if (r < 0)
                return error_errno(e, r, s->dir, "failed to determine the free space for a snapshot");
        if ((r = snapshot_store_rank(s, now_s, &l, e)) < 0)
                return r;
        snapshot_retention_pin_newest(&l, now_s);
        for (could = room; could < (int64_t)need && n < l.n && l.v[n].worth != SNAPSHOT_PINNED; n++) {
                could += (int64_t)l.v[n].size;
                early += l.v[n].worth > SNAPSHOT_SAME_DAY;
        }
        if (could < (int64_t)need)
                return error_file(e, -ENOSPC, s->dir,
                                  "not enough space for another snapshot: it needs %llu MiB, but only "
                                  "%llu MiB are available because %llu MiB must remain free. "
                                  "No old snapshot was deleted",
                                  (unsigned long long)(need >> 20) + 1,
                                  (unsigned long long)(room > 0 ? room : 0) >> 20,
                                  (unsigned long long)s->reserve >> 20);
        r = remove_first(s, &l, n, e);
        return r < 0 ? r : early;
}

int snapshot_store_prune(const struct snapshot_store *s, int64_t now_s, int64_t excess, uint64_t allowance,
                         struct error *e) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        const int r = snapshot_store_rank(s, now_s, &l, e);

        if (r < 0)
                return r;
        return remove_first(s, &l, snapshot_retention_surplus(&l, excess, allowance), e);
}

/* A running writer holds a lock on its temporary file (agent/base/util/file.h). Network file systems grant
 * the lock only on a file that is open for writing. */
void snapshot_store_sweep(const struct snapshot_store *s) {
        CLEANUP(closedirp) DIR *d = opendir(s->dir);

        for (struct dirent *one; d && (one = readdir(d));) {
                size_t n = strlen(one->d_name);
                struct snapshot_entry unused;
                char name[NAME_MAX + 1];

                if (*one->d_name != '.' || !ends_with(one->d_name, n, ".triarch"))
                        continue;
                snprintf(name, sizeof name, "%.*s", (int)(n - 1 - strlen(".triarch")), one->d_name + 1);
                if (parse_name(s, name, &unused)) {
                        CLEANUP(closep)
                        int fd = openat(dirfd(d), one->d_name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);

                        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
                                unlinkat(dirfd(d), one->d_name, 0);
                }
        }
}

/* ---- orphans ---- */

/* nftw() passes no user data to its callback. */
static thread_local uint64_t bytes;

static int add_size(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)path;
        (void)type;
        (void)at;
        bytes += (uint64_t)st->st_blocks * 512;
        return 0;
}

static void describe(const char *root, const char *real, struct snapshot_orphan *ret) {
        struct stat st;

        snprintf(ret->path, sizeof ret->path, "%s", real + strlen(root));
        ret->time_s = stat(real, &st) == 0 ? st.st_mtime : 0;
        bytes = 0;
        nftw(real, add_size, 16, FTW_PHYS);
        ret->size = bytes;
}

size_t snapshot_orphan(const char *root, struct snapshot_orphan *ret, size_t room) {
        char pattern[PATH_MAX];
        glob_t g = { 0 };
        size_t n = 0;

        if (root_path(pattern, root, KUBE_DIR "/tmp/kubeadm-backup-etcd-*") == 0 &&
            glob(pattern, 0, NULL, &g) == 0)
                n = g.gl_pathc;
        for (size_t i = 0; i < n && i < room; i++)
                describe(root, g.gl_pathv[i], &ret[i]);
        globfree(&g);
        return n;
}
