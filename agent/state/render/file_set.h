/* The shared files of a cluster (files.directory): audit policies, encryption keys and other files that flags
 * name.
 *
 * Each master stores a set in a directory that is named after the hash of its contents, and the configuration
 * names that directory. A pod that refers to FILE_SET_MOUNT mounts it there. A changed file therefore changes
 * the manifest, and the rollout restarts, verifies and rolls back the pod as it does for a changed flag. */
#ifndef AGENT_RENDER_FILE_SET_H
#define AGENT_RENDER_FILE_SET_H

#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"

#define FILE_SET_MOUNT  "/etc/triarch/files"
#define FILE_SET_VOLUME "triarch-files"
#define FILE_SET_PREFIX TRIARCH_PATCHES_DIR "/files-"

enum {
        FILE_SET_FILES = 64,
        FILE_SET_BYTES = 40 * 1024, /* as JSON; encrypted, a set has to fit into a generation */
        FILE_DIGEST_SIZE = 17,
};

struct shared_file {
        char *name, *text; /* owned; the text is UTF-8 and may be a secret */
};

struct file_set {                             /* zeros are the empty set */
        struct shared_file v[FILE_SET_FILES]; /* sorted by name */
        size_t n;
        char dir[sizeof FILE_SET_PREFIX + FILE_DIGEST_SIZE]; /* where masters store it; "" if empty */
};
void file_set_done(struct file_set *s); /* wipes the texts */

/* Reads the files in `dir`, except hidden files and editors' backups. *ret needs file_set_done() in every
 * case, also in the functions below. -ENOENT if there is no such directory; all errors fill *e. */
[[nodiscard]] int file_set_read(const char *dir, struct file_set *ret, struct error *e);
/* Reads a stored set. -ESTALE if its files were edited. */
[[nodiscard]] int file_set_load(const char *root, const char *dir, struct file_set *ret, struct error *e);
/* Reads the operator's directory c->files_dir (below `root` if it exists there) and replaces the field with
 * ret->dir. Writes nothing. An empty directory clears the field. */
[[nodiscard]] int file_set_import(const char *root, struct config *c, struct file_set *ret, struct error *e);
/* Makes s->dir contain exactly these files, with mode 0600. Returns the number of files written. */
[[nodiscard]] int file_set_store(const char *root, const struct file_set *s, struct error *e);
/* Tells whether `dir`, which may be NULL, has the name of a stored set. */
[[nodiscard]] bool file_set_is_stored(const char *dir);

/* Returns the text of a file, or NULL. */
[[nodiscard]] const char *file_set_text(const struct file_set *s, const char *name);
/* Does the same for a path in a container. */
[[nodiscard]] const char *file_set_text_at(const struct file_set *s, const char *path);
/* Converts to and from {NAME: TEXT}. -EBADMSG, -ENOMEM. */
[[nodiscard]] json_t *file_set_to_json(const struct file_set *s);
[[nodiscard]] int file_set_from_json(const json_t *o, struct file_set *ret);

/* Computes a short hash that tells contents apart. */
void file_digest(const char *data, size_t size, char out[FILE_DIGEST_SIZE]);

#endif
