/* The host name, which is the kubelet's default node name. The kubelet's certificate allows only one name. */
#ifndef AGENT_RENDER_HOST_NAME_H
#define AGENT_RENDER_HOST_NAME_H

#include <stdbool.h>

enum { HOST_NAME_SIZE = 256 };

/* Finds the host name in lower case. With a root, that is the name which the tree will have after its boot.
 */
void host_name_find(const char *root, char out[HOST_NAME_SIZE]);
/* Tests whether the kubelet needs --hostname-override although its node has this host name, because the next
 * boot may give the machine another one. Existing flags keep their choice, so that they never count as drift.
 */
bool host_name_needs_pin(const char *root, const char *name);

/* Tests whether cloud-init runs at boot. */
bool cloud_init_is_enabled(const char *root);

#endif
