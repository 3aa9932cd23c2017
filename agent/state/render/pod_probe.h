/* The startup, liveness and readiness probes of a static pod, as the kubelet reads them from the manifest.
 * Pure; agent/failover/health/kubelet_probe.h sends them. */
#ifndef AGENT_RENDER_POD_PROBE_H
#define AGENT_RENDER_POD_PROBE_H

#include "agent/state/render/static_pod.h"

enum { POD_PROBE_KINDS = 3, POD_PROBES_MAX = 8 * POD_PROBE_KINDS };
enum pod_probe_type {
        POD_PROBE_HTTP,
        POD_PROBE_TCP, /* also a gRPC probe, of which only the port is checked */
        POD_PROBE_EXEC,
};

/* Borrows from the pod. */
struct pod_probe {
        const char *container; /* its name */
        bool sidecar;          /* the container is not the pod's first */
        unsigned kind;         /* below POD_PROBE_KINDS */
        const char *field;     /* "livenessProbe" */
        enum pod_probe_type type;
        const char *host, *path; /* the path may include a query */
        unsigned port;           /* 0: the container has no port of that name */
        bool https;
        const struct ynode *headers, *command; /* lists; NULL: none */
        unsigned delay_s;
};

/* Returns the pod's i-th container, or NULL past the end. */
const struct ynode *pod_container(const struct static_pod *pod, size_t i);
/* Lists the probes of all containers and returns their number. `node_ip` is the default host. */
size_t pod_probes(const struct static_pod *pod, const char *node_ip, struct pod_probe ret[POD_PROBES_MAX]);

#endif
