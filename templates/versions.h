/* The differences between the supported Kubernetes versions, each matching the kubeadm of the same
 * version: the version range, the images and kubeadm's feature gates. versions.c cites the source of each
 * row, and removed.h lists what a version no longer accepts. */
#ifndef TEMPLATES_VERSIONS_H
#define TEMPLATES_VERSIONS_H

#include <stddef.h>

enum tmpl_trait {
        TMPL_ETCD_LIVEZ = 1 << 0,       /* etcd is probed at /livez and /readyz instead of /health */
        TMPL_V1BETA4 = 1 << 1,          /* kubeadm-config uses v1beta4 instead of v1beta3 */
        TMPL_SCHEDULER_LIVEZ = 1 << 2,  /* kube-scheduler is probed at /livez and /readyz, not /healthz */
        TMPL_LOCAL_KUBELET = 1 << 3,    /* a master's kubelet uses the local API server, not the endpoint */
        TMPL_PROBE_PORT = 1 << 4,       /* probes refer to their port by name */
        TMPL_ETCD_36 = 1 << 5,          /* etcd's newer flags, if the image is 3.6 or later */
        TMPL_INSTANCE_CONFIG = 1 << 6,  /* the CRI socket is in instance-config.yaml, not in a flag */
        TMPL_NO_PAUSE_FLAG = 1 << 7,    /* the kubelet has no --pod-infra-container-image */
        TMPL_NO_FLEXVOLUME = 1 << 8,    /* kube-controller-manager mounts no flexvolume directory */
        TMPL_ETCD_36_ALWAYS = 1 << 9,   /* etcd's newer flags, regardless of the image */
        TMPL_EXTRA_ARGS_LAST = 1 << 10, /* extra arguments are appended in order, not sorted */
        TMPL_PKI_PARTS = 1 << 11,       /* mount two subdirectories of /etc/pki, not all of it */
        TMPL_DNS_UNCACHED = 1 << 12,    /* CoreDNS does not cache the cluster's own names */
        TMPL_ECDSA_P384 = 1 << 13,      /* encryptionAlgorithm may be ECDSA-P384 */
        TMPL_HTTP_ENDPOINTS = 1 << 14,  /* etcd.external has httpEndpoints */
        TMPL_CGROUP_V2 = 1 << 15,       /* the kubelet requires cgroup v2 */
        TMPL_NODE_RESOLVER = 1 << 17,   /* each kubelet uses its node's resolv.conf, not the first master's */
        TMPL_PROXY_MODE = 1 << 16,      /* kube-proxy's mode is explicit instead of defaulting to iptables */
};

/* One row of the table. It applies from this patch level of the minor version onward. */
struct tmpl_version {
        unsigned minor, patch;
        const char *etcd, *coredns, *pause; /* image tags */
        const char *least_etcd;             /* the oldest external etcd that kubeadm accepts */
        unsigned traits;                    /* a mask of enum tmpl_trait */
};

/* Returns the row for a release such as "v1.34.2", which may have a vendor's suffix ("+acme.1", "-eks-1-34").
 * A minor version newer than the table gets the last row. NULL: a pre-release, too old, or not a version. */
const struct tmpl_version *tmpl_version_find(const char *version);
/* Returns 34 for "v1.34.2", or 0 if tmpl_version_find() refuses the version. */
unsigned tmpl_version_minor(const char *version);
enum { TMPL_VERSION_SIZE = 64 };
/* Removes the vendor's suffix: "v1.34.2" for "v1.34.2+acme.1". Returns out. */
const char *tmpl_version_upstream(const char *version, char out[TMPL_VERSION_SIZE]);
/* Convert between a version and its image tag, which has "_" in place of "+". Both return out. */
const char *tmpl_version_to_tag(const char *version, char out[TMPL_VERSION_SIZE]);
const char *tmpl_version_from_tag(const char *tag, char out[TMPL_VERSION_SIZE]);
/* Describes the risk of a minor version that is newer than the table. Returns false for any other version. */
bool tmpl_version_untested(const char *version, char *out, size_t size);
/* Return the oldest and the newest minor version in the table, such as 29 for v1.29. */
unsigned tmpl_minor_first(void), tmpl_minor_last(void);

/* Returns the tag of the intermediate etcd version that every member must run before any member is
 * upgraded from 3.`minor` to the next minor version. Returns NULL if none is required. */
const char *tmpl_etcd_intermediate(unsigned minor);

/* One of kubeadm's feature gates. */
struct tmpl_gate_rule {
        const char *name;
        unsigned first, last;  /* the minor versions whose kubeadm accepts it */
        unsigned locked;       /* the first version in which it cannot be disabled; 0: never */
        enum tmpl_trait trait; /* the trait that it controls; 0: none */
};
/* Finds a gate by name. Returns NULL if no supported version has it. */
const struct tmpl_gate_rule *tmpl_gate_find(const char *name);

/* A gate as the operator configured it. It overrides the trait in the versions that allow this. */
struct tmpl_gate {
        const char *name;
        bool on;
};
/* Returns true if the version has the trait with these gates. */
bool tmpl_version_has(const char *version, const struct tmpl_gate *gates, size_t n, enum tmpl_trait trait);

#endif
