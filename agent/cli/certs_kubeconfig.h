/* `triarch certs kubeconfig`. */
#ifndef AGENT_CLI_CERTS_KUBECONFIG_H
#define AGENT_CLI_CERTS_KUBECONFIG_H

int certs_kubeconfig(int argc, char **argv);

#endif
