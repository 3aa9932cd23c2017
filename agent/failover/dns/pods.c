#include "agent/failover/dns/pods.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include <errno.h>

#define APP_LABEL "k8s-app"
#define APP       "kube-dns"

const char dns_pod_fields[] =
        "metadata{namespace name uid creationTimestamp deletionTimestamp deletionGracePeriodSeconds "
        "ownerReferences{kind name uid} labels{" APP_LABEL " " DNS_HASH "} "
        "annotations{" DNS_REPLACES " " DNS_SURGE_HASH " " DNS_FAILED " " KUBE_MIRROR "}} "
        "spec{nodeName nodeSelector tolerations} status{phase conditions{type status}}";

json_t *dns_timestamp(time_t t) {
        char text[TIME_TEXT_SIZE];

        time_text((struct timespec){ .tv_sec = t }, text);
        return json_sprintf("%.*sZ", (int)strcspn(text, "."), text);
}

bool dns_pod_parse(const json_t *object, struct dns_pod *ret) {
        const json_t *meta = json_object_get(object, "metadata"), *status = json_object_get(object, "status");
        const json_t *labels = json_object_get(meta, "labels"), *notes = json_object_get(meta, "annotations");
        const json_t *owner = json_find(json_object_get(meta, "ownerReferences"), "kind", "ReplicaSet");
        const json_t *surge = json_object_get(labels, DNS_HASH) ? NULL : notes;
        const char *phase = json_text(status, "phase");

        *ret = (struct dns_pod){
                .name = json_text(meta, "name"),
                .uid = json_text(meta, "uid"),
                .spec = json_object_get(object, "spec"),
                .node = json_text(json_object_get(object, "spec"), "nodeName"),
                .replica_set = json_text(owner, "name"),
                .replica_set_uid = json_text(owner, "uid"),
                .replaces = json_text(surge, DNS_REPLACES),
                .surge_hash = json_text(surge, DNS_SURGE_HASH),
                .terminating = *json_text(meta, "deletionTimestamp") != '\0',
                .unschedulable =
                        !strcmp(json_text(kube_condition(object, "PodScheduled"), "status"), "False"),
                .created = time_text_seconds(json_text(meta, "creationTimestamp")),
                .move_failed = time_text_seconds(json_text(notes, DNS_FAILED)),
                .deleted = time_text_seconds(json_text(meta, "deletionTimestamp")) -
                           (int32_t)json_int(meta, "deletionGracePeriodSeconds"),
                .serving = !strcmp(json_text(kube_condition(object, "Ready"), "status"), "True"),
        };
        ret->ready = ret->serving && !ret->terminating;
        return !strcmp(json_text(meta, "namespace"), DNS_NAMESPACE) && !kube_is_mirror_pod(object) &&
               !strcmp(json_text(labels, APP_LABEL), APP) && strcmp(phase, "Succeeded") != 0 &&
               strcmp(phase, "Failed") != 0;
}

void dns_pods_done(struct dns_pods *p) {
        json_decref(p->objects);
        free(p->v);
        *p = (struct dns_pods){ 0 };
}

static int by_name(const void *a, const void *b) {
        return strcmp(((const struct dns_pod *)a)->name, ((const struct dns_pod *)b)->name);
}

int dns_pods_parse(json_t *objects, struct dns_pods *p) {
        struct dns_pods next = { .v = calloc(json_array_size(objects) + 1, sizeof *next.v) };

        if (!next.v)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(objects); i++)
                next.n += dns_pod_parse(json_array_get(objects, i), &next.v[next.n]);
        qsort(next.v, next.n, sizeof *next.v, by_name);
        next.objects = json_incref(objects);
        dns_pods_done(p);
        *p = next;
        return 0;
}

static bool is_dns_pod(const json_t *object) {
        struct dns_pod unused;

        return dns_pod_parse(object, &unused);
}

int dns_pods_load(struct kube *k, struct dns_pods *p, struct error *e) {
        static const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Pod", .namespace = DNS_NAMESPACE },
                .label = APP_LABEL,
                .value = APP,
                .cached = true,
                .fields = dns_pod_fields,
                .keep = is_dns_pod,
        };
        CLEANUP(jread_decref) json_t *objects = NULL;
        int r = kube_query_list(k, &q, &objects, e);

        if (r < 0)
                return r;
        return dns_pods_parse(objects, p) < 0 ? error_memory(e) : 0;
}

struct dns_node dns_node_parse(const json_t *object) {
        const json_t *ready = kube_condition(object, "Ready");

        return (struct dns_node){
                .name = json_text(json_object_get(object, "metadata"), "name"),
                .ready = !strcmp(json_text(ready, "status"), "True"),
                .cordoned = json_flag(json_object_get(object, "spec"), "unschedulable"),
                .ready_since = time_text_seconds(json_text(ready, "lastTransitionTime")),
        };
}

struct node_search {
        const struct dns_pods *pods;
        json_t *nodes;
};

static bool is_selected_on(const struct dns_pods *pods, const char *label) {
        for (size_t i = 0; i < pods->n; i++)
                if (json_at(pods->v[i].spec, "nodeSelector", label))
                        return true;
        return false;
}

/* A kubelet can add any number of labels and conditions to its Node, so only the relevant ones are kept. */
static int add_node(void *userdata, const json_t *object, bool deleted) {
        const struct node_search *s = userdata;
        json_t *labels = json_object(), *value;
        const char *key;
        int r = 0;

        (void)deleted;
        json_object_foreach(json_at(object, "metadata", "labels"), key, value) {
                if (is_selected_on(s->pods, key))
                        r |= json_object_set(labels, key, value);
        }
        r |= json_array_append_new(s->nodes,
                                   json_pack("{s:{s:O?, s:o}, s:O?, s:{s:[O?]}}", "metadata", "name",
                                             json_at(object, "metadata", "name"), "labels", labels, "spec",
                                             json_object_get(object, "spec"), "status", "conditions",
                                             kube_condition(object, "Ready")));
        return r < 0 ? -ENOMEM : 0;
}

int dns_nodes_load(struct kube *k, const struct dns_pods *pods, const char *name, json_t **ret,
                   struct error *e) {
        const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Node", .name = name },
                .fields = "metadata{name labels} spec{unschedulable taints} "
                          "status{conditions{type status lastTransitionTime}}",
        };
        CLEANUP(jread_decref) json_t *nodes = json_array();
        int r = kube_query_each(k, &q, add_node, &(struct node_search){ pods, nodes }, NULL, e);

        if (r == 0)
                *ret = TAKE_PTR(nodes);
        return r;
}

/* Compares one field of a toleration, where an empty value matches every taint. */
static bool matches(const json_t *toleration, const json_t *taint, const char *key) {
        return !*json_text(toleration, key) || !strcmp(json_text(toleration, key), json_text(taint, key));
}

static bool tolerates(const struct dns_pod *pod, const json_t *taint) {
        const json_t *t;
        size_t i;

        json_array_foreach(json_object_get(pod->spec, "tolerations"), i, t) {
                if (matches(t, taint, "key") && matches(t, taint, "effect") &&
                    (!strcmp(json_text(t, "operator"), "Exists") ||
                     !strcmp(json_text(t, "value"), json_text(taint, "value"))))
                        return true;
        }
        return !strcmp(json_text(taint, "effect"), "PreferNoSchedule");
}

bool dns_tolerates_cordon(const struct dns_pod *pod) {
        CLEANUP(jread_decref) json_t *taint = NULL;

        taint = json_pack("{s:s, s:s}", "key", "node.kubernetes.io/unschedulable", "effect", "NoSchedule");
        return taint && tolerates(pod, taint);
}

bool dns_node_accepts(const json_t *node, const struct dns_pod *pod) {
        const json_t *labels = json_at(node, "metadata", "labels");
        struct dns_node n = dns_node_parse(node);
        const char *key;
        json_t *value;
        size_t i;

        json_object_foreach(json_object_get(pod->spec, "nodeSelector"), key, value) {
                if (!json_equal(json_object_get(labels, key), value))
                        return false;
        }
        json_array_foreach(json_at(node, "spec", "taints"), i, value) {
                if (!tolerates(pod, value))
                        return false;
        }
        return n.ready && !n.cordoned;
}
