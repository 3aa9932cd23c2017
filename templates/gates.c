#include "templates/gates.h"
#include "templates/command.h"
#include "templates/removed.h"
#include "templates/words.h"

/* Sources: up to 1.34 the programs themselves, which tests/net/test_component_flags.sh compares with these
 * tables; for later versions, Kubernetes' versioned_feature_list.yaml. */

struct gates {
        unsigned minor; /* the first version to which the row applies */
        const char *names;
};

static const struct gates removed[] = {
        { 29, "AdvancedAuditing AllowInsecureBackendProxy BalanceAttachedNodeVolumes BlockVolume "
              "BoundServiceAccountTokenVolume CRIContainerLogRotation CSIBlockVolume CSIDriverRegistry "
              "CSIInlineVolume CSIMigration CSIMigrationAWS CSIMigrationAWSComplete "
              "CSIMigrationAzureDisk CSIMigrationAzureDiskComplete CSIMigrationAzureFileComplete "
              "CSIMigrationGCE CSIMigrationGCEComplete CSIMigrationOpenStack "
              "CSIMigrationOpenStackComplete CSIMigrationvSphere CSIMigrationvSphereComplete "
              "CSIPersistentVolume CSIServiceAccountToken CSIStorageCapacity CSIVolumeFSGroupPolicy "
              "CSRDuration ConfigurableFSGroupPolicy ControllerManagerLeaderMigration "
              "CronJobControllerV2 CronJobTimeZone CustomResourceSubresources CustomResourceValidation "
              "DaemonSetUpdateSurge DefaultPodTopologySpread DelegateFSGroupToCSIDriver DevicePlugins "
              "DisableAcceleratorUsageMetrics DownwardAPIHugePages DryRun DynamicAuditing "
              "DynamicKubeletConfig EndpointSlice EndpointSliceNodeName EndpointSliceProxying "
              "EndpointSliceTerminatingCondition EphemeralContainers EvenPodsSpread ExpandCSIVolumes "
              "ExpandInUsePersistentVolumes ExpandPersistentVolumes GRPCContainerProbe "
              "GenericEphemeralVolume HugePageStorageMediumSize HyperVContainer IPv6DualStack "
              "IdentifyPodOS ImmutableEphemeralVolumes IndexedJob JobMutableNodeSchedulingDirectives "
              "JobTrackingWithFinalizers KubeletCredentialProviders KubeletPluginsWatcher "
              "LegacyNodeRoleBehavior LegacyServiceAccountTokenNoAutoGeneration "
              "LocalStorageCapacityIsolation MixedProtocolLBService MountPropagation "
              "MultiCIDRRangeAllocator NetworkPolicyEndPort NetworkPolicyStatus NodeDisruptionExclusion "
              "NonPreemptingPriority OpenAPIV3 PodAffinityNamespaceSelector PodDisruptionBudget "
              "PodHasNetworkCondition PodOverhead PodPriority PodSecurity PreferNominatedNode "
              "ProbeTerminationGracePeriod ResourceLimitsPriorityFunction "
              "RetroactiveDefaultStorageClass RootCAConfigMap RotateKubeletClientCertificate RunAsGroup "
              "RuntimeClass SCTPSupport SeccompDefault ServiceAccountIssuerDiscovery "
              "ServiceIPStaticSubrange ServiceInternalTrafficPolicy ServiceLBNodePortControl "
              "ServiceLoadBalancerClass ServiceNodeExclusion ServiceTopology SetHostnameAsFQDN "
              "StartupProbe StatefulSetMinReadySeconds StreamingProxyRedirects SupportNodePidsLimit "
              "SupportPodPidsLimit SuspendJob Sysctls TTLAfterFinished TaintBasedEvictions "
              "TaintNodesByCondition TokenRequest TokenRequestProjection TopologyManager "
              "UserNamespacesStatelessPodsSupport ValidateProxyRedirects VolumePVCDataSource "
              "VolumeScheduling VolumeSnapshotDataSource WarningHeaders WindowsEndpointSliceProxying "
              "WindowsGMSA WindowsHostProcessContainers WindowsRunAsUserName csiMigrationRBD" },
        { 30, "APISelfSubjectReview CSIMigrationAzureFile ExpandedDNSConfig "
              "ExperimentalHostUserNamespaceDefaulting IPTablesOwnershipCleanup KubeletPodResources "
              "KubeletPodResourcesGetAllocatable LegacyServiceAccountTokenTracking MinimizeIPTablesRestore "
              "ProxyTerminatingEndpoints RemoveSelfLink SecurityContextDeny" },
        { 31, "APIPriorityAndFairness CSIMigrationRBD CSINodeExpandSecret ConsistentHTTPGetHandlers "
              "CustomResourceValidationExpressions DefaultHostNetworkHostPortsInPodTemplates "
              "InTreePluginAWSUnregister InTreePluginAzureDiskUnregister InTreePluginAzureFileUnregister "
              "InTreePluginGCEUnregister InTreePluginOpenStackUnregister InTreePluginRBDUnregister "
              "InTreePluginvSphereUnregister JobReadyPods ReadWriteOncePod ServiceNodePortStaticSubrange "
              "SkipReadOnlyValidationGCE" },
        { 32, "CloudDualStackNodeIPs DRAControlPlaneController HPAContainerMetrics KMSv2 KMSv2KDF "
              "LegacyServiceAccountTokenCleanUp MinDomainsInPodTopologySpread "
              "NewVolumeManagerReconstruction NodeOutOfServiceVolumeDetach PodHostIPs ServerSideApply "
              "ServerSideFieldValidation StableLoadBalancerNodeSet ValidatingAdmissionPolicy "
              "ZeroLimitedNominalConcurrencyShares" },
        { 33, "APIListChunking AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint AppArmor "
              "AppArmorFields CPUManager DisableCloudProviders DisableKubeletCloudCredentialProviders "
              "EfficientWatchResumption JobPodFailurePolicy KubeProxyDrainingTerminatingNodes "
              "PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime RemainingItemCount "
              "VolumeCapacityPriority WatchBookmark" },
        { 34, "DevicePluginCDIDevices ElasticIndexedJob LegacySidecarContainers PodDisruptionConditions "
              "StatefulSetStartOrdinal" },
        { 35, "AllowServiceLBStatusOnNonLB ComponentSLIs CronJobsScheduledAnnotation LoadBalancerIPMode "
              "PodIndexLabel ProbeHostPodSecurityStandards SizeMemoryBackedVolumes "
              "StatefulSetAutoDeletePVC StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks "
              "UserNamespacesPodSecurityStandards" },
        { 36, "CSIMigrationPortworx HonorPVReclaimPolicy InPlacePodVerticalScalingAllocatedStatus "
              "InTreePluginPortworxUnregister MemoryManager ServiceTrafficDistribution "
              "StructuredAuthorizationConfiguration TopologyAwareHints "
              "WatchFromStorageWithoutResourceVersion" },
        { 37, "APIServerTracing AnonymousAuthConfigurableEndpoints AnyVolumeDataSource "
              "AuthorizeNodeWithSelectors AuthorizeWithSelectors BtreeWatchCache ConsistentListFromCache "
              "GangScheduling JobBackoffLimitPerIndex JobPodReplacementPolicy JobSuccessPolicy "
              "LogarithmicScaleDown OrderedNamespaceDeletion PodLifecycleSleepAction "
              "PodLifecycleSleepActionAllowZero PreventStaticPodAPIReferences RelaxedDNSSearchValidation "
              "ResilientWatchCacheInitialization RetryGenerateName SchedulerQueueingHints SidecarContainers "
              "StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf "
              "StructuredAuthenticationConfiguration WorkloadAwarePreemption" },
        { 38, "AggregatedDiscoveryRemoveBetaType AllowOverwriteTerminationGracePeriodSeconds "
              "CRDValidationRatcheting CustomResourceFieldSelectors DisableAllocatorDualWrite "
              "DynamicResourceAllocation ExecProbeTimeout InPlacePodVerticalScaling JobManagedBy "
              "KubeletTracing MatchLabelKeysInPodAffinity MultiCIDRServiceAllocator NFTablesProxyMode "
              "NodeSwap PodGroupPreemptionPolicy PodSchedulingReadiness PreferSameTrafficDistribution "
              "RecoverVolumeExpansionFailure RecursiveReadOnlyMounts RelaxedEnvironmentVariableValidation "
              "SeparateTaintEvictionController ServiceAccountTokenJTI ServiceAccountTokenNodeBinding "
              "ServiceAccountTokenNodeBindingValidation ServiceAccountTokenPodNodeInfo "
              "SupplementalGroupsPolicy SystemdWatchdog WinDSR WinOverlay WindowsHostNetwork" },
};

static const struct gates locked_on[] = {
        { 29, "APIListChunking APIPriorityAndFairness APISelfSubjectReview CPUManager "
              "CSIMigrationAzureFile CSINodeExpandSecret CustomResourceValidationExpressions "
              "EfficientWatchResumption ExpandedDNSConfig IPTablesOwnershipCleanup JobReadyPods KMSv2 "
              "KMSv2KDF KubeletPodResources KubeletPodResourcesGetAllocatable "
              "LegacyServiceAccountTokenTracking MinimizeIPTablesRestore NodeOutOfServiceVolumeDetach "
              "ProxyTerminatingEndpoints ReadWriteOncePod RemainingItemCount RemoveSelfLink "
              "ServerSideApply ServerSideFieldValidation ServiceNodePortStaticSubrange WatchBookmark" },
        { 30, "AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint CloudDualStackNodeIPs "
              "ConsistentHTTPGetHandlers HPAContainerMetrics LegacyServiceAccountTokenCleanUp "
              "MinDomainsInPodTopologySpread NewVolumeManagerReconstruction PodHostIPs "
              "PodSchedulingReadiness StableLoadBalancerNodeSet ValidatingAdmissionPolicy "
              "ZeroLimitedNominalConcurrencyShares" },
        { 31, "AppArmor AppArmorFields DevicePluginCDIDevices DisableCloudProviders "
              "DisableKubeletCloudCredentialProviders ElasticIndexedJob JobPodFailurePolicy "
              "KubeProxyDrainingTerminatingNodes LogarithmicScaleDown PDBUnhealthyPodEvictionPolicy "
              "PersistentVolumeLastPhaseTransitionTime PodDisruptionConditions StatefulSetStartOrdinal" },
        { 32, "ComponentSLIs CronJobsScheduledAnnotation CustomResourceFieldSelectors "
              "LoadBalancerIPMode MemoryManager PodIndexLabel RetryGenerateName ServiceAccountTokenJTI "
              "ServiceAccountTokenNodeBindingValidation ServiceAccountTokenPodNodeInfo "
              "SizeMemoryBackedVolumes StatefulSetAutoDeletePVC StrictCostEnforcementForVAP "
              "StrictCostEnforcementForWebhooks StructuredAuthorizationConfiguration " },
        { 33, "AnyVolumeDataSource BtreeWatchCache CPUManagerPolicyOptions CRDValidationRatcheting "
              "CSIMigrationPortworx HonorPVReclaimPolicy JobBackoffLimitPerIndex JobSuccessPolicy "
              "MatchLabelKeysInPodAffinity NFTablesProxyMode NodeInclusionPolicyInPodTopologySpread "
              "RecursiveReadOnlyMounts ServiceAccountTokenNodeBinding ServiceTrafficDistribution "
              "SidecarContainers TopologyAwareHints" },
        { 34, "APIServerTracing AnonymousAuthConfigurableEndpoints AuthorizeNodeWithSelectors "
              "AuthorizeWithSelectors ConsistentListFromCache JobPodReplacementPolicy "
              "KubeletCgroupDriverFromCRI KubeletTracing MultiCIDRServiceAllocator NodeSwap "
              "OrderedNamespaceDeletion PodLifecycleSleepAction PodLifecycleSleepActionAllowZero "
              "RecoverVolumeExpansionFailure RelaxedDNSSearchValidation "
              "RelaxedEnvironmentVariableValidation ResilientWatchCacheInitialization "
              "SchedulerQueueingHints SeparateTaintEvictionController StreamingCollectionEncodingToJSON "
              "StreamingCollectionEncodingToProtobuf StructuredAuthenticationConfiguration WinDSR "
              "WinOverlay" },
        { 35, "AggregatedDiscoveryRemoveBetaType DisableAllocatorDualWrite DynamicResourceAllocation "
              "ExecProbeTimeout ImageMaximumGCAge InPlacePodVerticalScaling JobManagedBy "
              "PodObservedGenerationTracking PreferSameTrafficDistribution SupplementalGroupsPolicy "
              "SystemdWatchdog" },
        { 36, "CSIServiceAccountTokenSecrets DRAAdminAccess DeclarativeValidation "
              "DisableNodeKubeProxyVersion ExternalServiceAccountTokenSigner ImageVolume InOrderInformers "
              "KubeletFineGrainedAuthz KubeletPSI KubeletPodResourcesDynamicResources "
              "KubeletPodResourcesGet MutableCSINodeAllocatableCount NodeLogQuery ProcMountType "
              "SELinuxChangePolicy SELinuxMountReadWriteOncePod TopologyManagerPolicyOptions "
              "UserNamespacesSupport VolumeAttributesClass" },
        { 37, "DRAExtendedResource DRAPrioritizedList DRAResourceClaimDeviceStatus "
              "DisableCPUQuotaWithExclusiveCPUs HPAConfigurableTolerance HostnameOverride "
              "InPlacePodVerticalScalingInitContainers NodeDeclaredFeatures PLEGOnDemandRelist "
              "PodReadyToStartContainersCondition RelaxedServiceNameValidation "
              "WatchCacheInitializationPostStartHook" },
        { 38, "AuthorizePodWebsocketUpgradeCreatePermission DRADeviceBindingConditions DRADeviceTaintRules "
              "DRADeviceTaints DRAPartitionableDevices ExtendWebSocketsToKubelet HPAGeneration "
              "InPlacePodLevelResourcesVerticalScaling PodCertificateRequest PodLevelResources "
              "PodLevelResourcesFixDefaulting PodLevelResourcesFixKubeletQOSClass PortForwardWebsockets "
              "StrictIPCIDRValidation TranslateStreamCloseWebsocketRequests WatchList" },
};

static const struct gates locked_off[] = {
        { 29, "ExperimentalHostUserNamespaceDefaulting" },
        { 32, "AllowServiceLBStatusOnNonLB" },
        { 33, "WatchFromStorageWithoutResourceVersion" },
        { 35, "AllowOverwriteTerminationGracePeriodSeconds" },
        { 36, "GitRepoVolumeDriver SeparateCacheWatchRPC" },
        { 37, "DeclarativeValidationTakeover" },
};

/* One item of a list. Kubernetes ignores blanks around the name and the value. */
struct setting {
        char name[96], value[16];
};

static struct setting parse_setting(const char *item) {
        struct setting s = { 0 };

        (void)sscanf(item, " %95[^=, ] = %15[^, ]", s.name, s.value);
        return s;
}

static const struct gates *find(const struct gates *table, size_t n, const char *version, const char *name) {
        for (size_t i = 0; i < n; i++)
                if (tmpl_version_minor(version) >= table[i].minor && words_have(table[i].names, name))
                        return &table[i];
        return NULL;
}

bool tmpl_removed_gate(const char *version, const char *list, char *out, size_t size) {
        for (const char *item = list; item; item = words_next(item)) {
                struct setting s = parse_setting(item);
                const struct gates *row = find(removed, ARRAY_SIZE(removed), version, s.name);

                if (!row)
                        continue;
                snprintf(out, size, "%s was removed %s Kubernetes 1.%u. Remove it from the list", s.name,
                         tmpl_removed_when(row->minor), row->minor);
                return true;
        }
        return false;
}

bool tmpl_locked_gate(const char *version, const char *list, char *out, size_t size) {
        for (const char *item = list; item; item = words_next(item)) {
                struct setting s = parse_setting(item);
                bool off = tmpl_flag_is_false(s.value);

                if (!(off && find(locked_on, ARRAY_SIZE(locked_on), version, s.name)) &&
                    !(tmpl_flag_is_true(s.value) &&
                      find(locked_off, ARRAY_SIZE(locked_off), version, s.name)))
                        continue;
                snprintf(out, size, "%s is locked to %s in Kubernetes 1.%u. Remove it from the list", s.name,
                         off ? "true" : "false", tmpl_version_minor(version));
                return true;
        }
        return false;
}

bool tmpl_malformed_gate(const char *list, char *out, size_t size) {
        for (const char *item = list; item; item = words_next(item)) {
                struct setting s = parse_setting(item);

                if (!*s.name || tmpl_flag_is_true(s.value) || tmpl_flag_is_false(s.value))
                        continue;
                snprintf(out, size, "\"%.*s\" is not a valid setting. Write %s=true or %s=false",
                         (int)strcspn(item, ","), item, s.name, s.name);
                return true;
        }
        return false;
}

bool tmpl_gate_entry_refused(const char *version, const char *name, const struct ynode *value, char *out,
                             size_t size) {
        char item[128];

        snprintf(item, sizeof item, "%.95s=%.15s", name, value->value ? value->value : "");
        return tmpl_removed_gate(version, item, out, size) || tmpl_locked_gate(version, item, out, size);
}

bool tmpl_gate_map_refused(const char *version, const struct ynode *map, char *out, size_t size) {
        for (size_t i = 0; map && map->kind == YNODE_MAP && i < map->n; i++)
                if (tmpl_gate_entry_refused(version, map->keys[i]->value, map->items[i], out, size))
                        return true;
        return false;
}
