#include "agent/lifecycle/drain/storage.h"
#include "agent/base/common/jread.h"

#define CSI_PREFIX "kubernetes.io/csi/"

enum { PORT_SMB = 445, PORT_NFS = 2049, PORT_ISCSI = 3260, KEY_SIZE = 1024 };

/* ---- the pods that serve volumes ---- */

bool storage_is_driver_path(const char *path) {
        return strstr(path, "/plugins_registry") != NULL;
}

bool storage_has_port(const json_t *ports, const char *key) {
        for (size_t i = 0; i < json_array_size(ports); i++) {
                const json_int_t number = json_int(json_array_get(ports, i), key);

                if (number == PORT_NFS || number == PORT_SMB || number == PORT_ISCSI)
                        return true;
        }
        return false;
}

void storage_note_volume(struct storage_traits *t, const json_t *volume, bool has_local_claim) {
        static const char *const served[] = { "csi", "ephemeral", "nfs", "iscsi", "rbd", "cephfs" };
        const json_t *host_path = json_object_get(volume, "hostPath");

        t->host_path |= host_path != NULL;
        t->driver |= storage_is_driver_path(json_text(host_path, "path"));
        t->served |= json_object_get(volume, "persistentVolumeClaim") && !has_local_claim;
        for (size_t i = 0; i < ARRAY_SIZE(served); i++)
                t->served |= json_object_get(volume, served[i]) != NULL;
}

struct storage_traits storage_traits_of(const struct survey_pod *pod) {
        struct storage_traits t = { 0 };
        const json_t *element;
        size_t i;

        json_array_foreach(json_at(pod->object, "spec", "volumes"), i, element) {
                storage_note_volume(&t, element, false);
        }
        json_array_foreach(json_at(pod->object, "spec", "containers"), i, element) {
                t.port |= storage_has_port(json_object_get(element, "ports"), "containerPort");
        }
        return t;
}

bool storage_has_namespace(struct storage_traits t, const char *namespace) {
        return t.driver && strcmp(namespace, "default") != 0 && strcmp(namespace, "kube-system") != 0;
}

enum storage_role storage_role_of(struct storage_traits t) {
        if (t.driver || (t.port && !t.served))
                return STORAGE_SERVER;
        if (t.port)
                return STORAGE_FILE_SERVER;
        if (t.served)
                return t.beside_driver && t.host_path ? STORAGE_POSSIBLE : STORAGE_NONE;
        if (t.beside_driver)
                return STORAGE_BACKEND;
        return t.host_path ? STORAGE_POSSIBLE : STORAGE_NONE;
}

/* ---- the volumes that are mounted ---- */

void storage_kept_done(struct storage_kept *kept) {
        survey_table_done(&kept->claims);
        survey_table_done(&kept->volumes);
}

void storage_keep_pod(struct storage_kept *kept, const struct survey_pod *pod) {
        char claim[SURVEY_NAME_SIZE], key[KEY_SIZE];
        size_t position = 0;

        while (pod->role != SURVEY_POD_FINISHED && survey_pod_next_claim(pod, &position, claim)) {
                snprintf(key, sizeof key, "%s/%s", pod->ref.namespace, claim);
                survey_table_ensure(&kept->claims, key, 1);
        }
}

int storage_keep_volume(void *userdata, const struct survey_volume *volume) {
        struct storage_kept *kept = userdata;
        char key[KEY_SIZE];

        snprintf(key, sizeof key, "%s/%s", volume->namespace, volume->claim);
        if (*volume->path || !survey_table_find(&kept->claims, key))
                return 0;
        if (!*volume->csi_driver) {
                kept->unnamed++;
                return 0;
        }
        snprintf(key, sizeof key, CSI_PREFIX "%s^%s", volume->csi_driver, volume->csi_handle);
        survey_table_ensure(&kept->volumes, key, 1);
        return 0;
}

const char *storage_find_mounted(const struct storage_kept *kept, const struct survey_node *node) {
        size_t unnamed = 0;
        const char *name;

        for (size_t i = 0; (name = survey_node_volume_in_use(node, i)); i++) {
                const bool is_csi = !strncmp(name, CSI_PREFIX, strlen(CSI_PREFIX));

                unnamed += !is_csi;
                if (is_csi ? !survey_table_find(&kept->volumes, name) : unnamed > kept->unnamed)
                        return name;
        }
        return NULL;
}
