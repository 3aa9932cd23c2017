#include "agent/base/config/patches.h"
#include "agent/base/util/macros.h"
#include "pki/text.h"
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

enum { PATCH_MAX_SIZE = 1 << 20, PATCH_MAX_DEPTH = 16, PATCH_MAX_FILES = 1024 };

static int ignore(struct patches *p, const char *name, const char *why, struct error *e) {
        if (!ARRAY_RESIZE(p->ignored, p->n_ignored + 1))
                return error_memory(e);
        if (asprintf(&p->ignored[p->n_ignored], "%s: %s", name, why) < 0)
                return error_memory(e);
        p->n_ignored++;
        return 0;
}

/* Takes ownership of the text. */
static int add(struct patches *p, const char *path, const struct tmpl_patch *patch, char *text, size_t size,
               struct error *e) {
        CLEANUP(freep) char *owned = text;

        if (!ARRAY_RESIZE(p->v, p->n + 1))
                return error_memory(e);
        p->v[p->n] = *patch;
        if (!(p->v[p->n].file = strdup(path)))
                return error_memory(e);
        p->v[p->n].text = TAKE_PTR(owned);
        p->v[p->n++].size = size;
        return 0;
}

static int load_file(struct patches *p, const char *path, const char *name, struct error *e) {
        struct tmpl_patch patch = { 0 };
        struct tmpl_error why = { 0 };
        char *text = NULL;
        size_t size;
        int r = tmpl_patch_name(name, &patch.target, &patch.type, &why);

        if (r == -ENOENT)
                return ignore(p, path, why.what + strlen(name) + 2, e);
        if (r < 0)
                return error_set(e, EXIT_INPUT, "patches: %s", why.what);
        if (p->n == PATCH_MAX_FILES)
                return error_set(e, EXIT_INPUT, "patches: too many files; the limit is %d", PATCH_MAX_FILES);
        if ((r = pki_text_read(path, PATCH_MAX_SIZE, &text, &size)) < 0)
                return error_set(e, EXIT_INPUT, "patches: failed to read %s: %s", path, pki_text_strerror(r));
        if (!size) {
                free(text);
                return ignore(p, path, "the patch is empty", e);
        }
        return add(p, path, &patch, text, size, e);
}

/* Compares bytes, regardless of the locale. */
static int compare_names(const struct dirent **a, const struct dirent **b) {
        return strcmp((*a)->d_name, (*b)->d_name);
}

static int load_dir(struct patches *p, const char *dir, unsigned depth, struct error *e);

static int load_entry(struct patches *p, const char *dir, const char *name, unsigned depth, struct error *e) {
        char path[PATH_MAX];
        struct stat st;

        if (!strcmp(name, ".") || !strcmp(name, ".."))
                return 0;
        if (snprintf(path, sizeof path, "%s/%s", dir, name) >= (int)sizeof path)
                return error_set(e, EXIT_INPUT, "patches: the path of %s is too long", name);
        if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode))
                return load_dir(p, path, depth + 1, e);
        return load_file(p, path, name, e);
}

static int load_dir(struct patches *p, const char *dir, unsigned depth, struct error *e) {
        struct dirent **names = NULL;
        int n, r = 0;

        if (depth > PATCH_MAX_DEPTH)
                return error_set(e, EXIT_INPUT, "patches: the directory %s is nested too deeply", dir);
        n = scandir(dir, &names, NULL, compare_names);
        if (n < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "patches.directory (--patches): failed to read %s: %s. Specify a readable directory",
                        dir, strerror(errno));
        for (int i = 0; i < n && r == 0; i++)
                r = load_entry(p, dir, names[i]->d_name, depth, e);
        for (int i = 0; i < n; i++)
                free(names[i]);
        free(names);
        return r;
}

int patches_load(const char *dir, struct patches *ret, struct error *e) {
        *ret = (struct patches){ 0 };
        return dir ? load_dir(ret, dir, 0, e) : 0;
}

void patches_done(struct patches *p) {
        for (size_t i = 0; i < p->n; i++) {
                free((void *)p->v[i].file);
                free((void *)p->v[i].text);
        }
        for (size_t i = 0; i < p->n_ignored; i++)
                free(p->ignored[i]);
        free(p->v);
        free(p->ignored);
        *p = (struct patches){ 0 };
}
