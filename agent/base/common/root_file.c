#include "agent/base/common/root_file.h"
#include "agent/base/util/macros.h"
#include <regex.h>
#include <sys/stat.h>

enum { MAX_LINKS = 40, MAX_TEXT = 1 << 20 };

static void drop_last_component(char *path) {
        *(strrchr(path, '/') ?: path) = '\0';
}

static int append_component(char path[PATH_MAX], const char *name, size_t n) {
        size_t used = strlen(path);

        if (n == 2 && !strncmp(name, "..", 2))
                drop_last_component(path);
        else if ((n != 1 || *name != '.') &&
                 (size_t)snprintf(path + used, PATH_MAX - used, "/%.*s", (int)n, name) >= PATH_MAX - used)
                return -ENAMETOOLONG;
        return 0;
}

int root_resolve(const char *root, const char *path, char out[PATH_MAX]) {
        char rest[PATH_MAX], real[PATH_MAX], target[PATH_MAX];
        unsigned links = 0;

        *out = '\0';
        while (*(path += strspn(path, "/"))) {
                size_t n = strcspn(path, "/");
                ssize_t size;

                if (append_component(out, path, n) < 0 || root_path(real, root, out) < 0)
                        return -ENAMETOOLONG;
                path += n;
                if (!*out || (size = readlink(real, target, sizeof target - 1)) <= 0)
                        continue;
                target[size] = '\0';
                if (++links > MAX_LINKS)
                        return -ELOOP;
                if (root_path(real, target, path) < 0)
                        return -ENAMETOOLONG;
                path = memcpy(rest, real, strlen(real) + 1);
                if (*target == '/')
                        *out = '\0';
                drop_last_component(out);
        }
        return 0;
}

bool root_has_entry(const char *root, const char *path) {
        char real[PATH_MAX];
        struct stat st;

        return root_path(real, root, path) == 0 && lstat(real, &st) == 0;
}

char *root_read(const char *root, const char *path) {
        char target[PATH_MAX], *text = NULL;

        if (root_resolve(root, path, target) < 0 || root_load(root, target, MAX_TEXT, &text, NULL) < 0)
                return NULL;
        return text;
}

void root_glob(const char *root, const char *pattern, glob_t *ret) {
        char escaped[PATH_MAX], full[PATH_MAX];
        size_t n = 0, skip = strlen(root);

        *ret = (glob_t){ 0 };
        if (skip >= PATH_MAX / 2)
                return;
        for (const char *s = root; *s; s++) {
                if (strchr("*?[]{}\\", *s))
                        escaped[n++] = '\\';
                escaped[n++] = *s;
        }
        escaped[n] = '\0';
        if (root_path(full, escaped, pattern) < 0 || glob(full, GLOB_BRACE, NULL, ret) != 0)
                return;
        for (size_t i = 0; i < ret->gl_pathc; i++)
                memmove(ret->gl_pathv[i], ret->gl_pathv[i] + skip, strlen(ret->gl_pathv[i] + skip) + 1);
}

unsigned root_grep(const char *root, const char *path, const char *expression) {
        CLEANUP(freep) char *text = root_read(root, path);
        unsigned number = 0, found = 0;
        regex_t re;

        if (!text || regcomp(&re, expression, REG_EXTENDED | REG_NOSUB) != 0)
                return 0;
        for (char *rest = text, *line; !found && (line = strsep(&rest, "\n"));) {
                number++;
                line += strspn(line, " \t");
                if (*line != '#' && regexec(&re, line, 0, NULL, 0) == 0)
                        found = number;
        }
        regfree(&re);
        return found;
}

bool root_grep_files(const char *root, const char *pattern, const char *expression, char *ret_place) {
        CLEANUP(globfree) glob_t g = { 0 };

        root_glob(root, pattern, &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                const unsigned line = root_grep(root, g.gl_pathv[i], expression);

                if (line == 0)
                        continue;
                if (ret_place)
                        snprintf(ret_place, ROOT_PLACE_SIZE, "%.300s:%u", g.gl_pathv[i], line);
                return true;
        }
        return false;
}
