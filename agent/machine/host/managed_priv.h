/* The journal behind managed.h. Private to managed*.c and checkpoint.c. */
#ifndef AGENT_HOST_MANAGED_PRIV_H
#define AGENT_HOST_MANAGED_PRIV_H

#include "agent/base/common/error.h"
#include <sys/types.h>

enum {
        MANAGED_MAX = 512,
        MANAGED_KEY = 512,
        MANAGED_DIGEST = 65,
        MANAGED_FILE_MAX = 1 << 20,
        MANAGED_JOURNAL_MAX = 4 << 20
};

#define MANAGED_MIXED  "+"
#define MANAGED_FILE   "file"
#define MANAGED_LINK   "link"
#define MANAGED_SUBDIR "dir"
#define MANAGED_GUARD  "guard"
/* An external edit that triarch found when it changed the file again. Only key, before, mode, owner and
 * was are used in such an entry. */
#define MANAGED_THEIRS "theirs"

struct managed_entry {
        char kind[24];
        char key[MANAGED_KEY];    /* path without root, or the name of a runtime value */
        char before[MANAGED_KEY]; /* backup in MANAGED_DIR ("" if no file existed), or a value */
        mode_t mode;              /* mode and owner of the original file */
        uid_t uid;
        gid_t gid;
        char was[MANAGED_DIGEST]; /* SHA-256 of the original file; "" if none existed */
        /* Digests of the content last written and of the content it replaced; after a power loss the file
         * may have either. For a link, `wrote` is the target. The prefix MANAGED_MIXED means that the
         * written content includes external edits made between two of our changes, so we must not simply
         * restore the original. */
        char wrote[MANAGED_KEY], replaced[MANAGED_DIGEST];
};
struct managed_journal {
        struct managed_entry *v;
        size_t n;
};

void managed_digest(const void *data, size_t size, char ret[MANAGED_DIGEST]);
/* Loads the journal. A missing file gives an empty journal. */
[[nodiscard]] int managed_journal_load(const char *root, struct managed_journal *ret, struct error *e);
[[nodiscard]] int managed_journal_save(const char *root, const struct managed_journal *j, struct error *e);
/* Do the same for another file of that format. */
[[nodiscard]] int managed_journal_read(const char *root, const char *file, struct managed_journal *ret,
                                       struct error *e);
[[nodiscard]] int managed_journal_write(const char *root, const char *file, const struct managed_journal *j,
                                        struct error *e);
void managed_journal_done(struct managed_journal *j);
struct managed_entry *managed_journal_find(const struct managed_journal *j, const char *kind,
                                           const char *key);
/* Appends an entry. Returns NULL with *e if the journal is full or the key is too long. */
[[nodiscard]] struct managed_entry *managed_journal_add(struct managed_journal *j, const char *kind,
                                                        const char *key, struct error *e);
/* Removes the entry. The caller saves the journal. */
void managed_journal_remove(struct managed_journal *j, struct managed_entry *x);

/* Undoes one file, link or directory entry. Returns 1 if it was undone, 0 if there was nothing to do,
 * -ESTALE if it was modified externally since, or another negative errno with *e. */
[[nodiscard]] int managed_undo_path(const char *root, const struct managed_entry *x, struct error *e);
/* Restores the external edit that preceded triarch's last write, if `path` still has the content of that
 * write. Returns as managed_undo_path() does, and 0 if there was no such edit. */
[[nodiscard]] int managed_undo_ours(const char *root, const struct managed_journal *j, const char *path,
                                    struct error *e);

#endif
