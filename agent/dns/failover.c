#include "agent/dns/failover.h"
#include "agent/base/jread.h"
#include <errno.h>

#define SLICE_API "discovery.k8s.io/v1"

enum { REACHABLE_MS = 1100 }; /* agents report to each other every second */

/* Treats a missing condition as true, as the API specifies. */
static bool is_ready(const json_t *endpoint) {
        return !json_is_false(json_object_get(json_object_get(endpoint, "conditions"), "ready"));
}

static bool has_survivor(const json_t *slices, const char *address_type, const char *node) {
        const json_t *slice, *endpoint;
        size_t i, j;

        json_array_foreach(slices, i, slice) {
                json_array_foreach(json_object_get(slice, "endpoints"), j, endpoint) {
                        if (!strcmp(json_text(slice, "addressType"), address_type) && is_ready(endpoint) &&
                            strcmp(json_text(endpoint, "nodeName"), node) != 0)
                                return true;
                }
        }
        return false;
}

int dns_slice_patch(const json_t *slices, const json_t *slice, const char *node, json_t **ret) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("[{s:s, s:s, s:s}]", "op", "replace", "path", "/metadata/resourceVersion",
                                  "value", json_text(json_object_get(slice, "metadata"), "resourceVersion"));
        const json_t *endpoint;
        size_t i;

        *ret = NULL;
        json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint) {
                if (is_ready(endpoint) && !strcmp(json_text(endpoint, "nodeName"), node) &&
                    json_array_append_new(
                            patch, json_pack("{s:s, s:o, s:{s:b, s:b, s:b}}", "op", "add", "path",
                                             json_sprintf("/endpoints/%zu/conditions", i), "value", "ready",
                                             false, "serving", false, "terminating", false)) < 0)
                        return -ENOMEM;
        }
        if (json_array_size(patch) < 2)
                return 0;
        if (!has_survivor(slices, json_text(slice, "addressType"), node))
                return -ENODATA;
        *ret = TAKE_PTR(patch);
        return 0;
}

bool dns_agent_vetoes(const json_t *report, const char *node) {
        const json_t *members = json_object_get(report, "members"), *m;
        size_t reachable = 0, i;

        json_array_foreach(members, i, m) {
                const json_t *age = json_object_get(m, "ageMs");

                if (!json_is_true(json_object_get(m, "self")) &&
                    !(json_is_integer(age) && json_integer_value(age) < REACHABLE_MS))
                        continue;
                if (!strcmp(json_text(m, "name"), node))
                        return true;
                reachable++;
        }
        return 2 * reachable < json_array_size(members);
}

static int withdraw_endpoints(struct kube *k, const char *node, struct error *e) {
        struct kube_ref ref = { SLICE_API, "EndpointSlice", DNS_NAMESPACE, NULL };
        CLEANUP(jread_decref) json_t *slices = NULL;
        int r = kube_list_cached(k, &ref, "kubernetes.io/service-name", "kube-dns", &slices, e);

        for (size_t i = 0; i < json_array_size(slices) && r == 0; i++) {
                const json_t *slice = json_array_get(slices, i);
                CLEANUP(jread_decref) json_t *patch = NULL;

                if ((r = dns_slice_patch(slices, slice, node, &patch)) == -ENODATA)
                        return error_file(e, r, NULL, "no other node has a ready CoreDNS endpoint");
                if (r < 0)
                        return error_memory(e);
                ref.name = kube_string(slice, "metadata", "name", NULL);
                if (patch)
                        r = kube_patch(k, &ref, KUBE_PATCH_JSON, patch, NULL, e);
        }
        return r;
}

static int mark_not_ready(struct kube *k, const struct dns_pod *pod, struct error *e) {
        const struct kube_ref ref = { "v1", "Pod", DNS_NAMESPACE, pod->name };
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:[{s:s, s:s, s:s, s:s, s:o}]}}", "status", "conditions", "type",
                                  "Ready", "status", "False", "reason", "NodeUnreachable", "message",
                                  "triarch cannot reach the node of this pod", "lastTransitionTime",
                                  dns_timestamp(time(NULL)));
        int r = patch ? kube_patch_status(k, &ref, patch, e) : error_memory(e);

        return r == -ENOENT ? 0 : r;
}

/* Changes the slices first: their resourceVersion keeps two masters from withdrawing the last two nodes. */
int dns_failover(struct kube *k, const struct dns_pods *pods, const char *node, struct error *e) {
        int r = withdraw_endpoints(k, node, e);

        for (const struct dns_pod *p = pods->v; p < pods->v + pods->n && r == 0; p++)
                if (p->ready && !strcmp(p->node, node))
                        r = mark_not_ready(k, p, e);
        return r;
}
