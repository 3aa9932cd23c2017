/* The health of the add-ons and of the operator's manifests. */
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/utf8.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/recheck/deleted.h"
#include "agent/state/manifests/apply.h"
#include <errno.h>

enum { CALL_MS = 2000 };

#define ENFORCER_ANNOTATION "triarch.dev/enforces-network-policies"

/* Looks at the containers, because a controller may also be part of flannel's own DaemonSet. */
static bool enforces_policies(const json_t *daemon_set) {
        static const char *const controllers[] = { "kube-network-policies", "kube-router", "calico", "cilium",
                                                   "antrea" };
        const json_t *container;
        size_t i;

        if (json_int(json_object_get(daemon_set, "status"), "desiredNumberScheduled") == 0)
                return false;
        if (!strcmp(json_text(json_at(daemon_set, "metadata", "annotations"), ENFORCER_ANNOTATION), "true"))
                return true;
        json_array_foreach(json_at(json_at(daemon_set, "spec", "template"), "spec", "containers"), i,
                           container) {
                for (size_t j = 0; j < ARRAY_SIZE(controllers); j++)
                        if (strstr(json_text(container, "name"), controllers[j]) ||
                            strstr(json_text(container, "image"), controllers[j]))
                                return true;
        }
        return false;
}

/* Counts the NetworkPolicies that no controller enforces. Does nothing if a request fails. */
static void count_ignored_policies(struct kube *k, struct status_addon *flannel) {
        static const struct kube_ref policies = { "networking.k8s.io/v1", "NetworkPolicy", NULL, NULL };
        static const struct kube_ref controllers = { "apps/v1", "DaemonSet", NULL, NULL };
        CLEANUP(jread_decref) json_t *daemon_sets = NULL;
        struct error e;
        size_t n = 0;

        if (kube_count(k, &policies, &n, &e) < 0)
                return;
        if (n > 0 && kube_list(k, &controllers, &daemon_sets, &e) < 0)
                return;
        flannel->policies_counted = true;
        for (size_t i = 0; i < json_array_size(daemon_sets); i++)
                if (enforces_policies(json_array_get(daemon_sets, i)))
                        return;
        flannel->ignored_policies = n;
}

static struct status_addon *add(struct status_addons *addons, const struct addon_health *health) {
        struct status_addon *a = &addons->v[addons->n++];

        a->health = *health;
        utf8_repair(a->health.cause, strlen(a->health.cause)); /* it may quote a log line */
        return a;
}

static void add_manifests(struct kube *k, const struct config *c, struct status_addons *addons) {
        CLEANUP(inventory_done) struct inventory x = { 0 };
        struct addon_health h = { .name = "manifests" };
        struct error why = { 0 };

        if (inventory_load(k, &x, &why) < 0)
                return;
        *why.message = '\0';
        if (manifests_failure(&x, &why))
                h.state = ADDON_FAILING;
        else
                h.state = inventory_is_complete(&x, c) ? ADDON_READY : ADDON_STARTING;
        h.ready = (int)inventory_count(&x, INVENTORY_APPLIED);
        h.desired = (int)(x.n - inventory_count(&x, INVENTORY_KEPT));
        snprintf(h.cause, sizeof h.cause, "%s", why.message);
        add(addons, &h)->manifests = true;
}

static bool is_listed(const struct status_addons *addons, const char *name) {
        for (size_t i = 0; i < addons->n; i++)
                if (!strcmp(addons->v[i].health.name, name))
                        return true;
        return false;
}

/* Deleting an add-on that fails must not make the cluster healthy. Leaves room for the manifests. */
static void add_deleted(struct kube *k, const struct config *c, struct status_addons *addons) {
        static const struct {
                const char *name, *group;
        } built_in[] = { { "kube-proxy", "kube-proxy" }, { "flannel", "flannel" }, { "CoreDNS", "coredns" } };

        for (size_t i = 0; i < ARRAY_SIZE(built_in) && addons->n < ADDONS_MAX; i++) {
                struct addon_health h = { .state = ADDON_FAILING };

                if (is_listed(addons, built_in[i].name))
                        continue;
                const struct fact workload = deleted_addon(k, c, built_in[i].group);

                if (workload.state != FACT_BAD)
                        continue;
                snprintf(h.name, sizeof h.name, "%s", built_in[i].name);
                snprintf(h.cause, sizeof h.cause, "%s", workload.reason);
                add(addons, &h);
        }
}

void status_addons_collect(const struct config *c, struct status_addons *ret) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char server[CONFIG_URL_SIZE];
        struct addon_healths all;
        struct error e;
        int r;

        if (kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &k, &e) < 0) {
                ret->access = fact_unknown(geteuid() == 0 ? FACT_FAILED : FACT_UNPRIVILEGED, "%s", e.message);
                return;
        }
        kube_limits(k, CALL_MS, 0);
        r = addon_health_read(&(struct addon_query){ k, "", c->node_name, time(NULL) }, &all, &e);
        if (r < 0) {
                ret->access =
                        r == -EPERM ? deleted_admin_access(k, c) : fact_unknown(FACT_FAILED, "%s", e.message);
                return;
        }
        ret->access = fact_good();
        ret->known = true;
        for (size_t i = 0; i < all.n; i++) {
                struct status_addon *a = add(ret, &all.v[i]);

                if (!strcmp(a->health.name, "flannel"))
                        count_ignored_policies(k, a);
        }
        add_deleted(k, c, ret);
        if (c->manifests.n || c->bundle.manifests)
                add_manifests(k, c, ret);
}

const char *status_addons_warning(const struct status_addons *addons) {
        size_t failing = 0;

        if (addons->access.state == FACT_BAD)
                return "admin.conf has no permissions";
        for (size_t i = 0; i < addons->n; i++)
                failing += addons->v[i].health.state == ADDON_FAILING;
        return failing > 1 ? "add-ons are failing" : failing ? "an add-on is failing" : NULL;
}

size_t status_addons_ignored_policies(const struct status_addons *addons) {
        size_t n = 0;

        for (size_t i = 0; i < addons->n; i++)
                n += addons->v[i].ignored_policies;
        return n;
}

void status_addons_text(FILE *f, const struct status_addons *addons, bool always) {
        const size_t ignored = status_addons_ignored_policies(addons);

        if (addons->access.state == FACT_BAD)
                clean_line(f, "problem  %s", addons->access.reason);
        for (const struct status_addon *a = addons->v; a < addons->v + addons->n; a++) {
                const struct addon_health *h = &a->health;

                if (always || h->state != ADDON_READY)
                        clean_line(f, "add-on   %s is %s (%d of %d %s)%s%s", h->name,
                                   addon_state_name(h->state), h->ready, h->desired,
                                   a->manifests ? "objects applied" : "pods ready", *h->cause ? ": " : "",
                                   h->cause);
        }
        if (ignored > 0)
                fprintf(f,
                        "warning  %zu %s no effect, because flannel allows all traffic. Install a policy "
                        "controller, such as kube-network-policies (docs/getting-started/cni.md)\n",
                        ignored, ignored == 1 ? "NetworkPolicy has" : "NetworkPolicies have");
}
