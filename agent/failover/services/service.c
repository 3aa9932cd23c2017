#include "agent/failover/services/service.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include <errno.h>

enum { REQUEST_MAX = 256 }; /* bytes; two addresses need at most 92 */

/* The annotations with which Helm charts request addresses from MetalLB, kube-vip and Cilium. */
static const char *const request_annotations[] = {
        "metallb.io/loadBalancerIPs",  "metallb.universe.tf/loadBalancerIPs",
        "kube-vip.io/loadbalancerIPs", "lbipam.cilium.io/ips",
        "io.cilium/lb-ipam-ips",
};

static const char *text_of(const json_t *string) {
        return json_is_string(string) ? json_string_value(string) : "";
}

static struct refusal add_request(struct service *s, const char *text) {
        char copy[REQUEST_MAX], *rest;

        if (strnlen(text, sizeof copy) == sizeof copy)
                return (struct refusal){ .kind = REFUSAL_MALFORMED };
        snprintf(copy, sizeof copy, "%s", text);
        for (char *word = strtok_r(copy, ", \t\r\n", &rest); word; word = strtok_r(NULL, ", \t\r\n", &rest)) {
                struct vrrp_ip ip, *slot;

                if (vrrp_ip_parse(word, &ip) < 0)
                        return (struct refusal){ .kind = REFUSAL_MALFORMED };
                slot = &s->requested[family_index(&ip)];
                if (!vrrp_ip_none(slot) && !vrrp_ip_equal(slot, &ip))
                        return (struct refusal){ .kind = REFUSAL_AMBIGUOUS };
                if (!s->wants[family_index(&ip)])
                        return (struct refusal){ REFUSAL_FAMILY, ip };
                *slot = ip;
        }
        return (struct refusal){ 0 };
}

static void read_requests(const json_t *annotations, const json_t *spec, struct service *s) {
        s->bad_request = add_request(s, json_text(spec, "loadBalancerIP"));
        for (size_t i = 0; i < ARRAY_SIZE(request_annotations) && !s->bad_request.kind; i++)
                s->bad_request = add_request(s, json_text(annotations, request_annotations[i]));
        if (s->bad_request.kind)
                memset(s->requested, 0, sizeof s->requested);
}

static void read_spec(const json_t *spec, struct service *s) {
        json_int_t port = json_int(spec, "healthCheckNodePort");
        const json_t *family;
        size_t i;

        json_array_foreach(json_object_get(spec, "ipFamilies"), i, family) {
                s->wants[!strcmp(text_of(family), "IPv6")] = true;
        }
        s->prefers_dual = !strcmp(json_text(spec, "ipFamilyPolicy"), "PreferDualStack");
        if (!strcmp(json_text(spec, "externalTrafficPolicy"), "Local") && port > 0 && port <= UINT16_MAX)
                s->health_port = (uint16_t)port;
}

static void read_status(const json_t *status, struct service *s) {
        const json_t *entry;
        size_t i;

        json_array_foreach(json_at(status, "loadBalancer", "ingress"), i, entry) {
                struct vrrp_ip ip;

                if (vrrp_ip_parse(json_text(entry, "ip"), &ip) == 0 &&
                    vrrp_ip_none(&s->current[family_index(&ip)]))
                        s->current[family_index(&ip)] = ip;
                else
                        s->more_in_status = true;
        }
}

static bool copy_whole(char *to, size_t size, const char *text) {
        return *text && snprintf(to, size, "%s", text) < (int)size;
}

bool service_parse(const json_t *object, bool class_only, struct service *ret) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const json_t *annotations = json_object_get(meta, "annotations");
        const char *class = json_text(spec, "loadBalancerClass");
        bool ignored = !strcmp(json_text(annotations, "kube-vip.io/ignore"), "true");

        *ret = (struct service){ .created = time_text_seconds(json_text(meta, "creationTimestamp")),
                                 .names_class = !strcmp(class, SERVICE_CLASS) };
        if (strcmp(json_text(spec, "type"), "LoadBalancer") != 0 ||
            snprintf(ret->name, sizeof ret->name, "%s/%s", json_text(meta, "namespace"),
                     json_text(meta, "name")) >= (int)sizeof ret->name ||
            !service_name_is_valid(ret->name) ||
            !copy_whole(ret->uid, sizeof ret->uid, json_text(meta, "uid")) ||
            !copy_whole(ret->version, sizeof ret->version, json_text(meta, "resourceVersion")))
                return false;
        ret->ours = (ret->names_class || (!*class && !class_only && !ignored)) &&
                    !*json_text(meta, "deletionTimestamp");
        read_spec(spec, ret);
        sharing_parse(object, &ret->sharing);
        read_requests(annotations, spec, ret);
        read_status(json_object_get(object, "status"), ret);
        return true;
}

struct kube_ref service_ref(const char *name, char buffer[SERVICE_NAME_SIZE]) {
        size_t n = strcspn(name, "/");

        snprintf(buffer, SERVICE_NAME_SIZE, "%.*s", (int)n, name);
        return (struct kube_ref){ "v1", "Service", buffer, name + n + (name[n] == '/') };
}

/* ---- the set of all Services ---- */

void services_done(struct services *s) {
        free(s->v);
        *s = (struct services){ .class_only = s->class_only };
}

struct service *services_find(const struct services *s, const char *uid) {
        for (size_t i = 0; i < s->n; i++)
                if (!strcmp(s->v[i].uid, uid))
                        return &s->v[i];
        return NULL;
}

static int append(struct services *s, const struct service *service) {
        if (s->n == s->room) {
                size_t room = s->room ? 2 * s->room : POOL_MAX;

                if (!ARRAY_RESIZE(s->v, room))
                        return -ENOMEM;
                s->room = room;
        }
        s->v[s->n++] = *service;
        return 1;
}

int services_update(struct services *s, const json_t *object, bool deleted) {
        const char *uid = json_text(json_object_get(object, "metadata"), "uid");
        struct service next, *known = s->listing ? NULL : services_find(s, uid);

        if (deleted || !service_parse(object, s->class_only, &next)) {
                if (known)
                        *known = s->v[--s->n];
                return known != NULL;
        }
        if (!known)
                return append(s, &next);
        next.reported = known->reported;
        next.without_pod = known->without_pod;
        *known = next;
        return 1;
}
