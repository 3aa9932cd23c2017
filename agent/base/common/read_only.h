/* Detection of restricted mounts, such as a read-only /usr on an immutable operating system. */
#ifndef AGENT_BASE_READ_ONLY_H
#define AGENT_BASE_READ_ONLY_H

/* Returns true if root + path is, or would be created, on a read-only file system. The answer is the host's,
 * which the kubelet shares, even inside a service with ProtectSystem=. Returns false if it is unknown. */
bool path_is_read_only(const char *root, const char *path);
/* Returns true if root + path is, or would be created, on a file system that is mounted noexec. */
bool path_is_noexec(const char *root, const char *path);

#endif
