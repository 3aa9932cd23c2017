/* etcd's data on this machine, for a repair, a recovery or a move. Old data is renamed and stays inside the
 * data directory, because that directory is often a mount point. */
#ifndef AGENT_PODS_DATA_DIR_H
#define AGENT_PODS_DATA_DIR_H

#include "agent/state/render/static_pod.h"

/* Gets the real paths of the etcd pod's --data-dir and --wal-dir. `wal` is "" without that flag. */
[[nodiscard]] int data_dir_of_pod(const char *root, const struct static_pod *pod, char data[PATH_MAX],
                                  char wal[PATH_MAX], struct error *e);
/* Tests the lock that etcd holds on its database for as long as it runs. */
bool data_dir_in_use(const char *data_dir);
/* Renames PATH/NAME to NAME.before-TIME, without replacing a file, and prints a line for `phase`. A missing
 * file is not an error. Returns 0 or a negative errno. */
int data_dir_keep(const char *phase, const char *path, const char *name);

#endif
