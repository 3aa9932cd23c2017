/* Access to a machine's files as the machine itself sees them: with --root, an absolute symbolic link stays
 * inside the tree. `root` is "" for the running machine. */
#ifndef AGENT_BASE_ROOT_FILE_H
#define AGENT_BASE_ROOT_FILE_H

#include "agent/base/common/rootpath.h"
#include <glob.h>

/* Follows the links in an absolute path. The result excludes the root and need not exist. Returns 0, -ELOOP
 * or -ENAMETOOLONG. */
int root_resolve(const char *root, const char *path, char out[PATH_MAX]);
/* Tests whether a directory entry exists, even if it is a broken link. */
bool root_has_entry(const char *root, const char *path);
/* Returns the malloc'ed text of a file of up to 1 MiB, or NULL if it cannot be read. */
char *root_read(const char *root, const char *path);

/* Lists the paths that match a pattern, without the root. Each alternative of {A,B} is sorted by itself. *ret
 * needs globfree(). */
void root_glob(const char *root, const char *pattern, glob_t *ret);
/* Returns the number of the first line of a file that matches an extended regular expression and is not a
 * comment, or 0. */
unsigned root_grep(const char *root, const char *path, const char *expression);
/* Searches the files that match a pattern in the same way. `ret_place` gets "FILE:LINE", and may be NULL. */
enum { ROOT_PLACE_SIZE = 320 };
bool root_grep_files(const char *root, const char *pattern, const char *expression, char *ret_place);

#endif
