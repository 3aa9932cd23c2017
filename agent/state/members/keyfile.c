#include "agent/state/members/keyfile.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <sys/stat.h>

enum { FORBIDDEN = 0027 }; /* write access for the group, any access for others */

/* The owner can change the mode and the content, so it must be root or the current user. */
static int check_permissions(const char *path, const struct stat *st, struct error *e) {
        if (st->st_uid != 0 && st->st_uid != geteuid())
                return error_at(
                        e, path, 0, 0,
                        "the key file is owned by user %u, who could change the key. Run `chown root` on it",
                        (unsigned)st->st_uid);
        if (st->st_mode & FORBIDDEN)
                return error_at(e, path, 0, 0,
                                "insecure file mode %04o: other users can read or change the key. Run `chmod "
                                "0640` on the file",
                                (unsigned)st->st_mode & 07777);
        return 0;
}

int keyfile_load(const char *path, struct vrrp_keys *ret, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        const char *problem = "";
        unsigned line = 0;
        struct stat st;
        size_t size;
        int r = file_read_stat(path, KEYFILE_MAX, &text, &size, &st);

        if (r < 0)
                return error_at(e, path, 0, 0, "failed to read the VIP key: %s",
                                r == -EINVAL ? "not a regular file" : strerror(-r));
        if ((r = check_permissions(path, &st, e)) < 0)
                return r;
        if (vrrp_keys_parse(text, size, ret, &line, &problem) < 0)
                return error_at(e, path, line, 0, "%s", problem);
        return 0;
}
