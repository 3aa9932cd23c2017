#include "templates/removed.h"
#include "templates/gates.h"
#include "templates/versions.h"
#include "templates/words.h"

/* Sources: up to 1.34 the programs themselves, which tests/net/test_component_flags.sh compares with these
 * tables; for later versions, Kubernetes' changelogs. For etcd, the flag definitions in its source code. */

enum {
        CONTAINERD_2_FROM = 36,
        NO_CGROUP_DRIVER_FROM = 39, /* announced for 1.38 and then deferred (kubernetes#136731) */
};

#define LOGGING_FLAGS                                                                                        \
        "add-dir-header alsologtostderr experimental-logging-sanitization log-backtrace-at "                 \
        "log-dir log-file log-file-max-size logtostderr one-output skip-headers skip-log-headers "           \
        "stderrthreshold "

static const struct flags {
        const char *component;
        unsigned minor; /* the first version without them */
        const char *names;
} flags[] = {
        { "kube-apiserver", 29,
          LOGGING_FLAGS "address audit-dynamic-configuration enable-inflight-quota-handler "
                        "identity-lease-duration-seconds identity-lease-renew-interval-seconds "
                        "insecure-bind-address insecure-port kubelet-https master-service-namespace port "
                        "target-ram-mb" },
        { "kube-apiserver", 31, "cloud-provider-gce-l7lb-src-cidrs cloud-provider-gce-lb-src-cidrs" },
        { "kube-apiserver", 33, "cloud-config cloud-provider" },
        { "kube-controller-manager", 29,
          LOGGING_FLAGS "address deployment-controller-sync-period enable-taint-manager "
                        "experimental-cluster-signing-duration pod-eviction-timeout port" },
        { "kube-controller-manager", 31,
          "cloud-provider-gce-lb-src-cidrs horizontal-pod-autoscaler-downscale-delay "
          "horizontal-pod-autoscaler-upscale-delay volume-host-allow-local-loopback "
          "volume-host-cidr-denylist" },
        { "kube-controller-manager", 37, "concurrent-service-syncs" },
        { "kube-scheduler", 29,
          LOGGING_FLAGS
          "address algorithm-provider hard-pod-affinity-symmetric-weight lock-object-name "
          "lock-object-namespace policy-config-file policy-configmap policy-configmap-namespace "
          "port scheduler-name use-legacy-policy-config" },
        { "kubelet", 29,
          LOGGING_FLAGS
          "bootstrap-checkpoint-path chaos-chance cni-bin-dir cni-cache-dir cni-conf-dir "
          "container-runtime docker docker-endpoint docker-env-metadata-whitelist docker-only "
          "docker-root docker-tls docker-tls-ca docker-tls-cert docker-tls-key dynamic-config-dir "
          "enable-cadvisor-json-endpoints experimental-bootstrap-kubeconfig "
          "experimental-check-node-capabilities-before-mount experimental-kernel-memcg-notification "
          "image-pull-progress-deadline master-service-namespace network-plugin network-plugin-mtu "
          "non-masquerade-cidr really-crash-for-testing redirect-container-streaming "
          "seccomp-profile-root" },
        { "kubelet", 30, "azure-container-registry-config" },
        { "kubelet", 31, "iptables-drop-bit iptables-masquerade-bit keep-terminated-pod-volumes" },
        { "kubelet", 34, "cloud-config register-schedulable" },
        { "kubelet", 35, "pod-infra-container-image" },
        { "kubelet", 37,
          "application-metrics-count-limit boot-id-file container-hints containerd containerd-namespace "
          "enable-load-reader event-storage-age-limit event-storage-event-limit global-housekeeping-interval "
          "log-cadvisor-usage machine-id-file storage-driver-buffer-duration storage-driver-db "
          "storage-driver-host storage-driver-password storage-driver-secure storage-driver-table "
          "storage-driver-user" },
};

static const struct {
        const char *names, *remedy;
} remedies[] = {
        { "address", "Use --bind-address" },
        { "azure-container-registry-config",
          "Use --image-credential-provider-config and --image-credential-provider-bin-dir" },
        { "cloud-config cloud-provider", "Give it to the cloud controller manager instead" },
        { "experimental-cluster-signing-duration", "Use --cluster-signing-duration" },
        { "horizontal-pod-autoscaler-downscale-delay",
          "Use --horizontal-pod-autoscaler-downscale-stabilization" },
        { "pod-infra-container-image", "Set the sandbox image in the container runtime instead" },
        { "register-schedulable", "Use --register-with-taints" },
};

static const struct {
        unsigned minor;
        const char *names;
} admission_plugins[] = {
        { 29, "DenyEscalatingExec DenyExecOnPrivileged Initializers PodPreset PodSecurityPolicy" },
        { 30, "SecurityContextDeny" },
        { 31, "PersistentVolumeLabel" },
};

/* etcd 3.7 has also removed every flag that begins with "experimental-". */
static const struct {
        unsigned minor;
        const char *names;
} etcd_flags[] = {
        { 6,
          "enable-v2 experimental-enable-v2v3 proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout "
          "proxy-refresh-interval proxy-write-timeout" },
        { 7, "discovery discovery-proxy" },
};

/* Before etcd 3.6, these flags begin with "experimental-". */
static const char etcd_renamed[] =
        "bootstrap-defrag-threshold-megabytes compact-hash-check-time compaction-batch-limit "
        "compaction-sleep-interval corrupt-check-time distributed-tracing-address "
        "distributed-tracing-instance-id "
        "distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time "
        "enable-distributed-tracing memory-mlock peer-skip-client-san-verification snapshot-catchup-entries "
        "warning-apply-duration watch-progress-notify-interval";

/* etcd's feature gates and their former flags, without "experimental-". */
static const struct {
        const char *flag, *gate;
} etcd_gates[] = {
        { "compact-hash-check-enabled", "CompactHashCheck" },
        { "enable-lease-checkpoint", "LeaseCheckpoint" },
        { "enable-lease-checkpoint-persist", "LeaseCheckpointPersist" },
        { "initial-corrupt-check", "InitialCorruptCheck" },
        { "stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag" },
        { "txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer" },
};

const char *tmpl_removed_when(unsigned minor) {
        return minor > tmpl_minor_first() ? "in" : "in or before";
}

static const char *remedy_for(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(remedies); i++)
                if (words_have(remedies[i].names, name))
                        return remedies[i].remedy;
        return "Remove the flag";
}

static bool has_removed_plugin(const char *version, const char *list, char *out, size_t size) {
        for (const char *s = list; s; s = words_next(s))
                for (size_t i = 0; i < ARRAY_SIZE(admission_plugins); i++) {
                        unsigned minor = admission_plugins[i].minor;
                        size_t n = strcspn(s, ",");

                        if (tmpl_version_minor(version) < minor ||
                            !words_contain(admission_plugins[i].names, s, n))
                                continue;
                        snprintf(out, size,
                                 "admission plugin %.*s was removed %s Kubernetes 1.%u. Remove it from the "
                                 "list",
                                 (int)n, s, tmpl_removed_when(minor), minor);
                        return true;
                }
        return false;
}

bool tmpl_removed_arg(const char *component, const char *version, const char *name, const char *value,
                      char *out, size_t size) {
        char why[200];

        if ((!strcmp(name, "feature-gates") && tmpl_removed_gate(version, value, why, sizeof why)) ||
            (words_have("enable-admission-plugins disable-admission-plugins", name) &&
             has_removed_plugin(version, value, why, sizeof why))) {
                snprintf(out, size, "--%s: %s", name, why);
                return true;
        }
        for (const struct flags *f = flags; f < flags + ARRAY_SIZE(flags); f++) {
                if (tmpl_version_minor(version) < f->minor || strcmp(f->component, component) != 0 ||
                    !words_have(f->names, name))
                        continue;
                snprintf(out, size, "--%s was removed %s Kubernetes 1.%u. %s", name,
                         tmpl_removed_when(f->minor), f->minor, remedy_for(name));
                return true;
        }
        return false;
}

/* Returns 6 for "3.6.8-0", a higher number for a later major version, and 0 if the tag is not a version. */
static unsigned etcd_minor(const char *tag) {
        unsigned major, minor;

        if (sscanf(tag + (*tag == 'v'), "%3u.%3u.", &major, &minor) != 2 || major < 3)
                return 0;
        return (major - 3) * 1000 + minor;
}

const char *tmpl_etcd_gate(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(etcd_gates); i++)
                if (!strcmp(etcd_gates[i].flag, name))
                        return etcd_gates[i].gate;
        return NULL;
}

bool tmpl_removed_etcd_arg(const char *tag, const char *name, char *out, size_t size) {
        static const char old[] = "experimental-";
        const char *gate;

        for (size_t i = 0; i < ARRAY_SIZE(etcd_flags); i++)
                if (etcd_minor(tag) >= etcd_flags[i].minor && words_have(etcd_flags[i].names, name)) {
                        snprintf(out, size, "--%s was removed in etcd 3.%u. Remove the flag", name,
                                 etcd_flags[i].minor);
                        return true;
                }
        if (etcd_minor(tag) < 7 || strncmp(name, old, strlen(old)) != 0)
                return false;
        if ((gate = tmpl_etcd_gate(name + strlen(old))))
                snprintf(out, size, "--%s was removed in etcd 3.7. Use --feature-gates=%s=true", name, gate);
        else
                snprintf(out, size, "--%s was removed in etcd 3.7. Use --%s", name, name + strlen(old));
        return true;
}

bool tmpl_etcd_arg_too_new(const char *tag, const char *name, char *out, size_t size) {
        bool renamed = words_have(etcd_renamed, name);

        if (!etcd_minor(tag) || etcd_minor(tag) >= 6 || (!renamed && strcmp(name, "feature-gates") != 0))
                return false;
        snprintf(out, size, "--%s requires etcd 3.6, but the image is etcd %s. Use --experimental-%s", name,
                 tag, renamed ? name : "... flags instead");
        return true;
}

bool tmpl_removed_cgroup_driver(const char *version) {
        return tmpl_version_minor(version) >= NO_CGROUP_DRIVER_FROM;
}

bool tmpl_removed_runtime(const char *version, const char *runtime, char *out, size_t size) {
        static const char prefix[] = "containerd://";
        const char *number;

        if (tmpl_version_minor(version) < CONTAINERD_2_FROM || strncmp(runtime, prefix, strlen(prefix)) != 0)
                return false;
        number = runtime + strlen(prefix);
        if (strncmp(number + (*number == 'v'), "1.", 2) != 0)
                return false;
        snprintf(out, size, "kubelet %s does not %s containerd 1.x. Install containerd 2 first", version,
                 tmpl_removed_cgroup_driver(version) ? "work with" : "support");
        return true;
}
