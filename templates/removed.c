#include "templates/removed.h"
#include "templates/versions.h"
#include <stdio.h>
#include <string.h>

/* Up to 1.34 what the programs of one minor version take and those of the next refuse; later ones from the
 * changelogs of Kubernetes. 1.29 had none of the older ones. `minor`: the first version without. */
static const struct flag {
        const char *component, *name;
        unsigned minor;
        const char *instead; /* NULL: nothing to advise */
} flags[] = {
        { "kube-apiserver", "cloud-config", 33, "the cloud's own controller manager has it" },
        { "kube-apiserver", "cloud-provider", 33, "kubelets and the cloud's controller manager have it" },
        { "kube-apiserver", "cloud-provider-gce-l7lb-src-cidrs", 31, NULL },
        { "kube-apiserver", "cloud-provider-gce-lb-src-cidrs", 31, NULL },
        { "kube-controller-manager", "cloud-provider-gce-lb-src-cidrs", 31, NULL },
        { "kube-controller-manager", "concurrent-service-syncs", 37, NULL },
        { "kube-controller-manager", "horizontal-pod-autoscaler-downscale-delay", 31,
          "use --horizontal-pod-autoscaler-downscale-stabilization" },
        { "kube-controller-manager", "horizontal-pod-autoscaler-upscale-delay", 31, NULL },
        { "kube-controller-manager", "volume-host-allow-local-loopback", 31, NULL },
        { "kube-controller-manager", "volume-host-cidr-denylist", 31, NULL },
        { "kubelet", "application-metrics-count-limit", 37, NULL },
        { "kubelet", "azure-container-registry-config", 30,
          "use --image-credential-provider-config and --image-credential-provider-bin-dir" },
        { "kubelet", "boot-id-file", 37, NULL },
        { "kubelet", "cloud-config", 34, "the cloud's own controller manager has it" },
        { "kubelet", "container-hints", 37, NULL },
        { "kubelet", "containerd", 37, NULL },
        { "kubelet", "containerd-namespace", 37, NULL },
        { "kubelet", "enable-load-reader", 37, NULL },
        { "kubelet", "event-storage-age-limit", 37, NULL },
        { "kubelet", "event-storage-event-limit", 37, NULL },
        { "kubelet", "global-housekeeping-interval", 37, NULL },
        { "kubelet", "iptables-drop-bit", 31, NULL },
        { "kubelet", "iptables-masquerade-bit", 31, NULL },
        { "kubelet", "keep-terminated-pod-volumes", 31, NULL },
        { "kubelet", "log-cadvisor-usage", 37, NULL },
        { "kubelet", "machine-id-file", 37, NULL },
        { "kubelet", "pod-infra-container-image", 35, "the container runtime's own setting counts" },
        { "kubelet", "register-schedulable", 34, "--register-with-taints keeps pods off a new node" },
        { "kubelet", "storage-driver-buffer-duration", 37, NULL },
        { "kubelet", "storage-driver-db", 37, NULL },
        { "kubelet", "storage-driver-host", 37, NULL },
        { "kubelet", "storage-driver-password", 37, NULL },
        { "kubelet", "storage-driver-secure", 37, NULL },
        { "kubelet", "storage-driver-table", 37, NULL },
        { "kubelet", "storage-driver-user", 37, NULL },
};

/* Gates of --feature-gates, which all components share: up to 1.34 from the programs, as the flags; later
 * ones from the sources and changelogs. What they opened is always open since, or gone with them. */
static const struct {
        unsigned minor;
        const char *names; /* each between two spaces */
} gates[] = {
        { 30, " APISelfSubjectReview CSIMigrationAzureFile ExpandedDNSConfig "
              "ExperimentalHostUserNamespaceDefaulting IPTablesOwnershipCleanup KubeletPodResources "
              "KubeletPodResourcesGetAllocatable LegacyServiceAccountTokenTracking MinimizeIPTablesRestore "
              "ProxyTerminatingEndpoints RemoveSelfLink SecurityContextDeny " },
        { 31, " APIPriorityAndFairness CSIMigrationRBD CSINodeExpandSecret ConsistentHTTPGetHandlers "
              "CustomResourceValidationExpressions DefaultHostNetworkHostPortsInPodTemplates "
              "InTreePluginAWSUnregister InTreePluginAzureDiskUnregister InTreePluginAzureFileUnregister "
              "InTreePluginGCEUnregister InTreePluginOpenStackUnregister InTreePluginRBDUnregister "
              "InTreePluginvSphereUnregister JobReadyPods ReadWriteOncePod ServiceNodePortStaticSubrange "
              "SkipReadOnlyValidationGCE " },
        { 32, " CloudDualStackNodeIPs DRAControlPlaneController HPAContainerMetrics KMSv2 KMSv2KDF "
              "LegacyServiceAccountTokenCleanUp MinDomainsInPodTopologySpread "
              "NewVolumeManagerReconstruction NodeOutOfServiceVolumeDetach PodHostIPs ServerSideApply "
              "ServerSideFieldValidation StableLoadBalancerNodeSet ValidatingAdmissionPolicy "
              "ZeroLimitedNominalConcurrencyShares " },
        { 33, " APIListChunking AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint AppArmor "
              "AppArmorFields CPUManager DisableCloudProviders DisableKubeletCloudCredentialProviders "
              "EfficientWatchResumption JobPodFailurePolicy KubeProxyDrainingTerminatingNodes "
              "PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime RemainingItemCount "
              "VolumeCapacityPriority WatchBookmark " },
        { 34, " DevicePluginCDIDevices ElasticIndexedJob LegacySidecarContainers PodDisruptionConditions "
              "StatefulSetStartOrdinal " },
        { 35, " AllowServiceLBStatusOnNonLB ComponentSLIs CronJobsScheduledAnnotation LoadBalancerIPMode "
              "PodIndexLabel ProbeHostPodSecurityStandards SizeMemoryBackedVolumes "
              "StatefulSetAutoDeletePVC StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks "
              "UserNamespacesPodSecurityStandards " },
        { 36, " CSIMigrationPortworx HonorPVReclaimPolicy InPlacePodVerticalScalingAllocatedStatus "
              "InTreePluginPortworxUnregister MemoryManager ServiceTrafficDistribution "
              "StructuredAuthorizationConfiguration TopologyAwareHints "
              "WatchFromStorageWithoutResourceVersion " },
        { 37, " APIServerTracing AnonymousAuthConfigurableEndpoints AnyVolumeDataSource "
              "AuthorizeNodeWithSelectors AuthorizeWithSelectors BtreeWatchCache ConsistentListFromCache "
              "GangScheduling JobBackoffLimitPerIndex JobPodReplacementPolicy JobSuccessPolicy "
              "LogarithmicScaleDown OrderedNamespaceDeletion PodLifecycleSleepAction "
              "PodLifecycleSleepActionAllowZero PreventStaticPodAPIReferences RelaxedDNSSearchValidation "
              "ResilientWatchCacheInitialization RetryGenerateName SchedulerQueueingHints SidecarContainers "
              "StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf "
              "StructuredAuthenticationConfiguration WorkloadAwarePreemption " },
};

/* etcd's gates and what they were called as flags, without "experimental-". */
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

/* Of "A=true,B=false" the first name that this version has no more. */
bool tmpl_removed_gate(const char *version, const char *given, char *out, size_t size) {
        const struct tmpl_version *v = tmpl_version_find(version);

        for (const char *s = given; v && *s; s += strcspn(s, ","), s += *s == ',') {
                char name[96];

                snprintf(name, sizeof name, " %.*s ", (int)strcspn(s, "=,"), s);
                for (size_t i = 0; i < sizeof gates / sizeof *gates; i++)
                        if (v->minor >= gates[i].minor && strstr(gates[i].names, name)) {
                                snprintf(out, size, "%.*s is gone since Kubernetes 1.%u; leave it out",
                                         (int)strlen(name) - 2, name + 1, gates[i].minor);
                                return true;
                        }
        }
        return false;
}

bool tmpl_removed_arg(const char *component, const char *version, const char *name, const char *value,
                      char *out, size_t size) {
        static const char prefix[] = "--feature-gates: ";
        const struct tmpl_version *v = tmpl_version_find(version);

        if (!v)
                return false;
        if (!strcmp(name, "feature-gates") && size > sizeof prefix) {
                memcpy(out, prefix, sizeof prefix);
                return tmpl_removed_gate(version, value, out + strlen(prefix), size - strlen(prefix));
        }
        for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
                const struct flag *f = &flags[i];

                if (v->minor < f->minor || strcmp(f->name, name) != 0 || strcmp(f->component, component) != 0)
                        continue;
                snprintf(out, size, "--%s is gone since Kubernetes 1.%u; leave it out%s%s", name, f->minor,
                         f->instead ? ": " : "", f->instead ? f->instead : "");
                return true;
        }
        return false;
}

bool tmpl_removed_etcd_arg(const char *tag, const char *name, char *out, size_t size) {
        static const char old[] = "experimental-";
        unsigned major, minor;

        if (sscanf(tag + (*tag == 'v'), "%3u.%3u.", &major, &minor) != 2 || major < 3 ||
            (major == 3 && minor < 7) || strncmp(name, old, strlen(old)) != 0)
                return false;
        name += strlen(old);
        for (size_t i = 0; i < sizeof etcd_gates / sizeof *etcd_gates; i++)
                if (!strcmp(etcd_gates[i].flag, name)) {
                        snprintf(out, size, "--%s%s is gone since etcd 3.7; use --feature-gates=%s=true", old,
                                 name, etcd_gates[i].gate);
                        return true;
                }
        snprintf(out, size, "--%s%s is gone since etcd 3.7; use --%s", old, name, name);
        return true;
}
