/* What a component is told in the end is what counts: its extra arguments go over the values that everything
 * else is made from (certificates, kubeconfigs, probes, what the agent asks). One of the two follows the
 * other here, or the argument is refused by its name. Pure. */
#ifndef AGENT_CONFIG_EFFECTIVE_H
#define AGENT_CONFIG_EFFECTIVE_H

#include "agent/config/settings.h"

enum config_part { PART_API_SERVER, PART_CONTROLLER_MANAGER, PART_SCHEDULER, PART_ETCD, PART_KUBELET };

enum { CONTRADICTION_SIZE = 400 };
/* Does flag=value go against the rest of the configuration? Then `out` says which flag, its value, what it
 * goes against and what to do. `rendered`: it is from a file that was made, not given by anybody. */
bool config_contradicts(const struct config *c, enum config_part part, const char *flag, const char *value,
                        bool rendered, char out[CONTRADICTION_SIZE]);

/* Where the agent asks etcd and the kubelet how they are: where these arguments make them answer, unless
 * another place was given. -ENOMEM. */
int config_follow_arguments(struct config *c);
/* The first of --listen-metrics-urls over plain HTTP, as this machine asks it: "http://127.0.0.1:2381" where
 * etcd listens on all addresses. "" when there is none. */
enum { METRICS_URL_SIZE = 128 };
void config_metrics_url(const struct config *c, const char *urls, char out[METRICS_URL_SIZE]);
/* The same of the kubelet's healthzBindAddress and healthzPort. */
enum { HEALTHZ_URL_SIZE = 128 };
void config_healthz_url(const char *host, unsigned port, char out[HEALTHZ_URL_SIZE]);

#endif
