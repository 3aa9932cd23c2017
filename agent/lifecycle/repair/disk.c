#include "agent/lifecycle/repair/disk.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/base/util/unit_name.h"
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

/* Only systemd knows the units of packages and generators. A mount unit is named after its mount point. */
static void search_units(const char *dir, struct disk *best) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char path[PATH_MAX];

        if (unit_bus_open(&b, NULL) < 0)
                return;
        snprintf(path, sizeof path, "%s", dir);
        for (char *slash; (slash = strrchr(path, '/')); *slash = '\0') {
                char unit[UNIT_NAME_SIZE], state[32], device[sizeof best->device];

                if (unit_name_of_path(path, ".mount", unit) < 0 || unit_state(b, unit, state, NULL) < 0)
                        continue;
                if (!strcmp(state, "not-found") || !strcmp(state, "active"))
                        continue;
                if (unit_mount_source(b, unit, device, sizeof device) < 0 || !*device)
                        snprintf(device, sizeof device, "%.127s", unit);
                consider(dir, device, path, false, best);
        }
}

struct disk disk_of(const char *root, const char *dir) {
        struct disk best = { 0 };
        char real[PATH_MAX];

        resolve(dir, real);
        search_table(root, "/etc/fstab", false, real, &best);
        if (!is_offline_root(root))
                search_units(real, &best);
        search_table(root, "/proc/self/mounts", true, real, &best);
        return best;
}
