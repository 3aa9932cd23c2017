#include "agent/cli/status/addons.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"
#include "agent/setup/init/addon_health.h"
#include "agent/state/manifests/apply.h"

enum { CALL_MS = 2000 };

#define MANIFESTS           "manifests"
#define ENFORCER_ANNOTATION "triarch.dev/enforces-network-policies"

/* A log line need not be valid UTF-8, which JSON requires. */
static json_t *cause_json(char *cause) {
        json_t *valid = json_string(cause);

        for (char *s = cause; !valid && *s; s++)
                if ((unsigned char)*s > 127)
                        *s = '?';
        return valid ?: json_string(cause);
}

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

/* Counts the NetworkPolicies that no controller enforces. Returns NULL if a request fails. */
static json_t *ignored_policies_json(struct kube *k) {
        CLEANUP(jread_decref) json_t *daemon_sets = NULL;
        struct error e;
        size_t n;

        if (kube_count(k, &(struct kube_ref){ "networking.k8s.io/v1", "NetworkPolicy", NULL, NULL }, &n, &e) <
                    0 ||
            (n > 0 &&
             kube_list(k, &(struct kube_ref){ "apps/v1", "DaemonSet", NULL, NULL }, &daemon_sets, &e) < 0))
                return NULL;
        for (size_t i = 0; i < json_array_size(daemon_sets); i++)
                if (enforces_policies(json_array_get(daemon_sets, i)))
                        return json_integer(0);
        return json_integer((json_int_t)n);
}

/* The manifests appear as one more add-on, with objects in the place of pods. */
static void add_manifests(struct kube *k, const struct config *c, json_t *list) {
        CLEANUP(inventory_done) struct inventory x = { 0 };
        struct error why = { 0 };
        enum addon_state state;

        if ((!c->manifests.n && !c->bundle.manifests) || inventory_load(k, &x, &why) < 0)
                return;
        *why.message = '\0';
        state = manifests_failure(&x, &why)    ? ADDON_FAILING
                : inventory_is_complete(&x, c) ? ADDON_READY
                                               : ADDON_STARTING;
        json_array_append_new(list, json_pack("{s:s, s:s, s:i, s:i, s:o}", "name", MANIFESTS, "state",
                                              addon_state_name(state), "ready",
                                              (int)inventory_count(&x, INVENTORY_APPLIED), "desired",
                                              (int)(x.n - inventory_count(&x, INVENTORY_KEPT)), "cause",
                                              cause_json(why.message)));
}

json_t *status_addons_json(const json_t *report, const struct config *c) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char server[CONFIG_URL_SIZE];
        struct addon_healths all;
        struct error e;
        json_t *list;

        if (!json_is_object(json_object_get(report, "capacity")) ||
            kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &k, &e) < 0)
                return json_null();
        kube_limits(k, CALL_MS, 0);
        if (addon_health_read(&(struct addon_query){ k, "", c->node_name, time(NULL) }, &all, &e) < 0)
                return json_null();
        list = json_array();
        for (struct addon_health *h = all.v; h < all.v + all.n; h++)
                json_array_append_new(
                        list, json_pack("{s:s, s:s, s:i, s:i, s:o, s:o*}", "name", h->name, "state",
                                        addon_state_name(h->state), "ready", h->ready, "desired", h->desired,
                                        "cause", cause_json(h->cause), "ignoredPolicies",
                                        strcmp(h->name, "flannel") ? NULL : ignored_policies_json(k)));
        add_manifests(k, c, list);
        return list;
}

static bool has_state(const json_t *addon, enum addon_state state) {
        return !strcmp(json_text(addon, "state"), addon_state_name(state));
}

const char *status_addons_warning(const json_t *addons) {
        size_t failing = 0;

        for (size_t i = 0; i < json_array_size(addons); i++)
                failing += has_state(json_array_get(addons, i), ADDON_FAILING);
        return failing > 1 ? "add-ons are failing" : failing ? "an add-on is failing" : NULL;
}

int status_addons_ignored_policies(const json_t *addons) {
        int n = 0;

        for (size_t i = 0; i < json_array_size(addons); i++)
                n += (int)json_int(json_array_get(addons, i), "ignoredPolicies");
        return n;
}

void status_addons_text(FILE *f, const json_t *addons, bool always) {
        const int ignored = status_addons_ignored_policies(addons);
        const json_t *a;
        size_t i;

        json_array_foreach(addons, i, a) {
                if (always || !has_state(a, ADDON_READY))
                        fprintf(f, "add-on   %s is %s (%d of %d %s)%s%s\n", json_text(a, "name"),
                                json_text(a, "state"), (int)json_int(a, "ready"), (int)json_int(a, "desired"),
                                strcmp(json_text(a, "name"), MANIFESTS) ? "pods ready" : "objects applied",
                                *json_text(a, "cause") ? ": " : "", json_text(a, "cause"));
        }
        if (ignored > 0)
                fprintf(f,
                        "warning  %d %s no effect, because flannel allows all traffic. Install a policy "
                        "controller, such as kube-network-policies (docs/getting-started/cni.md)\n",
                        ignored, ignored == 1 ? "NetworkPolicy has" : "NetworkPolicies have");
}
