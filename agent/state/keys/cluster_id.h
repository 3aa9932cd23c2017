/* The ID by which snapshots are matched to a cluster. It is the hash of the first cluster CA, and stays when
 * that CA is rotated. */
#ifndef AGENT_KEYS_CLUSTER_ID_H
#define AGENT_KEYS_CLUSTER_ID_H

#include "agent/base/config/settings.h"
#include "pki/pki.h"

[[nodiscard]] int cluster_id_of(const char *root, const struct config *c, char out[PKI_CLUSTER_ID_SIZE],
                                struct error *e);

#endif
