/* The consistency between a component's extra arguments and the rest of the configuration. An extra
 * argument overrides the value from which certificates, kubeconfigs, probes and the agent's health checks
 * are derived. This module either adapts the derived value or rejects the argument by name. Pure. */
#ifndef AGENT_CONFIG_EFFECTIVE_H
#define AGENT_CONFIG_EFFECTIVE_H

#include "agent/base/config/settings.h"

enum config_part { PART_API_SERVER, PART_CONTROLLER_MANAGER, PART_SCHEDULER, PART_ETCD, PART_KUBELET };

enum { CONTRADICTION_SIZE = 400 };
/* Tells whether flag=value conflicts with the rest of the configuration. If so, `out` names the flag, its
 * value, the conflict and the remedy. `rendered` means that the flag comes from a rendered file, not from
 * user input. */
bool config_contradicts(const struct config *c, enum config_part part, const char *flag, const char *value,
                        bool rendered, char out[CONTRADICTION_SIZE]);

/* Tells whether the IP address is the host of one of the URLs in "https://HOST:PORT,...". */
bool config_urls_have_host(const char *urls, const char *address);
/* Returns the node IP that the arguments of kube-apiserver or etcd require, or none. */
struct vrrp_ip config_implied_node_ip(const struct config *c);

/* Points the agent's health checks of etcd and the kubelet to the endpoints that their arguments select,
 * unless an endpoint was set explicitly. Returns 0 or -ENOMEM. */
int config_follow_arguments(struct config *c);
/* Writes the first plain HTTP URL of --listen-metrics-urls in the form that a local client uses:
 * "http://127.0.0.1:2381" if etcd listens on all addresses. Writes "" if there is none. */
enum { METRICS_URL_SIZE = 128 };
void config_metrics_url(const struct config *c, const char *urls, char out[METRICS_URL_SIZE]);
/* Does the same for the kubelet's healthzBindAddress and healthzPort. */
enum { HEALTHZ_URL_SIZE = 128 };
void config_healthz_url(const char *host, unsigned port, char out[HEALTHZ_URL_SIZE]);

#endif
