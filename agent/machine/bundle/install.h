/* The installation of a stored bundle on this machine, and its removal. A program is installed only if the
 * machine has no working one of that name, so triarch never touches a package's file. Programs go to
 * /usr/local/bin and to the runtime's CNI directory, and units to /etc/systemd/system. With --root, only
 * files are written.
 *
 * Calls return 0, or a negative errno with *e. They can be repeated after an interruption. */
#ifndef AGENT_BUNDLE_INSTALL_H
#define AGENT_BUNDLE_INSTALL_H

#include "agent/base/clients/unit.h"
#include "agent/base/config/context.h"
#include "agent/machine/bundle/store.h"

/* Returns the mask of PHASE_GETS_* that an installation would provide on this machine. */
unsigned bundle_install_needs(const struct phase_ctx *ctx);
/* Fails unless the disks have room to store and to install the bundle. */
[[nodiscard]] int bundle_install_check(const struct phase_ctx *ctx, const struct bundle *b, struct error *e);
/* Installs the missing programs with their units. Except on a worker, also starts the bundle service. */
[[nodiscard]] int bundle_install(struct phase_ctx *ctx, const struct bundle *b, struct error *e);
/* Loads and pins the images that this node needs, if the store has a bundle for its Kubernetes version. */
[[nodiscard]] int bundle_install_images(const struct phase_ctx *ctx, struct error *e);
/* Enables and starts triarch-bundle.socket, through which other nodes get this machine's bundles. */
[[nodiscard]] int bundle_service_start(struct error *e);
/* Does so unless the socket is active. */
[[nodiscard]] int bundle_service_ensure(struct error *e);

/* Tests whether triarch installed a component on this machine, such as BUNDLE_KUBELET. */
bool bundle_owns(const char *root, const char *component);
/* Replaces the kubelet and kubectl, where they are ours, with those of the stored bundle for `version`. Does
 * nothing if there is no such bundle. Restarts nothing. */
[[nodiscard]] int bundle_switch(const char *root, const char *version, struct error *e);

/* Stops containerd and its pods if triarch installed it, and removes the installed programs. The host
 * journal removes their units. `c` may be NULL, and `bus` is NULL with --root. Returns the number of files
 * removed. */
[[nodiscard]] int bundle_uninstall(const char *root, const struct config *c, struct unit_bus *bus,
                                   void (*warn)(void *userdata, const char *text), void *userdata,
                                   struct error *e);

#endif
