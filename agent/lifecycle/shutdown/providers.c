#include "agent/lifecycle/shutdown/providers.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/shutdown/pods.h"
#include <errno.h>

enum { PORT_SMB = 445, PORT_NFS = 2049, PORT_ISCSI = 3260 };

void shutdown_providers_done(struct shutdown_providers *p) {
        json_decref(p->webhooks);
        json_decref(p->storage);
        json_decref(p->local_claims);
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

struct shutdown_mounts shutdown_mounts_of(const struct shutdown_providers *p, const json_t *pod) {
        static const char *const served[] = { "csi", "ephemeral", "nfs", "iscsi", "rbd", "cephfs" };
        const char *namespace = json_text(json_object_get(pod, "metadata"), "namespace");
        struct shutdown_mounts mounts = { 0 };
        const json_t *volume;
        size_t i;

        json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) {
                const char *claim = kube_string(volume, "persistentVolumeClaim", "claimName", NULL);

                mounts.claim |= claim != NULL;
                mounts.host_path |= json_object_get(volume, "hostPath") != NULL;
                mounts.served |= claim && !json_object_get(p->local_claims, claim_key(namespace, claim).v);
                for (size_t j = 0; j < ARRAY_SIZE(served); j++)
                        mounts.served |= json_object_get(volume, served[j]) != NULL;
        }
        return mounts;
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

static int read_persistent_volumes(struct shutdown_providers *p, struct kube *k, json_t *servers,
                                   struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        CLEANUP(freep) char *text = NULL;
        const json_t *volume;
        size_t i;
        int r = kube_get_raw(k, "/api/v1/persistentvolumes", &text, e);

        if (r < 0)
                return r == -EMSGSIZE ? 0 : r; /* no claim counts as local then */
        list = json_loads(text, JSON_ALLOW_NUL, NULL);
        json_array_foreach(json_object_get(list, "items"), i, volume) {
                const json_t *spec = json_object_get(volume, "spec"),
                             *claim = json_object_get(spec, "claimRef");

                if (json_object_get(spec, "local") || json_object_get(spec, "hostPath"))
                        r = add_key(p->local_claims,
                                    claim_key(json_text(claim, "namespace"), json_text(claim, "name")).v, e);
                else
                        r = shutdown_servers_add(servers, spec, e);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_inline_volumes(const json_t *pods, json_t *servers, struct error *e) {
        const json_t *pod, *volume;
        size_t i, j;
        int r;

        json_array_foreach(pods, i, pod) {
                if (!shutdown_pod_has_started(pod))
                        continue;
                json_array_foreach(json_at(pod, "spec", "volumes"), j, volume) {
                        if ((r = shutdown_servers_add(servers, volume, e)) < 0)
                                return r;
                }
        }
        return 0;
}

/* ---- storage systems ---- */

static bool has_storage_port(const json_t *service) {
        const json_t *port;
        size_t i;

        json_array_foreach(json_at(service, "spec", "ports"), i, port) {
                const json_int_t number = json_int(port, "port");

                if (number == PORT_NFS || number == PORT_SMB || number == PORT_ISCSI)
                        return true;
        }
        return false;
}

/* Any tenant can name any Service in a pod, and the kubelet ignores a volume that no container mounts. So
 * a Service among the `inline_servers` counts only if it could serve a volume. */
static int add_server_pods(struct shutdown_providers *p, struct kube *k, json_t *servers,
                           json_t *inline_servers, struct error *e) {
        CLEANUP(jread_decref) json_t *services = NULL;
        const json_t *service;
        size_t i;
        int r;

        if (json_object_size(servers) + json_object_size(inline_servers) == 0)
                return 0;
        r = kube_list(k, &(struct kube_ref){ "v1", "Service", NULL, NULL }, &services, e);
        json_array_foreach(services, i, service) {
                const bool serves_inline =
                        has_storage_port(service) && shutdown_servers_have(inline_servers, service);

                if (!serves_inline && !shutdown_servers_have(servers, service))
                        continue;
                if ((r = add_endpoints(k, json_object_get(service, "metadata"), p->storage, e)) < 0)
                        return r;
        }
        return r < 0 ? r : 0;
}

/* A CSI driver registers through a socket in this directory of the kubelet. */
static bool is_driver(const json_t *pod) {
        const json_t *volume;
        size_t i;

        json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) {
                if (strstr(json_text(json_object_get(volume, "hostPath"), "path"), "/plugins_registry"))
                        return true;
        }
        return false;
}

/* No object links a driver to the pods that hold its data, but they usually have a namespace to themselves.
 */
static int add_driver_pods(struct shutdown_providers *p, const json_t *pods, struct error *e) {
        CLEANUP(jread_decref) json_t *namespaces = json_object();
        int r = 0;

        for (size_t i = 0; r == 0 && i < json_array_size(pods); i++) {
                const struct shutdown_pod pod = shutdown_pod_of(json_array_get(pods, i), NULL);
                const bool shared =
                        !strcmp(pod.ref.namespace, "default") || !strcmp(pod.ref.namespace, "kube-system");

                if (is_driver(pod.object))
                        r = shared ? add_key(p->storage, pod.uid, e)
                                   : add_key(namespaces, pod.ref.namespace, e);
        }
        for (size_t i = 0; r == 0 && i < json_array_size(pods); i++) {
                const struct shutdown_pod pod = shutdown_pod_of(json_array_get(pods, i), NULL);

                if (json_object_get(namespaces, pod.ref.namespace) &&
                    !shutdown_mounts_of(p, pod.object).served)
                        r = add_key(p->storage, pod.uid, e);
        }
        return r;
}

int shutdown_providers_find(struct shutdown_providers *p, struct kube *k, const json_t *pods,
                            struct error *e) {
        CLEANUP(jread_decref) json_t *servers = json_object(), *inline_servers = json_object();
        int r;

        shutdown_providers_done(p);
        *p = (struct shutdown_providers){ json_object(), json_object(), json_object() };
        if ((r = add_webhooks(k, "ValidatingWebhookConfiguration", p->webhooks, e)) < 0 ||
            (r = add_webhooks(k, "MutatingWebhookConfiguration", p->webhooks, e)) < 0)
                return r;
        if ((r = read_persistent_volumes(p, k, servers, e)) < 0 ||
            (r = read_inline_volumes(pods, inline_servers, e)) < 0)
                return r;
        /* The volumes have named the servers and the local claims, which these two need. */
        if ((r = add_server_pods(p, k, servers, inline_servers, e)) < 0)
                return r;
        return add_driver_pods(p, pods, e);
}
