#include "agent/lifecycle/node/halt/order.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/drain/storage.h"
#include "agent/machine/runtime/cri_pods.h"

enum { DEFAULT_GRACE_S = 30, MAX_GRACE_S = 86400 };

bool halt_is_served_volume(const char *path) {
        static const char *const plugins[] = { "csi/", "nfs/", "iscsi/" };
        static const char marker[] = "/volumes/kubernetes.io~";
        const char *found = strstr(path, marker);

        for (size_t i = 0; found && i < ARRAY_SIZE(plugins); i++)
                if (!strncmp(found + strlen(marker), plugins[i], strlen(plugins[i])))
                        return true;
        return strstr(path, "/volume-subpaths/pvc-") != NULL;
}

static void note_mounts(struct storage_traits *t, const struct cri_running *x) {
        for (size_t i = 0; i < x->n_mounts; i++) {
                t->driver |= storage_is_driver_path(x->mounts[i]);
                t->served |= halt_is_served_volume(x->mounts[i]);
        }
}

static bool has_storage_port(const struct cri_running *x) {
        CLEANUP(jread_decref) json_t *ports = x->ports ? jread_parse(x->ports, strlen(x->ports)) : NULL;

        return storage_has_port(ports, "containerPort");
}

static struct storage_traits traits_of(const struct cri_running_list *all, const struct cri_running *x) {
        struct storage_traits pod = { 0 }, namespace = { 0 };

        for (const struct cri_running *other = all->v; other < all->v + all->n; other++) {
                if (!strcmp(other->namespace, x->namespace))
                        note_mounts(&namespace, other);
                if (strcmp(other->pod_uid, x->pod_uid) != 0)
                        continue;
                note_mounts(&pod, other);
                pod.port |= has_storage_port(other);
        }
        pod.beside_driver = storage_has_namespace(namespace, x->namespace);
        return pod;
}

enum halt_stage halt_stage_of(const struct cri_running_list *all, const struct halt_pods *pods,
                              const struct cri_running *x) {
        const struct halt_pod pod = halt_pod_of(pods, x);
        const struct storage_traits traits = traits_of(all, x);
        const enum storage_role role = storage_role_of(traits);
        const bool in_kube_system = !strcmp(x->namespace, "kube-system");

        if (in_kube_system && cri_pod_is_static(x->pod_uid))
                return HALT_CONTROL_PLANE;
        if (role == STORAGE_SERVER)
                return HALT_STORAGE;
        if (traits.served)
                return pod.critical || role == STORAGE_FILE_SERVER ? HALT_FILE_SERVERS : HALT_APPLICATIONS;
        if (in_kube_system || x->host_network) /* first, because Calico has a CSI driver too */
                return HALT_SYSTEM;
        if (role == STORAGE_BACKEND)
                return HALT_STORAGE;
        if (pod.critical)
                return HALT_SYSTEM;
        return pod.of_daemon_set ? HALT_NODE_AGENTS : HALT_APPLICATIONS;
}

bool halt_has_served_volume(const struct cri_running_list *all, const struct cri_running *x) {
        return traits_of(all, x).served;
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
