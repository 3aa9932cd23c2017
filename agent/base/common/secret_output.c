#include "agent/base/common/secret_output.h"
#include <errno.h>
#include <sys/stat.h>

static bool is_private(const struct stat *st) {
        return (st->st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

static int restrict_mode(void) {
        struct stat st;

        if (fchmod(STDOUT_FILENO, 0600) < 0 || fstat(STDOUT_FILENO, &st) < 0)
                return -errno;
        /* FAT and SMB mounts may report success, and keep the mode. */
        return is_private(&st) ? 0 : -EOPNOTSUPP;
}

int secret_output_protect(struct error *e) {
        struct stat st;
        int r;

        if (fstat(STDOUT_FILENO, &st) < 0)
                return error_errno(e, -errno, NULL, "failed to write to standard output");
        if (!S_ISREG(st.st_mode))
                return 0;
        if (is_private(&st))
                return SECRET_OUTPUT_FILE;
        if ((r = restrict_mode()) < 0)
                return error_file(
                        e, r, NULL,
                        "refusing to write a secret to standard output: the file has mode %04o, and "
                        "cannot get mode 0600 (%s). Redirect to another file. If others may read the "
                        "secret, use `| cat > FILE`",
                        (unsigned)st.st_mode & 0777, strerror(-r));
        if (st.st_size > 0) {
                fflush(stdout); /* standard error may be the same file */
                fputs("triarch: the file on standard output now has mode 0600, because it receives a "
                      "secret\n",
                      stderr);
        }
        return SECRET_OUTPUT_FILE;
}
