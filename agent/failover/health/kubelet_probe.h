/* HTTP and TCP probes of static pods, sent as the kubelet sends them: to the manifest's host, port and path,
 * with its headers, without a client certificate and without verifying the server's. triarch's own checks
 * authenticate, so they can pass while the kubelet's probes fail. Blocking; never for the agent's loop. */
#ifndef AGENT_HEALTH_KUBELET_PROBE_H
#define AGENT_HEALTH_KUBELET_PROBE_H

#include "agent/base/clients/kept_connection.h"
#include "agent/failover/health/checks.h"
#include "agent/state/render/pod_probe.h"

/* Exists while the API server's probes are misconfigured, and contains the reason. The agent may not read
 * manifests, so triarch-watch.service writes this file for it. */
#define KUBELET_PROBE_FILE "/run/triarch-watch/kube-apiserver-probes"

enum kubelet_probe_outcome {
        KUBELET_PROBE_OK,
        KUBELET_PROBE_NOT_READY,   /* a timeout, HTTP 429 or 5xx: may be temporary */
        KUBELET_PROBE_UNREACHABLE, /* no connection or no TLS handshake */
        KUBELET_PROBE_REJECTED,    /* any other HTTP 4xx, or a probe that cannot be sent */
};
struct kubelet_probe_result {
        enum kubelet_probe_outcome outcome;
        long status;             /* HTTP; 0: no response */
        char why[HEALTH_REASON]; /* "" if the probe succeeded */
};

/* Sends one probe that is not POD_PROBE_EXEC. `kept` may be NULL. */
void kubelet_probe_send(const struct pod_probe *p, unsigned timeout_ms, struct kept_connection *kept,
                        struct kubelet_probe_result *ret);

struct kubelet_prober {    /* starts zeroed */
        unsigned failures; /* consecutive calls that found a fault */
        struct kept_connection connection;
};
/* Probes this master's API server and updates KUBELET_PROBE_FILE. */
void kubelet_probe_publish(struct kubelet_prober *p);

#endif
