/* The release of the pods' volumes. Without the kubelet, nothing else unmounts them before the pods that
 * serve them stop, and a later unmount would hang. */
#ifndef AGENT_HALT_VOLUMES_H
#define AGENT_HALT_VOLUMES_H

/* Flushes and unmounts the CSI, NFS and iSCSI volumes, and prints a warning for each that stays mounted.
 * Blocks for as long as a volume's server does not respond. */
void halt_release_volumes(void);

#endif
