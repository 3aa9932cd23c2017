/* containerd's configuration as the files that it reads: config.toml and what that imports, and which of them
 * count. Within this folder.
 *
 * containerd 1.x puts the section of a plugin in a later file in the place of the whole section before it;
 * from 2.0 on the two are merged (mergeConfig() in its services/server/config and
 * cmd/containerd/server/config).
 */
#ifndef AGENT_RUNTIME_FILES_H
#define AGENT_RUNTIME_FILES_H

#include "agent/config/context.h"
#include "agent/runtime/toml.h"

struct runtime_file {
        char *path; /* without the root */
        char *text; /* NUL-terminated, owned */
        size_t size;
        unsigned version; /* of its format; 0: none is given */
        unsigned version_line;
        bool cri;     /* it has settings of CRI's */
        bool changed; /* since it was read */
        bool secret;  /* a password came into it */
};
enum { RUNTIME_MAX_FILES = 64 };
struct runtime_files {
        struct runtime_file v[RUNTIME_MAX_FILES]; /* in the order in which containerd reads them */
        size_t n;
};
void runtime_files_done(struct runtime_files *f);
/* Read them all; a config.toml that is not there is an empty one. */
int runtime_files_load(const struct phase_ctx *ctx, struct runtime_files *ret, struct error *e);
/* Another file at the end; takes text, which ends with a NUL beyond its size. A byte-order mark goes.
 * -ENOMEM, or -EINVAL with *e (file and line) for what no containerd starts with: UTF-16, a key or a table
 * given twice. */
int runtime_files_add(struct runtime_files *f, const char *path, char *text, size_t size, struct error *e);

/* Make all of them readable for every release that knows their format: a byte-order mark goes, version 1
 * becomes 2, which containerd 2 needs, and CRI comes out of disabled_plugins. Sets version and cri. -EINVAL
 * with *e (file and line) for what no containerd starts with. Pure. */
int runtime_format(struct runtime_files *f, struct error *e);

/* containerd 1 reads letters of other character sets, containerd 2 does not start: -EINVAL with *e. */
int runtime_check_utf8(const struct runtime_file *f, struct error *e);

/* Those whose settings of CRI's count, given the major version of containerd (0: not known). */
struct runtime_group {
        struct runtime_file *v;
        size_t n;
};
struct runtime_group runtime_effective(struct runtime_files *f, unsigned major);

/* A setting of CRI's. Format 3 has split its plugin. */
struct runtime_setting {
        bool images;                         /* in format 3: of the plugin for images */
        const char *old[TOML_MAX_DEPTH - 1]; /* its names below the plugin, NULL-ended */
        const char *now[TOML_MAX_DEPTH - 1]; /* from format 3 on; none: as before */
};
void runtime_path(unsigned version, const struct runtime_setting *s, const char *ret[TOML_MAX_DEPTH + 1]);
/* What toml_set() and its like returned: note a change, or refuse by file, line and setting. */
int runtime_outcome(struct runtime_file *f, int r, const struct toml_error *why, const char *setting,
                    struct error *e);

#endif
