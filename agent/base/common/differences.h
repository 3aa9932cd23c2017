/* A human-readable comparison of a file on this machine with the file rendered from the configuration.
 * Pure. */
#ifndef AGENT_BASE_DIFFERENCES_H
#define AGENT_BASE_DIFFERENCES_H

#include <stddef.h>

/* Describes the differences between two YAML texts in `out`, as many as fit: one line each, with the path
 * and both values. Returns the total number of differences, or -EINVAL if a text is not a single valid
 * configuration document. Ignores the order of lists and, in a KubeletConfiguration, fields that are
 * present but unset. */
[[nodiscard]] int file_differences(const char *runs, size_t n_runs, const char *wanted, size_t n_wanted,
                                   char *out, size_t size);
/* Does the same for two kubeadm-flags.env files. Ignores the flags that a kubeadm upgrade leaves behind:
 * the sandbox image, and the runtime's socket where newer versions have no such flag. Also ignores a
 * missing --node-ip, which neither kubeadm nor older releases of triarch set. */
int flag_differences(const char *runs, const char *wanted, char *out, size_t size);

#endif
