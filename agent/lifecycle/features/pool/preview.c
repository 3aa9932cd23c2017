#include "agent/lifecycle/features/pool/preview.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/failover/services/plan.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/rollout/core/finding.h"
#include <errno.h>

enum { SERVICES_NAMED = 32 };

/* ---- addresses ---- */

static struct refusal reason_for_loss(const struct services *all, const struct service *s, size_t f) {
        for (const struct service *other = all->v; other < all->v + all->n; other++)
                if (vrrp_ip_equal(&other->assigned[f], &s->current[f]) &&
                    sharing_conflict(&other->sharing, &s->sharing))
                        return (struct refusal){ sharing_conflict(&other->sharing, &s->sharing),
                                                 s->current[f] };
        return s->refusal;
}

static bool report_loss(const struct services *all, const struct service *s, size_t f, json_t *findings) {
        char text[REFUSAL_TEXT_SIZE];
        struct refusal reason;

        if (!s->needs_status || vrrp_ip_none(&s->current[f]) ||
            vrrp_ip_equal(&s->current[f], &s->assigned[f]))
                return false;
        reason = reason_for_loss(all, s, f);
        finding_add(findings, FINDING_WARNING, "the Service %s will lose its address %s and get %s%s%s",
                    s->name, vrrp_ip_text(&s->current[f]).v,
                    vrrp_ip_none(&s->assigned[f]) ? "none" : vrrp_ip_text(&s->assigned[f]).v,
                    reason.kind ? ": " : "", refusal_text(&reason, text));
        return true;
}

static bool report_service(const struct pool *pool, const struct services *all, const struct service *s,
                           json_t *findings) {
        char text[REFUSAL_TEXT_SIZE];

        for (size_t f = 0; f < FAMILIES; f++) {
                if (report_loss(all, s, f, findings))
                        return true;
                if (!s->ours && pool_find(pool, &s->current[f]) >= 0) {
                        finding_add(findings, FINDING_WARNING,
                                    "the Service %s is left to another load balancer, but its address %s is "
                                    "in serviceAddresses. Make sure that no other load balancer announces "
                                    "that address",
                                    s->name, vrrp_ip_text(&s->current[f]).v);
                        return true;
                }
        }
        if (s->refusal.kind)
                finding_add(findings, FINDING_WARNING,
                            "triarch cannot assign an address to the Service %s: %s", s->name,
                            refusal_text(&s->refusal, text));
        return s->refusal.kind != REFUSAL_NONE;
}

void pool_preview_plan(const struct pool *pool, struct services *all, json_t *findings) {
        struct claims claims = { 0 }; /* the plan restores them from the Services */
        size_t n = 0;

        plan_addresses(pool, all, &claims);
        for (size_t i = 0; i < all->n; i++)
                n += report_service(pool, all, &all->v[i], n < SERVICES_NAMED ? findings : NULL);
        if (n > SERVICES_NAMED)
                finding_add(findings, FINDING_WARNING,
                            "%zu more Services will not have the address that they need", n - SERVICES_NAMED);
}

static int on_service(void *services, const json_t *object, bool deleted) {
        return services_update(services, object, deleted) < 0 ? -ENOMEM : 0;
}

static int each(struct kube *k, const char *api_version, const char *kind, kube_object_fn fn, void *userdata,
                struct error *e) {
        return kube_each(k, &(struct kube_ref){ .api_version = api_version, .kind = kind }, fn, userdata,
                         NULL, e);
}

/* ---- externalTrafficPolicy: Local ---- */

struct local_search { /* two sets of names */
        json_t *masters, *without_pod;
};

static int on_node(void *masters, const json_t *node, bool deleted) {
        struct node_info n;

        (void)deleted;
        node_info_read(node, &n);
        return n.role == NODE_MASTER && json_object_set_new(masters, n.name, json_true()) < 0 ? -ENOMEM : 0;
}

static int on_slice(void *userdata, const json_t *slice, bool deleted) {
        const json_t *meta = json_object_get(slice, "metadata"), *endpoint;
        const struct local_search *s = userdata;
        char name[SERVICE_NAME_SIZE];
        size_t i;

        (void)deleted;
        snprintf(name, sizeof name, "%.63s/%.63s", json_text(meta, "namespace"),
                 json_text(json_object_get(meta, "labels"), "kubernetes.io/service-name"));
        json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint) {
                if (json_object_get(s->masters, json_text(endpoint, "nodeName")) &&
                    !json_is_false(json_at(endpoint, "conditions", "ready")))
                        json_object_del(s->without_pod, name);
        }
        return 0;
}

/* MetalLB announces such a Service from the worker that runs its pod, but only masters hold our addresses. */
static int check_local(struct kube *k, const struct services *all, json_t *findings, struct error *e) {
        CLEANUP(jread_decref) json_t *masters = json_object(), *without_pod = json_object();
        const json_t *unused;
        const char *name;
        int r;

        for (size_t i = 0; i < all->n; i++) {
                const struct service *s = &all->v[i];

                if (s->health_port && !(vrrp_ip_none(&s->assigned[0]) && vrrp_ip_none(&s->assigned[1])) &&
                    json_object_set_new(without_pod, s->name, json_true()) < 0)
                        return error_memory(e);
        }
        if (json_object_size(without_pod) == 0)
                return 0;
        if ((r = each(k, "v1", "Node", on_node, masters, e)) < 0 ||
            (r = each(k, "discovery.k8s.io/v1", "EndpointSlice", on_slice,
                      &(struct local_search){ masters, without_pod }, e)) < 0)
                return r;
        json_object_foreach(without_pod, name, unused) {
                finding_add(findings, FINDING_WARNING,
                            "traffic to the Service %s will be dropped: externalTrafficPolicy is Local, and "
                            "no master has a ready pod of it. Run a pod on a master, or use "
                            "externalTrafficPolicy: Cluster",
                            name);
        }
        return 0;
}

/* ---- other load balancers ---- */

static bool is_load_balancer(const char *image) {
        return strstr(image, "metallb") || strstr(image, "kube-vip") || strstr(image, "purelb") ||
               strstr(image, "openelb");
}

static int on_workload(void *findings, const json_t *workload, bool deleted) {
        const json_t *meta = json_object_get(workload, "metadata"), *spec = json_object_get(workload, "spec");
        const json_t *pod = json_at(spec, "template", "spec");
        const json_t *replicas = json_object_get(spec, "replicas");
        const char *image = json_text(json_array_get(json_object_get(pod, "containers"), 0), "image");

        if (!deleted && is_load_balancer(image) && (!replicas || json_integer_value(replicas) > 0))
                finding_add(findings, FINDING_WARNING,
                            "another load balancer is installed: %s/%s runs %s. Both would handle the "
                            "Services without a loadBalancerClass. Uninstall it, or set serviceClassOnly",
                            json_text(meta, "namespace"), json_text(meta, "name"), image);
        return 0;
}

int pool_preview(struct kube *k, const struct config *to, json_t *findings, struct error *e) {
        CLEANUP(services_done) struct services all = { .class_only = to->service_class_only };
        int r = each(k, "v1", "Service", on_service, &all, e);

        if (r < 0)
                return r;
        pool_preview_plan(&to->pool, &all, findings);
        if ((r = check_local(k, &all, findings, e)) < 0 || all.class_only ||
            (r = each(k, "apps/v1", "Deployment", on_workload, findings, e)) < 0)
                return r;
        return each(k, "apps/v1", "DaemonSet", on_workload, findings, e);
}
