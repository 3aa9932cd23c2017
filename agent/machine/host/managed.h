/* Reversible changes to the host: triarch's own files in other programs' directories, edits of existing
 * files, and runtime values. Certificates, manifests and the kubelet's files are not covered;
 * output_put_file() writes those.
 *
 * Before each change, the original state is synced to /var/lib/triarch/host (0700): a copy of each file
 * (0600) and a journal of all changes. `triarch reset` can therefore restore contents, mode and owner
 * exactly, even after a power loss at any moment. */
#ifndef AGENT_HOST_MANAGED_H
#define AGENT_HOST_MANAGED_H

#include "agent/base/common/paths.h"
#include "agent/base/config/context.h"

#define MANAGED_DIR     TRIARCH_STATE_DIR "/host"
#define MANAGED_JOURNAL MANAGED_DIR "/journal.json"

enum managed { MANAGED_KEPT, MANAGED_MADE, MANAGED_CHANGED };

/* The desired state of a file. */
struct managed_file {
        const char *path; /* below ctx->root */
        mode_t mode;      /* 0600 if it will contain a secret */
        const char *text;
        size_t size;
};
/* Writes the file and reports "[host] created F" or "[host] changed F"; -v adds a diff. An existing file
 * keeps its owner and mode, except that a requested mode of 0600 removes access for group and others. A dry
 * run only prints the diff. Returns an enum managed, or a negative errno with *e. */
[[nodiscard]] int managed_put(struct phase_ctx *ctx, const char *phase, const struct managed_file *f,
                              struct error *e);
/* Works like managed_put(), for a world-readable file that only triarch owns. Returns -EEXIST, with the
 * path in *e, if the file was created or modified outside triarch. */
[[nodiscard]] int managed_own(struct phase_ctx *ctx, const char *phase, const char *path, const char *text,
                              struct error *e);
/* Creates a symbolic link. An existing link to `target` is kept; anything else at `path` gives -EEXIST. */
[[nodiscard]] int managed_link(struct phase_ctx *ctx, const char *phase, const char *path, const char *target,
                               struct error *e);
/* Restores the original state of `path` if triarch changed it, for a setting that is no longer wanted.
 * Returns 1 if it was restored. */
[[nodiscard]] int managed_drop(struct phase_ctx *ctx, const char *phase, const char *path, struct error *e);
/* Rolls back a harmful change to `path` by restoring the last content that triarch did not write: the
 * original file, or the operator's later edit. Returns 1 if it was restored, 0 if triarch did not change
 * it, and -ESTALE if it has been modified since. */
[[nodiscard]] int managed_revert(struct phase_ctx *ctx, const char *phase, const char *path, struct error *e);
/* Reads `path` into a malloc'ed, NUL-terminated buffer. For a missing file, *ret is "" and *ret_there is
 * false. */
[[nodiscard]] int managed_read(const struct phase_ctx *ctx, const char *path, char **ret, size_t *ret_size,
                               bool *ret_there, struct error *e);

/* Records the original runtime value under (kind, key). Call it before changing the value. Only the first
 * record for a key is kept. */
[[nodiscard]] int managed_note(const struct phase_ctx *ctx, const char *kind, const char *key,
                               const char *before, struct error *e);
/* Deletes that record, after the original value was restored. */
[[nodiscard]] int managed_forget(const struct phase_ctx *ctx, const char *kind, const char *key,
                                 struct error *e);
/* Track a file that another program writes at our request, such as a firewalld zone. managed_guard() saves
 * `path` before the first request, and managed_guard_seal() records its digest after the last one. If the
 * digest still matches when `triarch reset` begins, there were no other edits and the saved content is
 * restored. */
[[nodiscard]] int managed_guard(const struct phase_ctx *ctx, const char *path, struct error *e);
[[nodiscard]] int managed_guard_seal(const struct phase_ctx *ctx, const char *path, struct error *e);
/* Returns true if the journal has an entry for (kind, key). */
bool managed_noted(const char *root, const char *kind, const char *key);

/* A callback that restores the runtime values of one kind during reset. It returns 0, or a negative errno
 * with `why` filled in; a failure is only a warning. */
struct managed_undoer {
        const char *kind;
        int (*undo)(void *userdata, const char *key, const char *before, struct error *why);
};
/* Undoes all changes in the journal in reverse order, then removes the journal. It can be interrupted at
 * any point and run again.
 *
 * A file that was edited after triarch's last change is left as it is. A file that was edited between two
 * of triarch's changes is restored to that edit. In both cases a warning is given, and the original is
 * saved as FILE.before-triarch.
 *
 * With --root, only files are restored. `undoers` is NULL or terminated by a NULL kind. *ret receives the
 * number of changes undone. */
[[nodiscard]] int managed_undo(const char *root, const struct managed_undoer *undoers, void *userdata,
                               void (*warn)(void *userdata, const char *text), unsigned *ret,
                               struct error *e);

#endif
