/* The host name, which is the kubelet's default node name. The kubelet's certificate allows only one name. */
#ifndef AGENT_RENDER_HOST_NAME_H
#define AGENT_RENDER_HOST_NAME_H

enum { HOST_NAME_SIZE = 256 };

/* Finds the host name in lower case. With a root, that is the name which the tree will have after its boot.
 */
void host_name_find(const char *root, char out[HOST_NAME_SIZE]);
/* Tests whether the kubelet gets --hostname-override although its node has this host name. A new node does,
 * so that it survives a renaming. The CIS benchmark advises against the flag (4.2.7), so a hardened node gets
 * it only if the next boot may rename it. Existing flags keep their choice, so that they never count as
 * drift. */
bool host_name_needs_pin(const char *root, const char *name, bool hardened);
/* Finds a host name other than `node` that the machine has now, or will have after the next boot. */
bool host_name_differs(const char *root, const char *node, char out[HOST_NAME_SIZE]);

/* Tests whether cloud-init runs at boot. */
bool cloud_init_is_enabled(const char *root);

#endif
