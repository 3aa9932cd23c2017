/* Staged files. The new content of DIR/NAME waits in DIR/.NAME.readdress until all files are ready. A commit
 * only renames, so repeating it cannot apply the mapping twice. Functions return 0 or a negative errno. */
#ifndef AGENT_READDRESS_STAGED_H
#define AGENT_READDRESS_STAGED_H

#include "agent/base/util/file.h"
#include <limits.h>

int staged_path(const char *path, char out[PATH_MAX]);

struct staged_file { /* initialize with { .part = FILE_PART } */
        struct file_part part;
        char path[PATH_MAX];
};
/* Creates the staged file with the owner and mode of `path`. Write to part.fd, then call file_end(). */
int staged_begin(struct staged_file *f, const char *path);
void staged_file_done(struct staged_file *f);
int staged_write(const char *path, const void *data, size_t size);

/* Both do nothing if `path` has no staged file. */
int staged_commit(const char *path);
int staged_discard(const char *path);

#endif
