/* Markdown pages and other files that are generated from the code. A test renders the file and compares it
 * with the committed one. With TRIARCH_WRITE_DOCS=1 in the environment, it writes the file instead. */
#ifndef TESTS_DOC_PAGE_H
#define TESTS_DOC_PAGE_H

#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Returns the malloc'ed content of a file. */
static inline char *doc_read(const char *path) {
        char *text = NULL;
        size_t size;

        assert_int_equal(file_read(path, 1 << 20, &text, &size), 0);
        return text;
}

/* Returns the start of the first table below the level 2 heading, and sets *ret_end to its end. */
static inline const char *doc_table(const char *page, const char *heading, const char **ret_end) {
        const char *start;
        char line[128];

        snprintf(line, sizeof line, "\n## %s\n", heading);
        assert_non_null(start = strstr(page, line));
        assert_non_null(start = strstr(start, "\n|"));
        for (*ret_end = ++start; **ret_end == '|';)
                *ret_end += strcspn(*ret_end, "\n") + 1;
        return start;
}

/* Replaces the first table below the heading. *page is malloc'ed. */
static inline void doc_set_table(char **page, const char *heading, const char *table) {
        const char *end, *start = doc_table(*page, heading, &end);
        char *changed;

        assert_true(asprintf(&changed, "%.*s%s%s", (int)(start - *page), *page, table, end) >= 0);
        free(*page);
        *page = changed;
}

static inline void doc_expect(const char *path, const char *want) {
        CLEANUP(freep) char *have = NULL;

        if (getenv("TRIARCH_WRITE_DOCS"))
                assert_int_equal(file_write(path, 0644, (gid_t)-1, want, strlen(want), 0), 0);
        have = doc_read(path);
        if (strcmp(have, want) != 0)
                fail_msg("%s is out of date. Run this test with TRIARCH_WRITE_DOCS=1 to update it", path);
}

#endif
