/* What differs between the versions of Kubernetes that can be rendered, each as the kubeadm of that very
 * version does it. One table: the range of versions, their images, kubeadm's feature gates. Where a row comes
 * from is said there; removed.h has what a version no longer takes. */
#ifndef TEMPLATES_VERSIONS_H
#define TEMPLATES_VERSIONS_H

#include <stdbool.h>
#include <stddef.h>

enum tmpl_trait {
        TMPL_ETCD_LIVEZ = 1 << 0, /* etcd is probed at /livez and /readyz, before at /health */
        TMPL_V1BETA4 = 1 << 1,    /* kubeadm-config holds a ClusterConfiguration of v1beta4, before v1beta3 */
        TMPL_SCHEDULER_LIVEZ = 1 << 2, /* kube-scheduler at /livez and /readyz, before at /healthz */
        TMPL_LOCAL_KUBELET =
                1 << 3,           /* a master's kubelet talks to its own API server, before to the endpoint */
        TMPL_PROBE_PORT = 1 << 4, /* probes name their port */
        TMPL_ETCD_36 = 1 << 5,    /* etcd's newer flags, where the image is of 3.6 */
        TMPL_INSTANCE_CONFIG = 1 << 6,  /* the CRI socket is in instance-config.yaml, before a flag */
        TMPL_NO_PAUSE_FLAG = 1 << 7,    /* the kubelet has no --pod-infra-container-image any more */
        TMPL_NO_FLEXVOLUME = 1 << 8,    /* kube-controller-manager mounts no flexvolume directory */
        TMPL_ETCD_36_ALWAYS = 1 << 9,   /* etcd's newer flags, whatever the image */
        TMPL_EXTRA_ARGS_LAST = 1 << 10, /* extra arguments follow in their order, before all were sorted */
        TMPL_PKI_PARTS = 1 << 11,       /* two directories of /etc/pki are mounted, before the whole of it */
        TMPL_DNS_UNCACHED = 1 << 12,    /* CoreDNS' cache leaves the cluster's own names out */
        TMPL_ECDSA_P384 = 1 << 13,      /* encryptionAlgorithm may be ECDSA-P384 */
        TMPL_HTTP_ENDPOINTS = 1 << 14,  /* etcd.external has httpEndpoints */
        TMPL_CGROUP_V2 = 1 << 15,       /* the kubelet starts on cgroup v2 alone */
        TMPL_NODE_RESOLVER = 1 << 17, /* each kubelet has its node's resolv.conf, before the first master's */
        TMPL_PROXY_MODE = 1 << 16,    /* kube-proxy is told its mode, before it had iptables by default */
};

/* From this patch level of the minor version on. */
struct tmpl_version {
        unsigned minor, patch;
        const char *etcd, *coredns, *pause; /* image tags */
        const char *least_etcd;             /* the oldest external etcd that kubeadm takes */
        unsigned traits;                    /* of enum tmpl_trait */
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
/* 29 for v1.29: the first and the last minor version. */
unsigned tmpl_minor_first(void), tmpl_minor_last(void);
/* The highest patch level of that minor version that this program has heard of. */
unsigned tmpl_patch_newest(unsigned minor);

/* The tag of the etcd that each member runs before any goes from 3.`minor` to the next one. NULL: any will
 * do.
 */
const char *tmpl_etcd_intermediate(unsigned minor);

/* One of kubeadm's feature gates. */
struct tmpl_gate_rule {
        const char *name;
        unsigned first, last;  /* minor versions whose kubeadm knows it */
        unsigned locked;       /* from this one on it cannot be off; 0: never */
        enum tmpl_trait trait; /* what it decides; 0: nothing that is rendered */
};
/* NULL: no version that can be rendered knows it. */
const struct tmpl_gate_rule *tmpl_gate_find(const char *name);

/* A gate as it was given: it wins over the trait, where that version lets it. */
struct tmpl_gate {
        const char *name;
        bool on;
};
/* Does this version do it, with these gates? */
bool tmpl_version_has(const char *version, const struct tmpl_gate *gates, size_t n, enum tmpl_trait trait);

#endif
