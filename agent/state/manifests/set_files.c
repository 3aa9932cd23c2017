/* The reading of a set from the operator's files and directories. */
#include "agent/base/util/file.h"
#include "agent/state/manifests/namespace.h"
#include <dirent.h>
#include <errno.h>
#include <strings.h>
#include <sys/stat.h>

#define MISSING "If it had manifests, their objects will be pruned. Restore or delete it"

enum { DEPTH_MAX = 16 }; /* also ends a loop of symbolic links */

static bool has_extension(const char *name) {
        const char *dot = strrchr(name, '.');

        return dot && (!strcasecmp(dot, ".yaml") || !strcasecmp(dot, ".yml") || !strcasecmp(dot, ".json"));
}

/* Tests for what a failed `helm template >FILE` leaves. Some shells add a byte order mark, or write UTF-16.
 */
static bool is_blank(const char *text, size_t size) {
        for (size_t i = 0; i < size; i++)
                if (text[i] && !strchr(" \t\r\n\xef\xbb\xbf\xff\xfe", text[i]))
                        return false;
        return true;
}

static int read_file(struct manifest_set *s, const char *path, struct error *e) {
        char *text = NULL;
        size_t size = 0;
        int r = file_read(path, MANIFESTS_TEXT - s->input.bytes, &text, &size);

        if (r == -EFBIG)
                return error_at(e, path, 0, 0,
                                "with this file, the manifests exceed the limit of %d MiB. Apply large sets "
                                "of CustomResourceDefinitions separately, with kubectl",
                                MANIFESTS_TEXT >> 20);
        if (r < 0)
                return error_at(e, path, 0, 0, "failed to read the manifests: %s",
                                r == -EINVAL ? "not a regular file" : strerror(-r));
        if (is_blank(text, size))
                r = error_at(e, path, 0, 0,
                             "the file is empty. Check the command that wrote it. To remove its objects, "
                             "delete the file");
        else
                r = manifest_set_parse(s, text, size, path, e);
        secret_free_bytes(text, size);
        return r;
}

static int is_visible(const struct dirent *x) {
        return *x->d_name != '.';
}

static int by_name(const struct dirent **a, const struct dirent **b) {
        return strcmp((*a)->d_name, (*b)->d_name);
}

static int read_path(struct manifest_set *s, const char *path, unsigned depth, struct error *e) {
        const bool is_manifest = depth == 0 || has_extension(path); /* unless it is a directory */
        struct dirent **entries;
        char below[PATH_MAX];
        struct stat st;
        int n, r = 0;

        if (stat(path, &st) < 0) {
                if (!is_manifest)
                        documents_warn(&s->input, path, 0, "failed to read it: %s. " MISSING,
                                       strerror(errno));
                st.st_mode = 0;
        }
        if (!S_ISDIR(st.st_mode))
                return is_manifest ? read_file(s, path, e) : 0;
        if (depth == DEPTH_MAX)
                return error_at(e, path, 0, 0,
                                "the directories are nested too deeply. Check for a loop of symbolic links");
        if ((n = scandir(path, &entries, is_visible, by_name)) < 0)
                return error_at(e, path, 0, 0, "failed to read the directory: %s", strerror(errno));
        if (n == 0)
                documents_warn(&s->input, path, 0, "the directory is empty. " MISSING);
        for (int i = 0; i < n; i++) {
                if (r == 0 &&
                    snprintf(below, sizeof below, "%s%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/",
                             entries[i]->d_name) >= (int)sizeof below)
                        r = error_at(e, path, 0, 0, "a path in this directory is too long");
                if (r == 0)
                        r = read_path(s, below, depth + 1, e);
                free(entries[i]);
        }
        free(entries);
        return r;
}

/* An empty directory is refused, because a failed copy or mount would otherwise prune the application. */
int manifest_set_read(const struct str_list *paths, const char *namespace, struct manifest_set *ret,
                      struct error *e) {
        int r;

        *ret = (struct manifest_set){ 0 };
        for (size_t i = 0; i < paths->n; i++) {
                const size_t before = ret->input.bytes;

                if (config_manifests_are_stored(paths->items[i]))
                        continue;
                if ((r = read_path(ret, paths->items[i], 0, e)) < 0)
                        return r;
                if (ret->input.bytes == before)
                        return error_at(e, paths->items[i], 0, 0,
                                        "found no manifests. Add .yaml, .yml or .json files, or do not name "
                                        "this path");
        }
        if (namespace) {
                if ((r = manifest_set_fill_namespace(ret, namespace, e)) < 0)
                        return r;
        }
        manifest_set_warn_default(ret);
        return ret->n ? manifest_set_pack(ret, e) : 0;
}

int manifest_set_import(struct config *c, struct manifest_set *ret, struct error *e) {
        struct str_list *list = &c->manifests;
        size_t kept = 0;
        int r = manifest_set_read(list, NULL, ret, e);

        if (r < 0)
                return r;
        for (size_t i = 0; i < list->n; i++) {
                char *item = TAKE_PTR(list->items[i]);

                if (config_manifests_are_stored(item) && strcmp(item, ret->ref) != 0)
                        list->items[kept++] = item;
                else
                        free(item);
        }
        list->n = kept;
        if (!*ret->ref)
                return 0;
        return str_list_add(list, ret->ref) < 0 ? error_memory(e) : 0;
}

/* The directory is not compared, because each version may have its own. */
int manifest_set_check_emptied(const struct manifest_set *given, const struct manifest_set *from,
                               const struct manifest_set *to, struct error *e) {
        for (size_t i = 0; i < given->empty_files.n; i++)
                for (size_t k = 0; k < from->n; k++) {
                        const char *file = given->empty_files.items[i];
                        const struct manifest *m = &from->v[k];

                        if (!strcmp(basename(file), basename(m->file)) && !manifest_set_find(to, &m->ref))
                                return error_at(e, file, 0, 0,
                                                "the file has lost all its objects, such as %s %s. To remove "
                                                "them, delete the file",
                                                m->ref.kind, m->ref.name);
                }
        return 0;
}
