/* The health of the add-ons and of the operator's manifests. */
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/utf8.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/recheck/deleted.h"
#include "agent/setup/init/policy_controller.h"
#include "agent/state/manifests/apply.h"
#include <errno.h>

enum { CALL_MS = 2000 };

/* Only our own controller's pods tell whether they work. Returns 1 if the policies count as enforced, 0 if
 * not, or a negative errno. */
static int find_controller(const struct addon_query *q, const json_t *daemon_sets,
                           struct status_addon *flannel) {
        const json_t *o, *ours = NULL;
        struct addon_health h;
        struct error e;
        size_t i;
        int r;

        json_array_foreach(daemon_sets, i, o) {
                if (!policy_controller_is(o) ||
                    json_int(json_object_get(o, "status"), "desiredNumberScheduled") == 0)
                        continue;
                if (!policy_controller_is_ours(o))
                        return 1;
                ours = o;
        }
        if (!ours)
                return 0;
        if ((r = addon_health_read_policies(q, ours, &h, &e)) < 0)
                return r;
        memcpy(flannel->policies_cause, h.cause, sizeof h.cause);
        return h.state == ADDON_READY;
}

/* Omits the temporary policies of `triarch check`. The API server counts only without a selector. */
static int count_policies(struct kube *k, size_t *ret, struct error *e) {
        static const struct kube_ref all = { "networking.k8s.io/v1", "NetworkPolicy", NULL, NULL };
        static const struct kube_query of_check = {
                .ref = { "networking.k8s.io/v1", "NetworkPolicy", "kube-system", NULL },
                .label = "triarch.dev/check",
                .fields = "metadata{name}",
        };
        CLEANUP(jread_decref) json_t *temporary = NULL;
        size_t n;
        int r;

        if ((r = kube_count(k, &all, &n, e)) < 0)
                return r;
        if (n > 0 && (r = kube_query_list(k, &of_check, &temporary, e)) < 0)
                return r;
        *ret = n > json_array_size(temporary) ? n - json_array_size(temporary) : 0;
        return 0;
}

/* Counts the NetworkPolicies that no controller enforces. Does nothing if a request fails. */
static void count_ignored_policies(const struct addon_query *q, struct status_addon *flannel) {
        static const struct kube_ref controllers = { "apps/v1", "DaemonSet", NULL, NULL };
        CLEANUP(jread_decref) json_t *daemon_sets = NULL;
        struct error e;
        size_t n = 0;
        int enforced;

        if (count_policies(q->kube, &n, &e) < 0)
                return;
        if (n > 0 && kube_list(q->kube, &controllers, &daemon_sets, &e) < 0)
                return;
        if ((enforced = find_controller(q, daemon_sets, flannel)) < 0)
                return;
        flannel->policies_counted = true;
        flannel->ignored_policies = enforced ? 0 : n;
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
        const struct addon_query q = { k, "", c->node_name, time(NULL) };

        r = addon_health_read(&q, &all, &e);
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
                        count_ignored_policies(&q, a);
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

static void print_ignored_policies(FILE *f, const struct status_addon *flannel) {
        const size_t n = flannel->ignored_policies;
        const char *subject = n == 1 ? "NetworkPolicy has" : "NetworkPolicies have";

        if (*flannel->policies_cause)
                clean_line(f,
                           "warning  %zu %s no effect on at least one node, because kube-network-policies "
                           "does not work there: %s",
                           n, subject, flannel->policies_cause);
        else
                fprintf(f,
                        "warning  %zu %s no effect, because flannel allows all traffic. Set the field "
                        "flannel.networkPolicies to true, or install another controller "
                        "(docs/getting-started/cni.md)\n",
                        n, subject);
}

void status_addons_text(FILE *f, const struct status_addons *addons, bool always) {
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
        for (const struct status_addon *a = addons->v; a < addons->v + addons->n; a++)
                if (a->ignored_policies > 0)
                        print_ignored_policies(f, a);
}
