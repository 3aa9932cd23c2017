#include "agent/lifecycle/drain/storage.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"

#define CSI_PREFIX "kubernetes.io/csi/"

enum { PORT_SMB = 445, PORT_NFS = 2049, PORT_ISCSI = 3260, KEY_SIZE = 1024 };

/* ---- the pods that serve volumes ---- */

static bool has_volume(const json_t *pod, const char *source, const char *in_path) {
        const json_t *volume;
        size_t i;

        json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) {
                const json_t *found = json_object_get(volume, source);

                if (found && strstr(json_text(found, "path"), in_path))
                        return true;
        }
        return false;
}

bool storage_is_port(json_int_t number) {
        return number == PORT_NFS || number == PORT_SMB || number == PORT_ISCSI;
}

bool storage_is_shared_namespace(const char *namespace) {
        return !strcmp(namespace, "default") || !strcmp(namespace, "kube-system");
}

static bool has_storage_port(const json_t *pod) {
        const json_t *container, *port;
        size_t i, j;

        json_array_foreach(json_at(pod, "spec", "containers"), i, container) {
                json_array_foreach(json_object_get(container, "ports"), j, port) {
                        if (storage_is_port(json_int(port, "containerPort")))
                                return true;
                }
        }
        return false;
}

const char *storage_namespace_of(const json_t *pod) {
        const char *namespace = json_text(json_object_get(pod, "metadata"), "namespace");
        const bool shared = storage_is_shared_namespace(namespace);

        return !shared && has_volume(pod, "hostPath", STORAGE_DRIVER_PATH) ? namespace : NULL;
}

bool storage_is_server(const json_t *pod, bool in_storage_namespace) {
        const bool has_host_path = has_volume(pod, "hostPath", "");

        if (has_storage_port(pod))
                return true;
        if (has_volume(pod, "persistentVolumeClaim", "") || has_volume(pod, "ephemeral", ""))
                return in_storage_namespace && has_host_path;
        return in_storage_namespace || has_host_path;
}

struct search {
        struct survey_table *namespaces, *uids;
};

static int on_driver(void *userdata, const json_t *pod, bool deleted) {
        const char *namespace = storage_namespace_of(pod);
        const struct search *s = userdata;

        (void)deleted;
        if (namespace)
                survey_table_ensure(s->namespaces, namespace, 1);
        return 0;
}

static int on_server(void *userdata, const json_t *pod, bool deleted) {
        const json_t *meta = json_object_get(pod, "metadata");
        const struct search *s = userdata;

        (void)deleted;
        if (storage_is_server(pod, survey_table_find(s->namespaces, json_text(meta, "namespace"))))
                survey_table_ensure(s->uids, json_text(meta, "uid"), 1);
        return 0;
}

int storage_find_servers(struct kube *k, const char *node, struct survey_table *uids, struct error *e) {
        const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Pod" },
                .node = node,
                .cached = true,
                .fields = "metadata{namespace uid} spec{containers{ports{containerPort}} "
                          "volumes{hostPath{path} persistentVolumeClaim{} ephemeral{}}}",
        };
        CLEANUP(survey_table_done) struct survey_table namespaces = { 0 };
        struct search s = { &namespaces, uids };
        int r = kube_query_each(k, &q, on_driver, &s, NULL, e);

        return r < 0 ? r : kube_query_each(k, &q, on_server, &s, NULL, e);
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
