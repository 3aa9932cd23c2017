#include "agent/failover/dns/failover.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "templates/words.h"
#include <errno.h>

#define SLICE_API     "discovery.k8s.io/v1"
#define SERVICE_LABEL "kubernetes.io/service-name"
#define MAIN_SERVICE  "kube-dns"

enum { REACHABLE_MS = 1100 }; /* agents report to each other every second */

/* Treats a missing condition as true, as the API specifies. */
static bool is_ready(const json_t *endpoint) {
        return !json_is_false(json_at(endpoint, "conditions", "ready"));
}

static const char *service_of(const json_t *slice) {
        return json_text(json_at(slice, "metadata", "labels"), SERVICE_LABEL);
}

static bool is_main(const json_t *slice) {
        return !strcmp(service_of(slice), MAIN_SERVICE);
}

/* All endpoints of kube-dns count, because the list of pods may be some seconds old. */
static bool is_coredns(const struct dns_pods *pods, const json_t *slice, const json_t *endpoint) {
        for (size_t i = 0; i < pods->n; i++)
                if (!strcmp(pods->v[i].name, json_text(json_object_get(endpoint, "targetRef"), "name")))
                        return true;
        return is_main(slice);
}

static bool has_survivor(const json_t *slices, const json_t *changed, const char *node) {
        const json_t *slice, *endpoint;
        size_t i, j;

        json_array_foreach(slices, i, slice) {
                json_array_foreach(json_object_get(slice, "endpoints"), j, endpoint) {
                        if (!strcmp(json_text(slice, "addressType"), json_text(changed, "addressType")) &&
                            !strcmp(service_of(slice), service_of(changed)) && is_ready(endpoint) &&
                            strcmp(json_text(endpoint, "nodeName"), node) != 0)
                                return true;
                }
        }
        return false;
}

int dns_slice_patch(const struct dns_pods *pods, const json_t *slices, const json_t *slice, const char *node,
                    json_t **ret) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("[{s:s, s:s, s:s}]", "op", "replace", "path", "/metadata/resourceVersion",
                                  "value", json_text(json_object_get(slice, "metadata"), "resourceVersion"));
        const json_t *endpoint;
        size_t i;

        *ret = NULL;
        json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint) {
                if (is_ready(endpoint) && !strcmp(json_text(endpoint, "nodeName"), node) &&
                    is_coredns(pods, slice, endpoint) &&
                    json_array_append_new(
                            patch, json_pack("{s:s, s:o, s:{s:b, s:b, s:b}}", "op", "add", "path",
                                             json_sprintf("/endpoints/%zu/conditions", i), "value", "ready",
                                             false, "serving", false, "terminating", false)) < 0)
                        return -ENOMEM;
        }
        if (json_array_size(patch) < 2)
                return 0;
        if (!has_survivor(slices, slice, node))
                return -ENODATA;
        *ret = TAKE_PTR(patch);
        return 0;
}

bool dns_agent_vetoes(const json_t *report, const char *node) {
        const json_t *members = json_object_get(report, "members"), *m;
        size_t reachable = 0, i;

        json_array_foreach(members, i, m) {
                const json_t *age = json_object_get(m, "ageMs");

                if (!json_flag(m, "self") &&
                    !(json_is_integer(age) && json_integer_value(age) < REACHABLE_MS))
                        continue;
                if (!strcmp(json_text(m, "name"), node))
                        return true;
                reachable++;
        }
        return 2 * reachable < json_array_size(members);
}

struct failover {
        struct kube *kube;
        const struct dns_pods *pods;
        const char *node;
        const json_t *slices;
        struct dns_changes *changes;
};

static int withdraw(const struct failover *f, const json_t *slice, struct error *e) {
        const struct kube_ref ref = { SLICE_API, "EndpointSlice", DNS_NAMESPACE,
                                      kube_string(slice, "metadata", "name", NULL) };
        CLEANUP(jread_decref) json_t *patch = NULL;
        char *list = f->changes->services;
        int r = dns_slice_patch(f->pods, f->slices, slice, f->node, &patch);

        if (r == -ENODATA)
                return error_file(e, r, NULL, "no other node has a ready CoreDNS endpoint in the Service %s",
                                  service_of(slice));
        if (r < 0)
                return error_memory(e);
        if (patch && (r = kube_patch(f->kube, &ref, KUBE_PATCH_JSON, patch, NULL, e)) == 0 &&
            !words_have(list, service_of(slice)))
                text_append(list, sizeof f->changes->services, "%s%s", *list ? " " : "", service_of(slice));
        return r;
}

/* Changes the slices of kube-dns, or all others. One that cannot be changed does not stop the rest. */
static int withdraw_all(const struct failover *f, bool main_service, struct error *e) {
        int result = 0;

        for (size_t i = 0; i < json_array_size(f->slices) && result != -EAGAIN; i++) {
                const json_t *slice = json_array_get(f->slices, i);
                struct error why;
                int r = is_main(slice) == main_service ? withdraw(f, slice, &why) : 0;

                if (r < 0) {
                        result = r;
                        *e = why;
                }
        }
        return result;
}

/* Returns 1, or 0 if the pod no longer exists. */
static int mark_not_ready(struct kube *k, const struct dns_pod *pod, struct error *e) {
        const struct kube_ref ref = { "v1", "Pod", DNS_NAMESPACE, pod->name };
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:[{s:s, s:s, s:s, s:s, s:o}]}}", "status", "conditions", "type",
                                  "Ready", "status", "False", "reason", "NodeUnreachable", "message",
                                  "triarch cannot reach the node of this pod", "lastTransitionTime",
                                  dns_timestamp(time(NULL)));
        int r = patch ? kube_patch_status(k, &ref, patch, e) : error_memory(e);

        return r == 0 ? 1 : r == -ENOENT ? 0 : r;
}

/* Changes the slices first: their resourceVersion keeps two masters from withdrawing the last two nodes. */
int dns_failover(struct kube *k, const struct dns_pods *pods, const char *node, struct dns_changes *changes,
                 struct error *e) {
        const struct kube_ref ref = { SLICE_API, "EndpointSlice", DNS_NAMESPACE, NULL };
        CLEANUP(jread_decref) json_t *slices = NULL;
        int others, r = kube_list_cached(k, &ref, SERVICE_LABEL, NULL, &slices, e);
        const struct failover f = { k, pods, node, slices, changes };

        if (r < 0 || (r = withdraw_all(&f, true, e)) < 0)
                return r;
        if ((others = withdraw_all(&f, false, e)) < 0 && !*changes->services)
                return others;
        for (const struct dns_pod *p = pods->v; p < pods->v + pods->n && r >= 0; p++)
                if (p->ready && !strcmp(p->node, node) && (r = mark_not_ready(k, p, e)) > 0)
                        changes->pods_marked = true;
        return r < 0 ? r : others;
}
