/* Text files of other programs that triarch edits in place. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_BASE_TEXT_FILE_H
#define AGENT_BASE_TEXT_FILE_H

#include "agent/base/common/error.h"
#include <sys/types.h>

/* Reads a file. *ret is malloc'ed, or NULL if the file does not exist. `e` may be NULL. */
[[nodiscard]] int text_file_read(const char *path, char **ret, struct error *e);
/* Replaces a file's content atomically, preserving its owner and mode. A new file gets `mode`. */
[[nodiscard]] int text_file_replace(const char *path, mode_t mode, const char *text, struct error *e);

#endif
