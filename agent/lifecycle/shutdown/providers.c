#include "agent/lifecycle/shutdown/providers.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include <errno.h>

void shutdown_providers_done(struct shutdown_providers *p) {
        json_decref(p->webhooks);
        json_decref(p->storage);
        json_decref(p->local_claims);
        json_decref(p->servers);
        json_decref(p->inline_servers);
        *p = (struct shutdown_providers){ 0 };
}

static int add_key(json_t *set, const char *key, struct error *e) {
        return json_object_set_nocheck(set, key, json_true()) < 0 ? error_memory(e) : 0;
}

/* Returns the number of ready endpoints. `service` is any object with the Service's namespace and name. */
static int add_endpoints(struct kube *k, const json_t *service, json_t *uids, struct error *e) {
        const struct kube_ref ref = { "discovery.k8s.io/v1", "EndpointSlice", json_text(service, "namespace"),
                                      NULL };
        CLEANUP(jread_decref) json_t *slices = NULL;
        const json_t *slice, *endpoint;
        size_t i, j;
        int ready = 0;
        int r = kube_list_cached(k, &ref, "kubernetes.io/service-name", json_text(service, "name"), &slices,
                                 e);

        json_array_foreach(slices, i, slice) {
                json_array_foreach(json_object_get(slice, "endpoints"), j, endpoint) {
                        ready += !json_is_false(json_at(endpoint, "conditions", "ready"));
                        if (json_object_set(uids, json_text(json_object_get(endpoint, "targetRef"), "uid"),
                                            json_true()) < 0)
                                return error_memory(e);
                }
        }
        return r < 0 && r != -EINVAL ? r : ready; /* a webhook may name a Service that cannot exist */
}

static int add_webhook(struct kube *k, const json_t *webhook, json_t *uids, struct error *e) {
        const json_t *service = json_at(webhook, "clientConfig", "service");
        int ready;

        if (!service)
                return 0;
        if ((ready = add_endpoints(k, service, uids, e)) < 0)
                return ready;
        if (ready == 0 && !strcmp(json_text(webhook, "failurePolicy"), "Fail"))
                clean_line(stderr,
                           "warning: the admission webhook %s has no ready pod, and fails closed. Any pods "
                           "that it guards cannot start again until it works",
                           json_text(webhook, "name"));
        return 0;
}

static int add_webhooks(struct kube *k, const char *kind, json_t *uids, struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        const json_t *configuration, *webhook;
        size_t i, j;
        int r = kube_list(k, &(struct kube_ref){ "admissionregistration.k8s.io/v1", kind, NULL, NULL }, &list,
                          e);

        json_array_foreach(list, i, configuration) {
                json_array_foreach(json_object_get(configuration, "webhooks"), j, webhook) {
                        if ((r = add_webhook(k, webhook, uids, e)) < 0)
                                return r;
                }
        }
        return r;
}

/* ---- volumes ---- */

struct claim_key {
        char v[KUBE_SUBJECT_SIZE];
};

static struct claim_key claim_key(const char *namespace, const char *name) {
        struct claim_key key;

        snprintf(key.v, sizeof key.v, "%s/%s", namespace, name);
        return key;
}

int shutdown_providers_inspect(struct shutdown_providers *p, struct shutdown_pod *pod, const json_t *object) {
        const json_t *volume;
        size_t i;

        json_array_foreach(json_at(object, "spec", "volumes"), i, volume) {
                const char *claim = kube_string(volume, "persistentVolumeClaim", "claimName", NULL);
                const bool is_local =
                        claim && json_object_get(p->local_claims, claim_key(pod->ref.namespace, claim).v);

                pod->has_claim |= claim != NULL;
                storage_note_volume(&pod->mounts, volume, is_local);
                if (pod->started && shutdown_servers_add(p->inline_servers, volume, NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Removes what surrounds the host in //HOST/SHARE, HOST:PORT and [ADDRESS]:PORT. */
static char *cut_host(char *text) {
        text += strspn(text, "/[");
        text[strcspn(text, "/]")] = '\0';
        if (strchr(text, ':') == strrchr(text, ':'))
                text[strcspn(text, ":")] = '\0';
        return text;
}

int shutdown_servers_add(json_t *servers, const json_t *volume, struct error *e) {
        const char *const places[] = {
                kube_string(volume, "nfs", "server", NULL),
                kube_string(volume, "iscsi", "targetPortal", NULL),
                kube_string(volume, "csi", "volumeAttributes", "server", NULL), /* NFS */
                kube_string(volume, "csi", "volumeAttributes", "source", NULL), /* SMB */
        };
        char text[KUBE_SUBJECT_SIZE];

        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                if (places[i] && *places[i]) {
                        snprintf(text, sizeof text, "%s", places[i]);
                        return add_key(servers, cut_host(text), e);
                }
        return 0;
}

/* Matches [POD.]NAME.NAMESPACE[.svc[.DOMAIN]]. */
static bool is_dns_name_of(const char *host, const json_t *meta) {
        char labels[KUBE_SUBJECT_SIZE + sizeof "..svc."], wanted[KUBE_SUBJECT_SIZE];

        snprintf(labels, sizeof labels, ".%s.svc.", host);
        snprintf(wanted, sizeof wanted, ".%s.%s.svc.", json_text(meta, "name"), json_text(meta, "namespace"));
        return strstr(labels, wanted) != NULL;
}

static bool has_text(const json_t *list, const char *text) {
        for (size_t i = 0; i < json_array_size(list); i++)
                if (!strcmp(json_string_value(json_array_get(list, i)) ?: "", text))
                        return true;
        return false;
}

bool shutdown_servers_have(json_t *servers, const json_t *service) {
        const json_t *ingress = json_object_get(json_at(service, "status", "loadBalancer"), "ingress");
        const char *host;
        json_t *unused;

        json_object_foreach(servers, host, unused) {
                if (has_text(json_at(service, "spec", "clusterIPs"), host) ||
                    has_text(json_at(service, "spec", "externalIPs"), host) ||
                    json_find(ingress, "ip", host) ||
                    is_dns_name_of(host, json_object_get(service, "metadata")))
                        return true;
        }
        return false;
}

static int add_persistent_volume(void *userdata, const json_t *volume, bool deleted) {
        const json_t *spec = json_object_get(volume, "spec"), *claim = json_object_get(spec, "claimRef");
        struct shutdown_providers *p = userdata;

        (void)deleted;
        if (!json_object_get(spec, "local") && !json_object_get(spec, "hostPath"))
                return shutdown_servers_add(p->servers, spec, NULL);
        return add_key(p->local_claims, claim_key(json_text(claim, "namespace"), json_text(claim, "name")).v,
                       NULL);
}

/* ---- storage systems ---- */

/* Any tenant can name any Service in a pod, and the kubelet ignores a volume that no container mounts. So
 * a Service among the `inline_servers` counts only if it could serve a volume. */
static int add_server_pods(struct shutdown_providers *p, struct kube *k, struct error *e) {
        static const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Service" },
                .fields = "metadata{namespace name} spec{clusterIPs externalIPs ports{port}} "
                          "status{loadBalancer{ingress{ip}}}",
        };
        CLEANUP(jread_decref) json_t *services = NULL;
        const json_t *service;
        size_t i;
        int r;

        if (json_object_size(p->servers) + json_object_size(p->inline_servers) == 0)
                return 0;
        r = kube_query_list(k, &q, &services, e);
        json_array_foreach(services, i, service) {
                const bool serves_inline = storage_has_port(json_at(service, "spec", "ports"), "port") &&
                                           shutdown_servers_have(p->inline_servers, service);

                if (!serves_inline && !shutdown_servers_have(p->servers, service))
                        continue;
                if ((r = add_endpoints(k, json_object_get(service, "metadata"), p->storage, e)) < 0)
                        return r;
        }
        return r < 0 ? r : 0;
}

static int add_driver_pods(struct shutdown_providers *p, struct shutdown_pods pods, struct error *e) {
        CLEANUP(jread_decref) json_t *namespaces = json_object();
        int r = 0;

        for (size_t i = 0; r == 0 && i < pods.n; i++)
                if (storage_has_namespace(pods.v[i].mounts, pods.v[i].ref.namespace))
                        r = add_key(namespaces, pods.v[i].ref.namespace, e);
        for (struct shutdown_pod *pod = pods.v; r == 0 && pod < pods.v + pods.n; pod++) {
                pod->mounts.beside_driver = json_object_get(namespaces, pod->ref.namespace) != NULL;
                if (storage_role_of(pod->mounts) >= STORAGE_BACKEND)
                        r = add_key(p->storage, pod->uid, e);
        }
        return r;
}

int shutdown_providers_begin(struct shutdown_providers *p, struct kube *k, struct error *e) {
        static const struct kube_query volumes = {
                .ref = { .api_version = "v1", .kind = "PersistentVolume" },
                .fields = "spec{claimRef{namespace name} local{} " SHUTDOWN_VOLUME_FIELDS "}",
        };
        int r;

        shutdown_providers_done(p);
        *p = (struct shutdown_providers){ json_object(), json_object(), json_object(), json_object(),
                                          json_object() };
        if ((r = add_webhooks(k, "ValidatingWebhookConfiguration", p->webhooks, e)) < 0 ||
            (r = add_webhooks(k, "MutatingWebhookConfiguration", p->webhooks, e)) < 0)
                return r;
        return kube_query_each(k, &volumes, add_persistent_volume, p, NULL, e);
}

int shutdown_providers_finish(struct shutdown_providers *p, struct kube *k, struct shutdown_pods pods,
                              struct error *e) {
        int r = add_server_pods(p, k, e);

        return r < 0 ? r : add_driver_pods(p, pods, e);
}
