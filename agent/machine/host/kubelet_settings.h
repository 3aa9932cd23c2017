/* The settings with which this machine's kubelet starts next: its flags override the files of --config-dir,
 * which override the file of --config. */
#ifndef AGENT_HOST_KUBELET_SETTINGS_H
#define AGENT_HOST_KUBELET_SETTINGS_H

#include <glob.h>
#include <limits.h>

/* Tells whether the command line and all files could be read. If not, a setting that seems unset may have any
 * value, and no check may assume the default. */
bool host_kubelet_is_known(const char *root);
/* Reads the flag, or else the top-level field. Either may be NULL. A map or list reads as "". Returns `out`,
 * or NULL if neither is set or the value is unknown. */
const char *host_kubelet_setting(const char *root, const char *flag, const char *field, char out[PATH_MAX]);
/* Lists the files of --config-dir in the zeroed *ret. A later file overrides an earlier one. */
void host_kubelet_drop_ins(const char *root, glob_t *ret);
/* Tests whether a flag or a drop-in turns a memory reserve into the hard limit of a cgroup. */
bool host_kubelet_enforces_reserve(const char *root);

#endif
