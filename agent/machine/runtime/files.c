#include "agent/machine/runtime/files.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/runtime/containerd_config.h"
#include <errno.h>
#include <glob.h>

enum { FILE_MAX = 1 << 20, MAX_IMPORTS = 64 };

void runtime_files_done(struct runtime_files *f) {
        for (size_t i = 0; i < f->n; i++) {
                secret_free_bytes(f->v[i].text, f->v[i].size);
                free(f->v[i].path);
        }
        f->n = 0;
}

/* Checks the encoding and syntax. Removes a byte order mark, which Notepad writes and containerd 2
 * rejects. */
static int check_text(struct runtime_file *f, struct error *e) {
        struct toml_error why = { 0 };
        int r;

        if (f->size >= 2 && (!memcmp(f->text, "\xff\xfe", 2) || !memcmp(f->text, "\xfe\xff", 2)))
                return error_at(
                        e, f->path, 1, 1,
                        "the file is encoded as UTF-16, which containerd cannot read. Save it as UTF-8");
        if (f->size >= 3 && !memcmp(f->text, "\xef\xbb\xbf", 3)) {
                f->size -= 3;
                memmove(f->text, f->text + 3, f->size + 1);
                f->changed = true;
        }
        if ((r = toml_check(f->text, f->size, &why)) != -EINVAL)
                return r;
        return error_at(e, f->path, why.line, why.line ? 1 : 0,
                        "%s. containerd cannot start with this file. Fix the file, "
                        "or move it away",
                        why.what);
}

int runtime_files_add(struct runtime_files *f, const char *path, char *text, size_t size, struct error *e) {
        char *copy = strdup(path);

        if (copy && f->n < RUNTIME_MAX_FILES) {
                f->v[f->n] = (struct runtime_file){ .path = copy, .text = text, .size = size };
                return check_text(&f->v[f->n++], e);
        }
        error_set(e, EXIT_FAILED,
                  copy ? "containerd's configuration has more than %d files" : "out of memory",
                  RUNTIME_MAX_FILES);
        free(text);
        free(copy);
        return -ENOMEM;
}

/* Tests whether the file is already loaded, because files may import each other. */
static bool is_loaded(const struct runtime_files *f, const char *path) {
        for (size_t i = 0; i < f->n; i++)
                if (!strcmp(f->v[i].path, path))
                        return true;
        return false;
}

/* Resolves an import relative to the importing file. containerd 1.6 before 1.6.21 resolves a relative
 * pattern from its working directory instead. The check after the restart reports that case. */
static int resolve(const char *from, const char *import, char out[PATH_MAX]) {
        int dir = (int)(strrchr(from, '/') - from), n;

        while (!strncmp(import, "./", 2))
                import += 2;
        n = *import == '/' ? snprintf(out, PATH_MAX, "%s", import)
                           : snprintf(out, PATH_MAX, "%.*s/%s", dir, from, import);
        return n < PATH_MAX ? 0 : -ENAMETOOLONG;
}

static int load(const struct phase_ctx *ctx, struct runtime_files *f, const char *path, const char *from,
                unsigned line, struct error *e) {
        char real[PATH_MAX], *text = NULL;
        size_t size = 0;
        int r;

        if (is_loaded(f, path))
                return 0;
        r = phase_path(ctx, path, real) ? file_read(real, FILE_MAX, &text, &size) : -ENAMETOOLONG;
        if (r < 0)
                return error_at(e, from, line, 1,
                                "failed to read the imported file %s: %s. containerd cannot start without "
                                "it. Create the file, or remove it from imports",
                                path, strerror(-r));
        return runtime_files_add(f, path, text, size, e);
}

/* Loads one import. A pattern may match no file, but a plain name must exist. As in containerd, patterns
 * also match names that begin with a dot. */
static int follow(const struct phase_ctx *ctx, struct runtime_files *f, const char *path, const char *from,
                  unsigned line, struct error *e) {
        char real[PATH_MAX];
        glob_t g = { 0 };
        int r = 0;

        if (!strchr(path, '*'))
                return load(ctx, f, path, from, line, e);
        if (!phase_path(ctx, path, real) || glob(real, GLOB_PERIOD, NULL, &g) != 0)
                return 0;
        for (size_t i = 0; i < g.gl_pathc && r == 0; i++)
                r = load(ctx, f, g.gl_pathv[i] + strlen(ctx->root), from, line, e);
        globfree(&g);
        return r;
}

/* Looks for the files first, because asking containerd for its release is slow. */
static bool reads_drop_ins(const struct phase_ctx *ctx) {
        char real[PATH_MAX];
        glob_t g = { 0 };
        const bool any = phase_path(ctx, RUNTIME_DROP_INS, real) && glob(real, GLOB_PERIOD, NULL, &g) == 0;

        globfree(&g);
        return any && runtime_has_default_imports(ctx);
}

static int follow_all(const struct phase_ctx *ctx, struct runtime_files *f, size_t i, struct error *e) {
        static const char *const path[] = { "imports", NULL };
        const char *from = f->v[i].path;
        char *imports[MAX_IMPORTS], to[PATH_MAX];
        struct toml_error why = { 0 };
        int n = toml_strings(f->v[i].text, f->v[i].size, path, imports, MAX_IMPORTS, &why), r = 0;

        if (n < 0)
                return error_at(e, from, why.line, why.line ? 1 : 0, "%s", why.what);
        if (i == 0 && toml_has(f->v[i].text, f->v[i].size, path, &why) == 0 && reads_drop_ins(ctx))
                return follow(ctx, f, RUNTIME_DROP_INS, from, 0, e);
        for (int k = 0; r == 0 && k < n; k++) {
                r = resolve(from, imports[k], to);
                if (r == 0)
                        r = follow(ctx, f, to, from, why.line, e);
        }
        for (int k = 0; k < n; k++)
                free(imports[k]);
        return r;
}

int runtime_files_load(const struct phase_ctx *ctx, struct runtime_files *ret, struct error *e) {
        char *text = NULL;
        size_t size;
        bool there;
        int r = managed_read(ctx, RUNTIME_CONFIG, &text, &size, &there, e);

        ret->n = 0;
        if (r == 0 && strspn(text, " \t\r\n") == size) {
                free(text);
                if (!(text = strdup(runtime_new_config(ctx))))
                        return error_memory(e);
                size = strlen(text);
        }
        if (r == 0)
                r = runtime_files_add(ret, RUNTIME_CONFIG, text, size, e);
        for (size_t i = 0; i < ret->n && r == 0; i++)
                r = follow_all(ctx, ret, i, e);
        return r;
}

struct runtime_group runtime_effective(struct runtime_files *f, unsigned major) {
        bool merges = major >= 2;
        size_t last = 0;

        for (size_t i = 0; i < f->n; i++) {
                merges |= major == 0 && f->v[i].version >= 3;
                last = f->v[i].cri ? i : last;
        }
        return merges ? (struct runtime_group){ f->v, f->n } : (struct runtime_group){ &f->v[last], 1 };
}

void runtime_path(unsigned version, const struct runtime_setting *s, const char *ret[TOML_MAX_DEPTH + 1]) {
        const char *const *below = version >= 3 && s->now[0] ? s->now : s->old;
        size_t n = 0;

        ret[n++] = "plugins";
        ret[n++] = version < 3 ? "io.containerd.grpc.v1.cri"
                   : s->images ? "io.containerd.cri.v1.images"
                               : "io.containerd.cri.v1.runtime";
        while (*below)
                ret[n++] = *below++;
        ret[n] = NULL;
}

int runtime_outcome(struct runtime_file *f, int r, const struct toml_error *why, const char *setting,
                    struct error *e) {
        if (r == -EINVAL)
                return error_at(e, f->path, why->line, why->line ? 1 : 0,
                                "cannot set %s: %s. Set it manually, or move the file away so that triarch "
                                "creates a new one",
                                setting, why->what);
        if (r < 0)
                return error_set(e, EXIT_FAILED, "out of memory"), r;
        f->changed |= r == 1;
        return 0;
}

int runtime_check_files(const struct phase_ctx *ctx, struct error *e) {
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        int r = runtime_files_load(ctx, &f, e);

        if (r < 0)
                return r;
        return runtime_format(&f, e);
}
