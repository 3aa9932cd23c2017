/* The default `kubeletServingCertificates: verified` of a new cluster. It stays off wherever a kubelet would
 * get no certificate that the API servers accept, because `kubectl logs` would then fail. */
#ifndef AGENT_CLI_SETUP_INIT_KUBELETS_H
#define AGENT_CLI_SETUP_INIT_KUBELETS_H

#include "agent/cli/setup/init_input.h"

/* Sets the field in in->config, or else in->unmanaged_kubelets for a new cluster. Needs in->target. */
void init_default_kubelets(struct init_input *in);

#endif
