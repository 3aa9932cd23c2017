/* containerd's configuration files: config.toml and its imports, and which of them take effect. Private to
 * this folder.
 *
 * In containerd 1.x, a plugin's section in a later file replaces the whole earlier section. Since 2.0, the
 * two are merged (mergeConfig() in containerd's services/server/config and cmd/containerd/server/config). */
#ifndef AGENT_RUNTIME_FILES_H
#define AGENT_RUNTIME_FILES_H

#include "agent/base/config/context.h"
#include "agent/machine/runtime/toml.h"

struct runtime_file {
        char *path; /* without the --root prefix */
        char *text; /* NUL-terminated, owned */
        size_t size;
        unsigned version; /* format version; 0: not specified */
        unsigned version_line;
        bool cri;          /* contains CRI settings */
        bool cri_disabled; /* before runtime_format() */
        bool changed;      /* modified since it was read */
        bool secret;       /* a password was written to it */
};
enum { RUNTIME_MAX_FILES = 64 };
struct runtime_files {
        struct runtime_file v[RUNTIME_MAX_FILES]; /* in the order in which containerd reads them */
        size_t n;
};
void runtime_files_done(struct runtime_files *f);
/* Returns the beginning of a new config.toml: the format version and the default imports of this node's
 * containerd. An unknown release gets version 2, which all releases read. */
const char *runtime_new_config(const struct phase_ctx *ctx);
#define RUNTIME_DROP_INS "/etc/containerd/conf.d/*.toml"
/* Tells whether this node's containerd reads RUNTIME_DROP_INS if config.toml has no `imports`. */
bool runtime_has_default_imports(const struct phase_ctx *ctx);
/* Returns the built-in configuration of the installed containerd (malloc'ed), or NULL. */
char *runtime_default_config(const char *root);
/* Reads all files. A missing or empty config.toml is replaced by runtime_new_config(). */
[[nodiscard]] int runtime_files_load(const struct phase_ctx *ctx, struct runtime_files *ret, struct error *e);
/* Appends a file and takes ownership of `text`, which has a NUL at text[size]. Removes a byte order mark.
 * Returns 0, -ENOMEM, or -EINVAL with the file and line in *e for content that no containerd accepts, such
 * as UTF-16 or a duplicate key or table. */
[[nodiscard]] int runtime_files_add(struct runtime_files *f, const char *path, char *text, size_t size,
                                    struct error *e);

/* Makes all files readable by every release that supports their format: converts version 1 to 2, which
 * containerd 2 requires, and removes CRI from disabled_plugins. Sets `version` and `cri`. Returns -EINVAL
 * with the file and line in *e for content that no containerd accepts. Pure. */
[[nodiscard]] int runtime_format(struct runtime_files *f, struct error *e);

/* Returns -EINVAL with *e if the file is not valid UTF-8. containerd 1 accepts other encodings, but
 * containerd 2 does not start. */
[[nodiscard]] int runtime_check_utf8(const struct runtime_file *f, struct error *e);

/* The files whose CRI settings take effect for a major version of containerd (0: unknown). */
struct runtime_group {
        struct runtime_file *v;
        size_t n;
};
struct runtime_group runtime_effective(struct runtime_files *f, unsigned major);

/* Sets Debian's directory of CNI plugins again, if the plugins are only there and a replaced config.toml has
 * lost it. Call it after runtime_format(). Returns 1 if it did, 0, or a negative errno with *e. */
[[nodiscard]] int runtime_cni_dir_restore(const char *root, struct runtime_files *f, unsigned major,
                                          struct error *e);

/* A CRI setting. Format version 3 splits the CRI plugin into an images plugin and a runtime plugin. */
struct runtime_setting {
        bool images;                         /* in version 3: belongs to the images plugin */
        const char *old[TOML_MAX_DEPTH - 1]; /* path below the plugin, NULL-terminated */
        const char *now[TOML_MAX_DEPTH - 1]; /* path since version 3; empty: unchanged */
};
void runtime_path(unsigned version, const struct runtime_setting *s, const char *ret[TOML_MAX_DEPTH + 1]);
/* Handles the result of toml_set() or a similar function: records a change, or reports an error with the
 * file, line and setting. */
[[nodiscard]] int runtime_outcome(struct runtime_file *f, int r, const struct toml_error *why,
                                  const char *setting, struct error *e);

#endif
