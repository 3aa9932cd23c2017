#include "templates/types.h"
#include "templates/path.h"
#include "templates/words.h"

/* Within one kind, a field's name determines its type at any depth. */
struct schema {
        const char *numbers, *booleans, *durations;
        const char *strings;   /* also lists and maps of strings */
        const char *unchecked; /* maps with the user's keys, whose values may be numbers or strings */
};

static const struct schema kubelet = {
        .numbers = "containerLogMaxFiles containerLogMaxWorkers eventBurst eventRecordQPS "
                   "evictionMaxPodGracePeriod "
                   "healthzPort idsPerPod imageGCHighThresholdPercent imageGCLowThresholdPercent "
                   "iptablesDropBit "
                   "iptablesMasqueradeBit kubeAPIBurst kubeAPIQPS maxOpenFiles maxParallelImagePulls maxPods "
                   "memoryThrottlingFactor nodeLeaseDurationSeconds nodeStatusMaxImages numaNode oomScoreAdj "
                   "podPidsLimit podsPerCore port priority readOnlyPort registryBurst registryPullQPS "
                   "samplingRatePerMillion shutdownGracePeriodSeconds verbosity",
        .booleans =
                "cgroupsPerQOS cpuCFSQuota enableContentionProfiling enableControllerAttachDetach "
                "enableDebugFlagsHandler enableDebuggingHandlers enableProfilingHandler enableServer "
                "enableSystemLogHandler enableSystemLogQuery enabled failCgroupV1 failSwapOn featureGates "
                "kernelMemcgNotification localStorageCapacityIsolation makeIPTablesUtilChains "
                "mergeDefaultEvictionSettings protectKernelDefaults registerNode runOnce seccompDefault "
                "serializeImagePulls serverTLSBootstrap singleProcessOOMKill",
        .durations = "cacheAuthorizedTTL cacheTTL cacheUnauthorizedTTL containerLogMonitorInterval "
                     "cpuCFSQuotaPeriod "
                     "cpuManagerReconcilePeriod evictionPressureTransitionPeriod fileCheckFrequency "
                     "httpCheckFrequency imageMaximumGCAge imageMinimumGCAge maxContainerRestartPeriod "
                     "nodeStatusReportFrequency nodeStatusUpdateFrequency runtimeRequestTimeout "
                     "shutdownGracePeriod "
                     "shutdownGracePeriodCriticalPods streamingConnectionIdleTimeout syncFrequency "
                     "volumeStatsAggPeriod",
        .strings = "containerLogMaxSize cpuManagerPolicyOptions evictionHard evictionMinimumReclaim "
                   "evictionSoft "
                   "evictionSoftGracePeriod kubeReserved qosReserved reservedSystemCPUs systemReserved "
                   "topologyManagerPolicyOptions value",
        .unchecked = "limits staticPodURLHeader",
};

static const struct schema proxy = {
        .numbers = "burst masqueradeBit maxPerCore min oomScoreAdj qps verbosity",
        .booleans =
                "bindAddressHardFail enableProfiling featureGates localhostNodePorts masqueradeAll strictARP "
                "tcpBeLiberal",
        .durations = "configSyncPeriod minSyncPeriod syncPeriod tcpCloseWaitTimeout tcpEstablishedTimeout "
                     "tcpFinTimeout tcpTimeout udpStreamTimeout udpTimeout",
        .strings = "portRange",
        .unchecked = "",
};

static const struct schema workload = {
        .numbers =
                "activeDeadlineSeconds containerPort defaultMode failureThreshold fsGroup hostPort "
                "initialDelaySeconds maxSkew minReadySeconds periodSeconds priority progressDeadlineSeconds "
                "replicas revisionHistoryLimit runAsGroup runAsUser successThreshold supplementalGroups "
                "terminationGracePeriodSeconds timeoutSeconds tolerationSeconds weight",
        .booleans = "allowPrivilegeEscalation automountServiceAccountToken enableServiceLinks hostIPC "
                    "hostNetwork "
                    "hostPID hostUsers optional privileged readOnly readOnlyRootFilesystem runAsNonRoot "
                    "shareProcessNamespace stdin tty",
        .durations = "",
        .strings = "annotations args command labels matchLabels nodeSelector value values volumeAttributes",
        .unchecked = "limits overhead requests",
};

struct walk {
        const struct schema *schema;
        struct tmpl_path path;
        const char *problem;
};

/* Returns what is wrong with a scalar of this field, or NULL. */
static const char *check_scalar(const struct schema *s, const char *field, const struct ynode *n) {
        bool string = n->type == YTYPE_STRING;
        enum ynode_type unquoted = ynode_plain_type(n->value);

        if (n->type == YTYPE_NULL)
                return NULL;
        if (words_have(s->numbers, field) && n->type != YTYPE_INT && n->type != YTYPE_FLOAT)
                return unquoted == YTYPE_INT || unquoted == YTYPE_FLOAT
                               ? "must be a number. Remove the quotes"
                               : "must be a number";
        if (words_have(s->booleans, field) && n->type != YTYPE_BOOL)
                return "must be true or false, without quotes";
        if (words_have(s->durations, field) && !string)
                return "must be a duration with a unit, such as 30s";
        if (words_have(s->strings, field) && !string)
                return "must be a string. Put the value in quotes";
        /* A probe's port is a number or a name, and a name needs a letter. */
        if (!strcmp(field, "port") && string && unquoted == YTYPE_INT)
                return "must be a number or the name of a port. Remove the quotes";
        return NULL;
}

/* The items of a list, and of a map with the user's keys, have the type of the field. */
static const struct ynode *check(struct walk *w, const char *field, const struct ynode *n) {
        bool user_keys = words_have(w->schema->strings, field) || words_have(w->schema->booleans, field);

        if (n->kind == YNODE_SCALAR)
                return (w->problem = check_scalar(w->schema, field, n)) ? n : NULL;
        if (words_have(w->schema->unchecked, field))
                return NULL;
        for (size_t i = 0; i < n->n; i++) {
                const char *key = n->kind == YNODE_MAP ? n->keys[i]->value : NULL;
                size_t before =
                        key ? tmpl_path_push_key(&w->path, key) : tmpl_path_push(&w->path, "[%zu]", i);
                const struct ynode *wrong = check(w, key && !user_keys ? key : field, n->items[i]);

                if (wrong)
                        return wrong;
                tmpl_path_pop(&w->path, before);
        }
        return NULL;
}

const struct ynode *tmpl_find_wrong_type(const struct ynode *document, char *out, size_t size) {
        const struct ynode *kind = ynode_get(document, "kind"), *wrong;
        struct walk w = { 0 };

        if (!kind || !kind->value)
                return NULL;
        w.schema = !strcmp(kind->value, "KubeletConfiguration")     ? &kubelet
                   : !strcmp(kind->value, "KubeProxyConfiguration") ? &proxy
                                                                    : &workload;
        if (!(wrong = check(&w, "", document)))
                return NULL;
        /* A value that lacks its quotes may be a secret in an environment variable. */
        if (wrong->type == YTYPE_STRING)
                snprintf(out, size, "%.120s: \"%.40s\" %s", w.path.text, wrong->value, w.problem);
        else
                snprintf(out, size, "%.120s %s", w.path.text, w.problem);
        return wrong;
}
