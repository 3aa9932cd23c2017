#include "agent/lifecycle/repair/disk.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/util/text.h"
#include <glob.h>
#include <libgen.h>
#include <mntent.h>

/* Resolves the links in as much of the path as exists. */
static void resolve(const char *path, char out[PATH_MAX]) {
        char parent[PATH_MAX], name[PATH_MAX], real[PATH_MAX];
        ssize_t n;

        if (realpath(path, out))
                return;
        snprintf(out, PATH_MAX, "%s", path);
        if (*path != '/')
                return;
        n = readlink(path, real, sizeof real - 1);
        if (n > 0 && *real == '/') { /* into an unmounted disk */
                snprintf(out, PATH_MAX, "%.*s", (int)n, real);
                return;
        }
        memcpy(name, out, PATH_MAX);
        resolve(dirname(memcpy(parent, out, PATH_MAX)), out);
        text_append(out, PATH_MAX, "%s%s", strcmp(out, "/") ? "/" : "", basename(name));
}

/* At the same mount point, the later entry wins. */
static void consider(const char *dir, const char *device, const char *where, bool mounted,
                     struct disk *best) {
        size_t n = strlen(where);

        while (n > 1 && where[n - 1] == '/')
                n--;
        if (n == 0 || n < strlen(best->mount_point) || strncmp(dir, where, n) != 0 ||
            (n > 1 && dir[n] && dir[n] != '/'))
                return;
        snprintf(best->device, sizeof best->device, "%s", device);
        snprintf(best->mount_point, sizeof best->mount_point, "%.*s", (int)n, where);
        best->unmounted = !mounted;
}

static void search_table(const char *root, const char *table, bool mounted, const char *dir,
                         struct disk *best) {
        char path[PATH_MAX], line[2 * PATH_MAX];
        FILE *f = root_path(path, root, table) == 0 ? setmntent(path, "re") : NULL;
        struct mntent m;

        if (!f)
                return;
        while (getmntent_r(f, &m, line, sizeof line))
                consider(dir, m.mnt_fsname, m.mnt_dir, mounted, best);
        endmntent(f);
}

static void search_units(const char *root, const char *dir, struct disk *best) {
        CLEANUP(globfree) glob_t units = { 0 };
        char pattern[PATH_MAX];

        if (root_path(pattern, root, "/etc/systemd/system/*.mount") < 0 ||
            glob(pattern, 0, NULL, &units) != 0)
                return;
        for (size_t i = 0; i < units.gl_pathc; i++) {
                CLEANUP(freep) char *text = NULL;
                struct disk unit = { 0 };

                (void)text_file_read(units.gl_pathv[i], &text, NULL);
                for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                        (void)sscanf(line, " What = %127s", unit.device);
                        (void)sscanf(line, " Where = %255s", unit.mount_point);
                }
                consider(dir, unit.device, unit.mount_point, false, best);
        }
}

struct disk disk_of(const char *root, const char *dir) {
        struct disk best = { 0 };
        char real[PATH_MAX];

        resolve(dir, real);
        search_table(root, "/etc/fstab", false, real, &best);
        search_units(root, real, &best);
        search_table(root, "/proc/self/mounts", true, real, &best);
        return best;
}
