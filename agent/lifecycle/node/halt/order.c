#include "agent/lifecycle/node/halt/order.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/drain/storage.h"
#include "agent/machine/runtime/cri_pods.h"

enum { DEFAULT_GRACE_S = 30, MAX_GRACE_S = 86400 };

typedef bool (*container_test)(const struct cri_running *x);

bool halt_is_served_volume(const char *path) {
        static const char *const plugins[] = { "csi/", "nfs/", "iscsi/" };
        static const char marker[] = "/volumes/kubernetes.io~";
        const char *found = strstr(path, marker);

        for (size_t i = 0; found && i < ARRAY_SIZE(plugins); i++)
                if (!strncmp(found + strlen(marker), plugins[i], strlen(plugins[i])))
                        return true;
        return strstr(path, "/volume-subpaths/pvc-") != NULL;
}

static bool has_served_volume(const struct cri_running *x) {
        for (size_t i = 0; i < x->n_mounts; i++)
                if (halt_is_served_volume(x->mounts[i]))
                        return true;
        return false;
}

static bool is_driver(const struct cri_running *x) {
        for (size_t i = 0; i < x->n_mounts; i++)
                if (strstr(x->mounts[i], STORAGE_DRIVER_PATH))
                        return true;
        return false;
}

static bool has_storage_port(const struct cri_running *x) {
        CLEANUP(jread_decref) json_t *ports = x->ports ? jread_parse(x->ports, strlen(x->ports)) : NULL;
        const json_t *port;
        size_t i;

        json_array_foreach(ports, i, port) {
                if (storage_is_port(json_int(port, "containerPort")))
                        return true;
        }
        return false;
}

static bool pod_has(const struct cri_running_list *all, const struct cri_running *x, container_test test) {
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].pod_uid, x->pod_uid) && test(&all->v[i]))
                        return true;
        return false;
}

/* No object links a driver to the pods that hold its data, such as Longhorn's engines. */
static bool is_in_namespace_of_driver(const struct cri_running_list *all, const struct cri_running *x) {
        if (storage_is_shared_namespace(x->namespace))
                return false;
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].namespace, x->namespace) && is_driver(&all->v[i]))
                        return true;
        return false;
}

enum halt_stage halt_stage_of(const struct cri_running_list *all, const struct halt_pods *pods,
                              const struct cri_running *x) {
        const struct halt_pod pod = halt_pod_of(pods, x);
        const bool in_kube_system = !strcmp(x->namespace, "kube-system");

        if (in_kube_system && cri_pod_is_static(x->pod_uid))
                return HALT_CONTROL_PLANE;
        if (pod_has(all, x, is_driver))
                return HALT_STORAGE;
        if (pod_has(all, x, has_served_volume))
                return pod.critical || pod_has(all, x, has_storage_port) ? HALT_FILE_SERVERS
                                                                         : HALT_APPLICATIONS;
        if (pod_has(all, x, has_storage_port))
                return HALT_STORAGE;
        if (in_kube_system || x->host_network) /* first, because Calico has a CSI driver too */
                return HALT_SYSTEM;
        if (is_in_namespace_of_driver(all, x))
                return HALT_STORAGE;
        if (pod.critical)
                return HALT_SYSTEM;
        return pod.of_daemon_set ? HALT_NODE_AGENTS : HALT_APPLICATIONS;
}

unsigned halt_grace_s(const struct cri_running *x) {
        const char *text = x->deletion_grace ? x->deletion_grace : x->grace;
        long long seconds;
        char *end;

        if (!text || !*text)
                return DEFAULT_GRACE_S;
        seconds = strtoll(text, &end, 10);
        if (*end || seconds < 0)
                return DEFAULT_GRACE_S;
        return seconds < MAX_GRACE_S ? (unsigned)seconds : MAX_GRACE_S;
}
