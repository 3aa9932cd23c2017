/* The kubelet package, which the system's package manager controls: the installed version, and the command
 * that the operator has to run. */
#ifndef AGENT_NODE_PACKAGE_H
#define AGENT_NODE_PACKAGE_H

enum { KUBELET_VERSION = 64, KUBELET_TEXT = 256 };

/* Returns the version from `kubelet --version`, such as "v1.34.2", or "" if it is unknown. */
const char *package_installed(char out[KUBELET_VERSION]);
/* Returns 34 for "v1.34.2", even if triarch does not support that version, and 0 for "". Pure. */
unsigned package_minor(const char *version);
/* Returns true if `installed` is acceptable for a change from `other` to `goal`. Pure. */
bool package_suffices(const char *installed, const char *other, const char *goal);

/* The package manager, and how it holds the package at its version. */
enum package_manager {
        PACKAGING_APT,
        PACKAGING_APT_HELD,
        PACKAGING_DNF,
        PACKAGING_DNF_EXCLUDED,
        PACKAGING_DNF_LOCKED,
        PACKAGINGS
};
enum package_manager package_manager(const char *root);
bool package_is_held(const char *root);
/* Returns the command that installs that version, even if the package is held. The command preserves a
 * hold. Pure. */
const char *package_command_for(enum package_manager p, const char *version, bool down,
                                char out[KUBELET_TEXT]);
/* Does the same for the package manager below `root`. */
const char *package_command(const char *root, const char *version, bool down, char out[KUBELET_TEXT]);

#endif
