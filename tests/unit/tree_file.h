/* Files in a test's temporary directory, and assertions on text. */
#ifndef TESTS_TREE_FILE_H
#define TESTS_TREE_FILE_H

#include "agent/base/util/file.h"
#include "tests/unit/tmpdir.h"
#include <libgen.h>

#define assert_contains(text, part)                                                                          \
        do {                                                                                                 \
                if (!strstr(text, part))                                                                     \
                        fail_msg("expected \"%s\" in: %s", part, text);                                      \
        } while (0)

/* Writes the file and creates its directories. */
static inline void tree_put(void *root, const char *path, const char *text) {
        char real[PATH_MAX];

        assert_int_equal(file_mkdir_p(dirname(tmp_path(root, path, real)), 0755), 0);
        assert_int_equal(file_write(tmp_path(root, path, real), 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

/* Returns the file's text, which the caller frees. */
static inline __attribute__((unused)) char *tree_get(void *root, const char *path) {
        char real[PATH_MAX], *text = NULL;
        size_t size;

        if (file_read(tmp_path(root, path, real), 1 << 20, &text, &size) < 0)
                fail_msg("failed to read %s", real);
        return text;
}

#endif
