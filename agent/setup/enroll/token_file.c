#include "agent/setup/enroll/token_file.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#define TOKEN_LOCK TRIARCH_TOKEN_DIR "/.lock"
enum { TOKEN_FILE_MAX = 16384 };

static int token_path(char out[PATH_MAX], const char *root, const char *id) {
        char name[sizeof TRIARCH_TOKEN_DIR + PKI_TOKEN_ID + 8];

        if (!token_id_ok(id))
                return -ENOENT;
        snprintf(name, sizeof name, TRIARCH_TOKEN_DIR "/%.*s.json", PKI_TOKEN_ID, id);
        return root_path(out, root, name);
}

static int lock_store(const char *root, int *ret_fd, struct error *e) {
        char base[PATH_MAX], dir[PATH_MAX], lock[PATH_MAX];
        int fd, r;

        if ((r = root_path(base, root, TRIARCH_STATE_DIR)) < 0 ||
            (r = root_path(dir, root, TRIARCH_TOKEN_DIR)) < 0 || (r = root_path(lock, root, TOKEN_LOCK)) < 0)
                return error_errno(e, r, root, "the path is too long");
        if ((r = file_mkdir_p(base, 0700)) < 0 || (r = file_mkdir_p(dir, 0700)) < 0)
                return error_errno(e, r, dir, "failed to create the directory");
        fd = open(lock, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0)
                return error_errno(e, -errno, lock, "failed to open the lock file");
        while (flock(fd, LOCK_EX) < 0)
                if (errno != EINTR) {
                        r = -errno;
                        close(fd);
                        return error_errno(e, r, lock, "failed to lock the token store");
                }
        *ret_fd = fd;
        return 0;
}

static int store(const char *root, const struct token *t, unsigned flags, struct error *e) {
        CLEANUP(freep) char *text = token_render(t);
        char path[PATH_MAX];
        int r;

        if (!text)
                return error_errno(e, -ENOMEM, "", "failed to encode the token");
        if ((r = token_path(path, root, t->id)) < 0)
                return error_errno(e, r, root, "failed to build the path of the token file");
        r = file_write(path, 0600, (gid_t)-1, text, strlen(text), flags);
        return r < 0 && r != -EEXIST ? error_errno(e, r, path, "failed to write the token") : r;
}

int token_file_get(const char *root, const char *id, struct token *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;
        int r = token_path(path, root, id);

        if (r == 0)
                r = file_read(path, TOKEN_FILE_MAX, &text, &size);
        if (r == -ENOENT)
                return token_unknown(id, e);
        if (r < 0)
                return error_errno(e, r, path, "failed to read the token");
        if (token_parse(text, size, ret) < 0 || strcmp(ret->id, id) != 0)
                return error_file(e, -EBADMSG, path, "not a valid token file. Remove it");
        return 0;
}

static int is_token_file(const struct dirent *d) {
        char id[PKI_TOKEN_ID + 1];

        if (strlen(d->d_name) != PKI_TOKEN_ID + 5 || strcmp(d->d_name + PKI_TOKEN_ID, ".json") != 0)
                return 0;
        memcpy(id, d->d_name, PKI_TOKEN_ID);
        id[PKI_TOKEN_ID] = '\0';
        return token_id_ok(id);
}

int token_file_list(const char *root, token_fn fn, void *userdata, struct error *e) {
        struct dirent **names = NULL;
        char dir[PATH_MAX];
        int n, r = 0;

        if (root_path(dir, root, TRIARCH_TOKEN_DIR) < 0)
                return error_errno(e, -ENAMETOOLONG, root, "the path is too long");
        n = scandir(dir, &names, is_token_file, alphasort);
        if (n < 0)
                return errno == ENOENT ? 0 : error_errno(e, -errno, dir, "failed to read the directory");
        for (int i = 0; i < n; i++) {
                struct token t = { 0 };

                names[i]->d_name[PKI_TOKEN_ID] = '\0';
                if (r >= 0)
                        r = token_file_get(root, names[i]->d_name, &t, e);
                if (r == -ENOENT) /* deleted concurrently */
                        r = 0;
                else if (r >= 0)
                        r = fn(userdata, &t);
                free(names[i]);
        }
        free(names);
        return r < 0 ? r : 0;
}

int token_file_delete(const char *root, const char *id, struct error *e) {
        CLEANUP(closep) int lock = -1;
        char path[PATH_MAX];
        struct token t;
        int r;

        /* Check before locking as well, because locking would create the directory. */
        if ((r = token_file_get(root, id, &t, e)) == -ENOENT)
                return r;
        if ((r = lock_store(root, &lock, e)) < 0)
                return r;
        r = token_file_get(root, id, &t, e);
        if (r < 0 && r != -EBADMSG) /* a corrupt file can be deleted too */
                return r;
        if ((r = token_path(path, root, id)) < 0 || (r = file_remove(path)) < 0)
                return error_errno(e, r, path, "failed to delete the token");
        return 0;
}

struct purge {
        const char *root;
        int64_t now_s;
};

static int purge_one(void *userdata, const struct token *t) {
        const struct purge *p = userdata;
        char path[PATH_MAX];

        if (t->expires_s > p->now_s)
                return 0;
        /* Not synced, because there may be thousands. A token that reappears after a power loss is still
         * expired. */
        if (token_path(path, p->root, t->id) == 0)
                unlink(path);
        return 0;
}

int token_file_purge(const char *root, int64_t now_s, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = lock_store(root, &lock, e);

        if (r < 0)
                return r;
        return token_file_list(root, purge_one, &(struct purge){ root, now_s }, e);
}

int token_file_add(const char *root, const struct token *t, struct error *e) {
        return store(root, t, FILE_EXCL, e);
}

bool token_file_any(const char *root) {
        const struct dirent *d;
        char path[PATH_MAX];
        CLEANUP(closedirp) DIR *dir = NULL;

        if (root_path(path, root, TRIARCH_TOKEN_DIR) < 0)
                return true;
        if (!(dir = opendir(path)))
                return errno != ENOENT;
        while ((d = readdir(dir)))
                if (is_token_file(d))
                        return true;
        return false;
}

int token_file_consume(const char *root, int64_t now_s, const struct enroll_request *q, struct error *e) {
        CLEANUP(closep) int lock = -1;
        struct token t = { 0 };
        int r;

        if ((r = lock_store(root, &lock, e)) < 0 || (r = token_file_get(root, q->token_id, &t, e)) < 0)
                return r;
        if ((r = token_use(&t, now_s, q, e)) <= 0) /* a joiner that returns uses nothing up */
                return r;
        return store(root, &t, 0, e);
}
