#include "agent/failover/services/writes.h"
#include "agent/base/clients/kube_event.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include <errno.h>

static const struct kube_ref claims_ref = { "v1", "ConfigMap", SERVICES_NAMESPACE, SERVICES_OBJECT };

/* ---- claims ---- */

/* Asks the API server before a claim is released: this master's watch may not have delivered a Service yet
 * for which another master has already claimed an address. */
static bool is_really_unused(struct kube *k, const struct services *all, const struct claim *claim) {
        const struct service *known = services_find(all, claim->uid);
        CLEANUP(jread_decref) json_t *object = NULL;
        char namespace[SERVICE_NAME_SIZE];
        const struct kube_ref ref = service_ref(claim->service, namespace);
        struct service live;
        struct error e;
        int r = kube_get(k, &ref, &object, &e);

        if (r < 0)
                return r == -ENOENT;
        if (!service_parse(object, all->class_only, &live) || strcmp(live.uid, claim->uid) != 0)
                return true;
        return known && !strcmp(known->version, live.version);
}

/* Replaces the data if the ConfigMap still has the same resourceVersion. */
static int store(struct kube *k, const char *node, const json_t *config_map, const struct claims *claims,
                 struct error *e) {
        CLEANUP(jread_decref) json_t *data = claims_data(claims), *patch = NULL;
        const json_t *old = json_object_get(config_map, "data");

        if (!data || !claims_announce_sharing(config_map, node, data))
                return error_memory(e);
        if (json_equal(old, data))
                return 0;
        patch = json_pack("[{s:s, s:s, s:s}, {s:s, s:s, s:O}]", "op", "replace", "path",
                          "/metadata/resourceVersion", "value",
                          kube_string(config_map, "metadata", "resourceVersion", NULL), "op", "add", "path",
                          "/data", "value", data);
        return patch ? kube_patch(k, &claims_ref, KUBE_PATCH_JSON, patch, NULL, e) : error_memory(e);
}

int write_claims(struct kube *k, const char *node, const struct pool *pool, struct services *all,
                 struct error *e) {
        CLEANUP(jread_decref) json_t *config_map = NULL;
        struct claims claims, draft;
        int r = kube_get(k, &claims_ref, &config_map, e);

        if (r < 0)
                return r;
        claims_parse(config_map, &claims);
        /* Release first, so that a Service that replaces another one is not refused the same address. */
        draft = claims;
        plan_addresses(pool, all, &draft);
        for (size_t i = 0; i < draft.n; i++)
                if (!plan_uses_claim(all, &draft.v[i]) && is_really_unused(k, all, &draft.v[i]))
                        claims_remove(&claims, &draft.v[i].ip);
        plan_addresses(pool, all, &claims);
        return store(k, node, config_map, &claims, e);
}

/* ---- events ---- */

struct event {
        const char *type, *reason, *message;
};

static int write_event(struct kube *k, const char *node, const struct service *s, const struct event *event,
                       struct error *e) {
        char namespace[SERVICE_NAME_SIZE];

        return kube_event_write(k,
                                &(struct kube_event){ .object = service_ref(s->name, namespace),
                                                      .uid = s->uid,
                                                      .component = SERVICES_OBJECT,
                                                      .host = node,
                                                      .type = event->type,
                                                      .reason = event->reason,
                                                      .message = event->message,
                                                      .occasion = event->message,
                                                      .renew = true },
                                e);
}

int write_refusal(struct kube *k, const char *node, const struct service *s, const struct refusal *refusal,
                  struct error *e) {
        char text[REFUSAL_TEXT_SIZE];
        const struct event event = { "Warning",
                                     refusal->kind == REFUSAL_NO_POD ? "NoLocalPod"
                                     : s->refusal.kind               ? "AllocationFailed"
                                                                     : "AddressNotShared",
                                     refusal_text(refusal, text) };

        clean_line(stderr, "%s: %s", s->name, text);
        return write_event(k, node, s, &event, e);
}

/* ---- status ---- */

static void report_assigned(struct kube *k, const char *node, const struct service *s,
                            const struct vrrp_ip *ip) {
        char text[REFUSAL_TEXT_SIZE];
        struct error e;

        snprintf(text, sizeof text, "assigned the address %s", vrrp_ip_text(ip).v);
        clean_line(stderr, "%s: %s", s->name, text);
        (void)write_event(k, node, s, &(struct event){ "Normal", "IPAllocated", text }, &e);
}

int write_status(struct kube *k, const char *node, struct service *s, struct error *e) {
        CLEANUP(jread_decref) json_t *ingress = json_array(), *patch = NULL;
        char namespace[SERVICE_NAME_SIZE];
        const struct kube_ref ref = service_ref(s->name, namespace);
        int r = 0;

        for (size_t f = 0; f < FAMILIES; f++)
                if (!vrrp_ip_none(&s->assigned[f]))
                        r |= json_array_append_new(ingress,
                                                   json_pack("{s:s}", "ip", vrrp_ip_text(&s->assigned[f]).v));
        patch = json_pack("{s:{s:s}, s:{s:{s:O}}}", "metadata", "resourceVersion", s->version, "status",
                          "loadBalancer", "ingress", ingress);
        if (r < 0 || !patch)
                return error_memory(e);
        if ((r = kube_patch_status(k, &ref, patch, e)) < 0)
                return r;
        for (size_t f = 0; f < FAMILIES; f++) {
                if (!vrrp_ip_none(&s->assigned[f]) && !vrrp_ip_equal(&s->assigned[f], &s->current[f]))
                        report_assigned(k, node, s, &s->assigned[f]);
                s->current[f] = s->assigned[f];
        }
        s->more_in_status = false;
        return 0;
}
