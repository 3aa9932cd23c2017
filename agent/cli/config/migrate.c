/* triarch config migrate */
#include "agent/base/config/migrate.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/cli/command.h"
#include <errno.h>

static int write_output(const char *file, const char *text, size_t size, struct error *e) {
        char why[FILE_WHY_SIZE];
        int r;

        if (!file)
                return fwrite(text, 1, size, stdout) == size
                               ? 0
                               : error_errno(e, -EIO, NULL, "failed to write the output");
        r = file_write(file, 0600, (gid_t)-1, text, size, FILE_EXCL);
        if (r == -EEXIST)
                return error_at(e, file, 0, 0,
                                "the file already exists. Specify a different file with --new-config");
        if (r < 0)
                error_at(e, file, 0, 0, "failed to write: %s", file_strerror(r, file, why));
        return r;
}

int cmd_config_migrate(const char *old_file, const char *new_file) {
        old_file = old_file ? old_file : "-";

        char *old_text = NULL, *new_text = NULL;
        size_t old_size = 0, new_size = 0;
        struct error e = { .status = EXIT_FAILED };
        int r = config_read_file(old_file, &old_text, &old_size, &e);

        if (r == 0)
                r = config_migrate(old_text, old_size, config_file_name(old_file), &new_text, &new_size, &e);
        if (r == 0)
                r = write_output(new_file, new_text, new_size, &e);
        secret_free(old_text);
        secret_free(new_text);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
