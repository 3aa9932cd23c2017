#include "agent/lifecycle/node/package.h"
#include "agent/base/common/program.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/render/live_config.h"
#include "templates/versions.h"

#define DPKG_STATUS "/var/lib/dpkg/status"

enum { SAYS_MS = 10000 };

const char *package_installed(char out[KUBELET_VERSION]) {
        static const char *const argv[] = { "kubelet", "--version", NULL };
        char said[256] = "";

        if (program_output(argv, SAYS_MS, said, sizeof said) < 0 ||
            sscanf(said, " Kubernetes %63s", out) != 1)
                *out = '\0';
        return out;
}

unsigned package_minor(const char *version) {
        const char *dot = strchr(version, '.');

        return dot ? (unsigned)strtoul(dot + 1, NULL, 10) : 0;
}

/* For a downgrade, only the version skew matters. For a new minor version any patch release is accepted,
 * because package repositories may offer only the newest. */
bool package_suffices(const char *installed, const char *other, const char *goal) {
        char upstream[TMPL_VERSION_SIZE];

        if (!*installed)
                return false;
        if (live_config_compare(goal, other) < 0)
                return package_minor(installed) <= package_minor(goal);
        return package_minor(installed) == package_minor(goal) &&
               (package_minor(goal) != package_minor(other) ||
                live_config_compare(installed, tmpl_version_upstream(goal, upstream)) >= 0);
}

/* Returns true if the file has a line that starts with `begin` and contains `word`. If `after` is given,
 * the line must directly follow that line. */
static bool has_line(const char *root, const char *file, const char *after, const char *begin,
                     const char *word) {
        char path[PATH_MAX];
        CLEANUP(fclosep) FILE *f = root_path(path, root, file) == 0 ? fopen(path, "re") : NULL;
        CLEANUP(freep) char *line = NULL;
        bool follows = !after;
        size_t size = 0;

        while (f && getline(&line, &size, f) > 0) {
                if (follows && !strncmp(line, begin, strlen(begin)) && strstr(line, word))
                        return true;
                follows = !after || !strcmp(line, after);
        }
        return false;
}

enum package_manager package_manager(const char *root) {
        if (root_has(root, DPKG_STATUS))
                return has_line(root, DPKG_STATUS, "Package: kubelet\n", "Status: ", " hold ")
                               ? PACKAGING_APT_HELD
                               : PACKAGING_APT;
        if (has_line(root, "/etc/dnf/plugins/versionlock.list", NULL, "kubelet-", ""))
                return PACKAGING_DNF_LOCKED;
        return has_line(root, "/etc/yum.repos.d/kubernetes.repo", NULL, "exclude", "kube")
                       ? PACKAGING_DNF_EXCLUDED
                       : PACKAGING_DNF;
}

bool package_is_held(const char *root) {
        enum package_manager p = package_manager(root);

        return p != PACKAGING_APT && p != PACKAGING_DNF;
}

const char *package_command_for(enum package_manager p, const char *version, bool down,
                                char out[KUBELET_TEXT]) {
        char upstream[TMPL_VERSION_SIZE];
        bool held = p == PACKAGING_APT_HELD;

        version = tmpl_version_upstream(version, upstream);
        version += *version == 'v';
        if (p == PACKAGING_APT || held)
                snprintf(out, KUBELET_TEXT, "apt-get install%s%s 'kubelet=%.32s-*'%s",
                         down ? " --allow-downgrades" : "", held ? " --allow-change-held-packages" : "",
                         version, held ? " && apt-mark hold kubelet" : "");
        else if (p == PACKAGING_DNF_LOCKED)
                snprintf(out, KUBELET_TEXT,
                         "dnf versionlock delete kubelet && dnf install 'kubelet-%.32s-*' && dnf versionlock "
                         "add kubelet",
                         version);
        else
                snprintf(out, KUBELET_TEXT, "dnf install 'kubelet-%.32s-*'%s", version,
                         p == PACKAGING_DNF_EXCLUDED ? " --disableexcludes=all" : "");
        return out;
}

const char *package_command(const char *root, const char *version, bool down, char out[KUBELET_TEXT]) {
        return package_command_for(package_manager(root), version, down, out);
}
