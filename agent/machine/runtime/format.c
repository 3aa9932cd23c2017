#include "agent/base/util/macros.h"
#include "agent/base/util/utf8.h"
#include "agent/machine/runtime/files.h"
#include "agent/machine/runtime/toml_scan.h"

enum { NEWEST = 4 };

/* Plugin names in format version 1, from containerd's own migration table (v1MigratePluginName()). */
static const struct renamed {
        const char *id, *uri;
} renamed[] = {
        { "cri", "io.containerd.grpc.v1.cri" },
        { "cgroups", "io.containerd.monitor.v1.cgroups" },
        { "linux", "io.containerd.runtime.v1.linux" },
        { "scheduler", "io.containerd.gc.v1.scheduler" },
        { "bolt", "io.containerd.metadata.v1.bolt" },
        { "task", "io.containerd.runtime.v2.task" },
        { "opt", "io.containerd.internal.v1.opt" },
        { "restart", "io.containerd.internal.v1.restart" },
        { "tracing", "io.containerd.internal.v1.tracing" },
        { "otlp", "io.containerd.tracing.processor.v1.otlp" },
        { "aufs", "io.containerd.snapshotter.v1.aufs" },
        { "btrfs", "io.containerd.snapshotter.v1.btrfs" },
        { "devmapper", "io.containerd.snapshotter.v1.devmapper" },
        { "native", "io.containerd.snapshotter.v1.native" },
        { "overlayfs", "io.containerd.snapshotter.v1.overlayfs" },
        { "zfs", "io.containerd.snapshotter.v1.zfs" },
        { "diff-service", "io.containerd.service.v1.diff-service" },
};
static const char *const cri_plugins[] = { "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.images",
                                           "io.containerd.cri.v1.runtime" };

static int find_version(struct runtime_file *f, struct error *e) {
        static const char *const path[] = { "version", NULL };
        struct toml_error why = { 0 };
        const char *v;
        size_t n;
        int r = toml_get(f->text, f->size, path, &v, &n, &why);

        f->version = 0;
        if (r <= 0)
                return r < 0 ? error_at(e, f->path, why.line, 1, "%s", why.what) : 0;
        if (n != 1 || *v < '1' || *v > '0' + NEWEST)
                return error_at(e, f->path, why.line, 1,
                                "unsupported version = %.*s: expected 1 to %d. Configure containerd manually "
                                "and use --skip-phases runtime",
                                (int)n, v, NEWEST);
        f->version = (unsigned)(*v - '0');
        f->version_line = why.line;
        return 0;
}

/* Finds the first plugin that has a version 1 name. Returns its line, or 0 if there is none. */
static unsigned find_short_name(const struct runtime_file *f, char ret[TOML_MAX_KEY]) {
        static const char *const path[] = { "plugins", toml_any, NULL };
        struct toml_cursor c = { .s = f->text, .n = f->size, .line = 1 };
        struct toml_place p = { 0 };
        struct toml_statement s;
        struct toml_error why;

        while (toml_next(&c, &s, &why) == 0 && s.kind != TOML_END && toml_enter(&p, &s, &why) == 0) {
                const struct toml_key *k = s.kind == TOML_PAIR ? &p.full : &s.key;

                if (toml_common(k, path) == 2 && !strchr(k->part[1], '.')) {
                        snprintf(ret, TOML_MAX_KEY, "%s", k->part[1]);
                        return s.line;
                }
        }
        return 0;
}

static int set_version(struct runtime_file *f, unsigned version, struct error *e) {
        static const char *const path[] = { "version", NULL };
        const char value[] = { (char)('0' + version), '\0' };
        struct toml_error why = { 0 };
        int r = toml_set(&f->text, &f->size, path, value, &why);

        f->version = version;
        return runtime_outcome(f, r, &why, "version", e);
}

/* Converts version 1 plugin names, because containerd 2 ignores the CRI settings of a version 1 file. */
static int rename_plugins(struct runtime_file *f, struct error *e) {
        char name[TOML_MAX_KEY];
        unsigned line;
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(renamed) && r == 0; i++) {
                const char *const path[] = { "plugins", renamed[i].id, NULL };
                struct toml_error why = { 0 };

                r = toml_rename(&f->text, &f->size, path, renamed[i].uri, &why);
                r = runtime_outcome(f, r, &why, renamed[i].id, e);
        }
        if (r < 0)
                return r;
        if (!(line = find_short_name(f, name)))
                return 0;
        return error_at(
                e, f->path, line, 1,
                "the plugin name \"%s\" is valid only in configuration version 1, which containerd 2 no "
                "longer supports. Use the full name (io.containerd.TYPE.vN.%s) and set version = 2",
                name, name);
}

static bool has_plugin(const struct runtime_file *f, const char *name) {
        const char *const path[] = { "plugins", name, NULL };
        struct toml_error why = { 0 };

        return toml_has(f->text, f->size, path, &why) > 0;
}

/* Determines the format version of a file. An imported file without a version inherits that of the
 * importing file. The exception is an importing file of version 3: containerd 2 then treats the import as
 * version 1. */
static int find_format(struct runtime_file *f, const struct runtime_file *first, struct error *e) {
        char name[TOML_MAX_KEY];
        bool split = has_plugin(f, cri_plugins[1]) || has_plugin(f, cri_plugins[2]);
        unsigned known = split ? first->version : 2;
        int r = 0;

        if (f->version == 1 || (f->version < 3 && find_short_name(f, name))) {
                r = rename_plugins(f, e);
                if (r < 0)
                        return r;
                return set_version(f, 2, e);
        }
        if (f->version)
                return 0;
        if (f != first && (first->version < 3 || !(split || has_plugin(f, cri_plugins[0])))) {
                f->version = known;
                return 0;
        }
        return set_version(f, f == first && split ? 3 : known, e);
}

/* Maps an item of disabled_plugins, and drops the CRI plugins. Docker's containerd package ships with CRI
 * disabled. */
static const char *enabled(void *userdata, const char *item) {
        (void)userdata;
        for (size_t i = 0; i < ARRAY_SIZE(cri_plugins); i++)
                if (!strcmp(item, cri_plugins[i]) || !strcmp(item, "cri"))
                        return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(renamed); i++)
                if (!strcmp(item, renamed[i].id))
                        return renamed[i].uri;
        return item;
}

static const char *required(void *userdata, const char *item) {
        const char *other = enabled(userdata, item);

        return other ? other : !strcmp(item, "cri") ? cri_plugins[0] : item;
}

static const char *note_disabled(void *userdata, const char *item) {
        struct runtime_file *f = userdata;
        const char *kept = enabled(NULL, item);

        f->cri_disabled |= !kept;
        return kept;
}

static int map_list(struct runtime_file *f, const char *list, toml_map_fn map, struct error *e) {
        const char *const path[] = { list, NULL };
        struct toml_error why = { 0 };
        int r = toml_map(&f->text, &f->size, path, map, f, &why);

        return runtime_outcome(f, r, &why, list, e);
}

/* Rejects an import with a newer version than config.toml. containerd 1.7 and 2.3 do not start with it,
 * and 2.0 to 2.2 ignore the CRI settings of config.toml. */
static int check_newer(const struct runtime_file *f, const struct runtime_file *first, struct error *e) {
        if (f->version <= first->version)
                return 0;
        return error_at(
                e, f->path, f->version_line, 1,
                "this file has version = %u, but %s, which imports it, has version = %u. containerd would "
                "fail to start or ignore the importing file's settings. Use the same version in both files; "
                "`containerd config migrate` prints the newest one",
                f->version, first->path, first->version);
}

int runtime_check_utf8(const struct runtime_file *f, struct error *e) {
        unsigned line = 1, code;
        size_t n;

        for (const char *s = f->text; *s; s += n) {
                if (!(n = utf8_decode(s, UTF8_MAX, &code)))
                        return error_at(e, f->path, line, 1,
                                        "invalid UTF-8, which prevents containerd 2 from starting. Save the "
                                        "file as UTF-8 (iconv -f latin1 -t utf-8)");
                line += *s == '\n';
        }
        return 0;
}

int runtime_format(struct runtime_files *f, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < f->n && r == 0; i++) {
                struct runtime_file *x = &f->v[i];

                if ((r = find_version(x, e)) < 0 || (r = find_format(x, f->v, e)) < 0 ||
                    (r = check_newer(x, f->v, e)) < 0 ||
                    (r = map_list(x, "disabled_plugins", note_disabled, e)) < 0 ||
                    (r = map_list(x, "required_plugins", required, e)) < 0)
                        return r;
                for (size_t k = 0; k < ARRAY_SIZE(cri_plugins); k++)
                        x->cri |= has_plugin(x, cri_plugins[k]);
        }
        return r;
}
