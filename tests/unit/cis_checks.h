/* The checks of the CIS Kubernetes Benchmark 1.12 that the files of a master decide. The numbers and the
 * conditions are those that kube-bench (Aqua Security) evaluates for cis-1.12. */
#ifndef TESTS_CIS_CHECKS_H
#define TESTS_CIS_CHECKS_H

#include "agent/base/common/paths.h"
#include <stdbool.h>

enum cis_test {
        CIS_MODE, /* the file, or each below it that matches the pattern `key`, has no bits beyond `value` */
        CIS_ROOT, /* the same files belong to the user who ran init */
        CIS_ETCD, /* the file belongs to the user etcd */
        CIS_SET,  /* the flag or field `key` is set */
        CIS_UNSET,
        CIS_IS,
        CIS_MAY_BE, /* unset, or equal to `value` */
        CIS_HAS,    /* contains `value` */
        CIS_LACKS,  /* unset, or does not contain `value` */
        CIS_AT_LEAST,
        CIS_AMONG,    /* a list whose items are all in `value` */
        CIS_PROVIDER, /* the first provider of the file that the flag names is in `value` */
};
struct cis_check { /* a check with several rows passes if all of them do */
        const char *id;
        bool scored;
        enum cis_test test;
        const char *of; /* a path, a static pod, "kubelet", "kubelet-flags" or "kube-proxy" */
        const char *key, *value;
};

#define API       "kube-apiserver"
#define KCM       "kube-controller-manager"
#define SCHEDULER "kube-scheduler"
#define DROP_IN   "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf"
#define PRIVATE_FILE(mode_id, owner_id, path)                                                                \
        { mode_id, true, CIS_MODE, path, NULL, "600" }, {                                                    \
                owner_id, true, CIS_ROOT, path, NULL, NULL                                                   \
        }
#define KUBELET_CIPHERS                                                                                      \
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"                     \
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"                     \
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"
#define API_CIPHERS                                                                                          \
        KUBELET_CIPHERS                                                                                      \
        ",TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,TLS_CHACHA20_POLY1305_SHA256,"                       \
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"

static const struct cis_check cis_checks[] = {
        PRIVATE_FILE("1.1.1", "1.1.2", KUBE_MANIFESTS_DIR "/" API ".yaml"),
        PRIVATE_FILE("1.1.3", "1.1.4", KUBE_MANIFESTS_DIR "/" KCM ".yaml"),
        PRIVATE_FILE("1.1.5", "1.1.6", KUBE_MANIFESTS_DIR "/" SCHEDULER ".yaml"),
        PRIVATE_FILE("1.1.7", "1.1.8", KUBE_ETCD_MANIFEST),
        { "1.1.11", true, CIS_MODE, KUBE_ETCD_DIR, NULL, "700" },
        { "1.1.12", true, CIS_ETCD, KUBE_ETCD_DIR, NULL, NULL },
        { "1.1.13", true, CIS_MODE, KUBE_DIR, "*admin.conf", "600" },
        { "1.1.14", true, CIS_ROOT, KUBE_DIR, "*admin.conf", NULL },
        PRIVATE_FILE("1.1.15", "1.1.16", KUBE_DIR "/scheduler.conf"),
        PRIVATE_FILE("1.1.17", "1.1.18", KUBE_DIR "/controller-manager.conf"),
        { "1.1.19", true, CIS_ROOT, KUBE_PKI_DIR, "*", NULL },
        { "1.1.20", false, CIS_MODE, KUBE_PKI_DIR, "*.crt", "644" },
        { "1.1.21", false, CIS_MODE, KUBE_PKI_DIR, "*.key", "600" },
        { "1.2.1", false, CIS_IS, API, "anonymous-auth", "false" },
        { "1.2.2", true, CIS_UNSET, API, "token-auth-file", NULL },
        { "1.2.3", false, CIS_HAS, API, "enable-admission-plugins", "DenyServiceExternalIPs" },
        { "1.2.4", true, CIS_SET, API, "kubelet-client-certificate", NULL },
        { "1.2.4", true, CIS_SET, API, "kubelet-client-key", NULL },
        { "1.2.5", true, CIS_SET, API, "kubelet-certificate-authority", NULL },
        { "1.2.6", true, CIS_LACKS, API, "authorization-mode", "AlwaysAllow" },
        { "1.2.7", true, CIS_HAS, API, "authorization-mode", "Node" },
        { "1.2.8", true, CIS_HAS, API, "authorization-mode", "RBAC" },
        { "1.2.9", false, CIS_HAS, API, "enable-admission-plugins", "EventRateLimit" },
        { "1.2.10", true, CIS_LACKS, API, "enable-admission-plugins", "AlwaysAdmit" },
        { "1.2.11", false, CIS_HAS, API, "enable-admission-plugins", "AlwaysPullImages" },
        { "1.2.12", true, CIS_LACKS, API, "disable-admission-plugins", "ServiceAccount" },
        { "1.2.13", true, CIS_LACKS, API, "disable-admission-plugins", "NamespaceLifecycle" },
        { "1.2.14", true, CIS_HAS, API, "enable-admission-plugins", "NodeRestriction" },
        { "1.2.15", true, CIS_IS, API, "profiling", "false" },
        { "1.2.16", true, CIS_SET, API, "audit-log-path", NULL },
        { "1.2.17", true, CIS_AT_LEAST, API, "audit-log-maxage", "30" },
        { "1.2.18", true, CIS_AT_LEAST, API, "audit-log-maxbackup", "10" },
        { "1.2.19", true, CIS_AT_LEAST, API, "audit-log-maxsize", "100" },
        { "1.2.21", true, CIS_MAY_BE, API, "service-account-lookup", "true" },
        { "1.2.22", true, CIS_SET, API, "service-account-key-file", NULL },
        { "1.2.23", true, CIS_SET, API, "etcd-certfile", NULL },
        { "1.2.23", true, CIS_SET, API, "etcd-keyfile", NULL },
        { "1.2.24", true, CIS_SET, API, "tls-cert-file", NULL },
        { "1.2.24", true, CIS_SET, API, "tls-private-key-file", NULL },
        { "1.2.25", true, CIS_SET, API, "client-ca-file", NULL },
        { "1.2.26", true, CIS_SET, API, "etcd-cafile", NULL },
        { "1.2.27", false, CIS_SET, API, "encryption-provider-config", NULL },
        { "1.2.28", false, CIS_PROVIDER, API, "encryption-provider-config", "aescbc,kms,secretbox" },
        { "1.2.29", false, CIS_AMONG, API, "tls-cipher-suites", API_CIPHERS },
        { "1.2.30", true, CIS_IS, API, "service-account-extend-token-expiration", "false" },
        { "1.3.1", false, CIS_SET, KCM, "terminated-pod-gc-threshold", NULL },
        { "1.3.2", true, CIS_IS, KCM, "profiling", "false" },
        { "1.3.3", true, CIS_IS, KCM, "use-service-account-credentials", "true" },
        { "1.3.4", true, CIS_SET, KCM, "service-account-private-key-file", NULL },
        { "1.3.5", true, CIS_SET, KCM, "root-ca-file", NULL },
        { "1.3.6", true, CIS_LACKS, KCM, "feature-gates", "RotateKubeletServerCertificate=false" },
        { "1.3.7", true, CIS_MAY_BE, KCM, "bind-address", "127.0.0.1" },
        { "1.4.1", true, CIS_IS, SCHEDULER, "profiling", "false" },
        { "1.4.2", true, CIS_MAY_BE, SCHEDULER, "bind-address", "127.0.0.1" },
        { "2.1", true, CIS_SET, "etcd", "cert-file", NULL },
        { "2.1", true, CIS_SET, "etcd", "key-file", NULL },
        { "2.2", true, CIS_IS, "etcd", "client-cert-auth", "true" },
        { "2.3", true, CIS_MAY_BE, "etcd", "auto-tls", "false" },
        { "2.4", true, CIS_SET, "etcd", "peer-cert-file", NULL },
        { "2.4", true, CIS_SET, "etcd", "peer-key-file", NULL },
        { "2.5", true, CIS_IS, "etcd", "peer-client-cert-auth", "true" },
        { "2.6", true, CIS_MAY_BE, "etcd", "peer-auto-tls", "false" },
        { "2.7", false, CIS_SET, "etcd", "trusted-ca-file", NULL },
        { "3.2.1", false, CIS_SET, API, "audit-policy-file", NULL },
        PRIVATE_FILE("4.1.1", "4.1.2", DROP_IN),
        PRIVATE_FILE("4.1.5", "4.1.6", KUBE_KUBELET_CONF),
        { "4.1.7", false, CIS_MODE, KUBE_CA_CRT, NULL, "644" },
        { "4.1.8", false, CIS_ROOT, KUBE_CA_CRT, NULL, NULL },
        PRIVATE_FILE("4.1.9", "4.1.10", "/var/lib/kubelet/config.yaml"),
        { "4.2.1", true, CIS_IS, "kubelet", "authentication.anonymous.enabled", "false" },
        { "4.2.2", true, CIS_IS, "kubelet", "authorization.mode", "Webhook" },
        { "4.2.3", true, CIS_SET, "kubelet", "authentication.x509.clientCAFile", NULL },
        { "4.2.4", false, CIS_MAY_BE, "kubelet", "readOnlyPort", "0" },
        { "4.2.5", false, CIS_UNSET, "kubelet", "streamingConnectionIdleTimeout", NULL },
        { "4.2.6", true, CIS_MAY_BE, "kubelet", "makeIPTablesUtilChains", "true" },
        { "4.2.7", false, CIS_UNSET, "kubelet-flags", "--hostname-override", NULL },
        { "4.2.8", false, CIS_UNSET, "kubelet", "eventRecordQPS", NULL },
        { "4.2.9", false, CIS_SET, "kubelet", "tlsCertFile", NULL },
        { "4.2.10", true, CIS_MAY_BE, "kubelet", "rotateCertificates", "true" },
        { "4.2.11", false, CIS_MAY_BE, "kubelet", "featureGates.RotateKubeletServerCertificate", "true" },
        { "4.2.12", false, CIS_AMONG, "kubelet", "tlsCipherSuites", KUBELET_CIPHERS },
        { "4.2.13", false, CIS_SET, "kubelet", "podPidsLimit", NULL },
        { "4.2.14", false, CIS_IS, "kubelet", "seccompDefault", "true" },
        { "4.3.1", true, CIS_UNSET, "kube-proxy", "metricsBindAddress", NULL },
};

#endif
