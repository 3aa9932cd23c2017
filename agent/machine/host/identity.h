/* Detection of machines that were cloned with their /etc/machine-id. systemd derives the MAC addresses of
 * virtual interfaces and the DHCP client ID from it, so clones collide on the pod network. */
#ifndef AGENT_HOST_IDENTITY_H
#define AGENT_HOST_IDENTITY_H

#define HOST_CLONE_ADVICE                                                                                    \
        "Cloned machines can get the same MAC addresses and DHCP leases, which breaks the pod network. "     \
        "Delete /etc/machine-id and /var/lib/dbus/machine-id, run `systemd-machine-id-setup`, and reboot"

enum { HOST_IDENTITY_SIZE = 65 };
/* Computes a digest of the machine ID, which is itself confidential. Gives "" if the machine has no ID yet.
 */
void host_identity(const char *root, char out[HOST_IDENTITY_SIZE]);
/* Warns if this machine has the identity of the master that enrolled it. */
void host_identity_check(const char *root, const char *master);

#endif
