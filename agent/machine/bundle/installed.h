/* The programs that triarch has installed on this machine, and the writing of such files. A file is ours if
 * its path and digest are in the record, so a file that the operator or a package has replaced is never
 * overwritten or removed. A digest is recorded before its file is written.
 *
 *      INSTALLED_FILE  {"files": {PATH: {DIGEST: SIZE, ...}}, "directories": [PATH]}
 *
 * Paths are below `root`. Calls return a negative errno with *e on failure. */
#ifndef AGENT_BUNDLE_INSTALLED_H
#define AGENT_BUNDLE_INSTALLED_H

#include "agent/machine/bundle/store.h"

#define INSTALLED_FILE    TRIARCH_STATE_DIR "/installed.json"
#define INSTALLED_BIN_DIR "/usr/local/bin"

struct installed {
        const char *root; /* borrowed */
        json_t *record;
};
/* Loads the record, which is empty if the file is missing. *ret needs installed_done() in every case. */
[[nodiscard]] int installed_load(const char *root, struct installed *ret, struct error *e);
[[nodiscard]] int installed_save(const struct installed *x, struct error *e);
void installed_done(struct installed *x);

/* Tests whether triarch installed the path, even if the operator has replaced the file since. */
bool installed_lists(const struct installed *x, const char *path);
/* Tests whether triarch installed the path, and the file is either missing or has a size that triarch wrote.
 */
bool installed_has(const struct installed *x, const char *path);
/* Finds the recorded path of a program of the runtime or a CNI plugin. Returns NULL if there is none.
 * Borrowed. */
const char *installed_path(const struct installed *x, const struct bundle_file *f);
/* Returns 1 if the path has this file, 0 if it has another of ours or none, or -ESTALE if its file is not
 * ours. */
int installed_is(const struct installed *x, const char *path, const struct bundle_file *f);
/* Adds a file, and the directories that it needs, to the record in memory. */
[[nodiscard]] int installed_note(struct installed *x, const char *path, const struct bundle_file *f,
                                 struct error *e);
/* Copies a file from the store to a noted path, atomically. Returns 1 if it was written, 0 if it is already
 * there, or -ESTALE if the path has a file that is not ours. */
[[nodiscard]] int installed_put(const struct installed *x, const char *path, const struct bundle_file *f,
                                const struct store *from, struct error *e);
/* Removes our files, the directories that became empty, and the record. Calls `warn` for each file that is
 * not ours any more. Returns the number of files removed. */
[[nodiscard]] int installed_remove(const struct installed *x, void (*warn)(void *userdata, const char *text),
                                   void *userdata, struct error *e);

#endif
