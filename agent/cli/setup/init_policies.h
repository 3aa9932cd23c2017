/* The default `flannel.networkPolicies: true` of a new cluster. It stays off where the operator brings a
 * controller or a pod network, and where the nodes cannot get the image. */
#ifndef AGENT_CLI_SETUP_INIT_POLICIES_H
#define AGENT_CLI_SETUP_INIT_POLICIES_H

#include "agent/cli/setup/init_input.h"

/* Sets the field in in->config, or the reason against it in in->ignored_policies. Call it after
 * init_default_kubelets(). `has_data` means that etcd has a database. */
void init_default_policies(struct init_input *in, bool has_data);

#endif
