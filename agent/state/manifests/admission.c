#include "agent/state/manifests/admission.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/state/manifests/object.h"
#include <errno.h>

#define GROUP "admissionregistration.k8s.io"
#define RBAC  "rbac.authorization.k8s.io/v1"

/* The API server reloads its policies once a second, and its webhooks sooner. */
enum { TRIES = 20, PAUSE_MS = 250 };

static const struct gate_kind {
        const char *kind, *resource;
        const char *field;          /* has the rule, or the list of rules */
        const char *before, *after; /* surround the rule's name in an error */
} gate_kinds[] = {
        { "MutatingWebhookConfiguration", "mutatingwebhookconfigurations", "webhooks", "webhook \"", "\"" },
        { "ValidatingWebhookConfiguration", "validatingwebhookconfigurations", "webhooks", "webhook \"",
          "\"" },
        { "ValidatingAdmissionPolicy", "validatingadmissionpolicies", "spec", "AdmissionPolicy '", "'" },
};

static const struct scope {
        const char *condition, *manager, *what;
} scopes[] = {
        [ADMISSION_RECORDS] = { "triarch.dev/own-objects", KUBE_FIELD_MANAGER, "triarch's own objects" },
        [ADMISSION_UNDO] = { "triarch.dev/undo", MANIFESTS_MANAGER, "this rollback" },
};

bool admission_is_gate(const struct kube_ref *ref) {
        return manifest_ref_is(ref, GROUP, ref->kind) || manifest_ref_is(ref, "", "ResourceQuota") ||
               manifest_ref_is(ref, "", "LimitRange") ||
               manifest_ref_is(ref, "apiregistration.k8s.io", "APIService");
}

/* ---- editing match conditions ---- */

struct edit {
        struct kube_any api;
        const struct scope *scope;
        const struct error *why; /* adds the exemption to the rule that it names; NULL: removes it from all */
        bool found;              /* that rule */
};

static void edit_done(struct edit *x) {
        kube_any_done(&x->api);
}

static bool add_condition(struct edit *x, const struct gate_kind *kind, const char *name, json_t *rule) {
        char quoted[KUBE_SUBJECT_SIZE], expression[512];

        snprintf(quoted, sizeof quoted, "%s%s%s", kind->before, name, kind->after);
        if (!strstr(x->why->message, quoted))
                return false;
        x->found = true;
        if (json_find(json_object_get(rule, "matchConditions"), "name", x->scope->condition))
                return false;
        snprintf(expression, sizeof expression,
                 "!(request.operation in ['CREATE', 'UPDATE'] && has(request.options) && request.options != "
                 "null && "
                 "has(request.options.fieldManager) && request.options.fieldManager == '%s' && "
                 "authorizer.group('" GROUP "').resource('%s').check('delete').allowed())",
                 x->scope->manager, kind->resource);
        if (!json_object_get(rule, "matchConditions"))
                json_object_set_new(rule, "matchConditions", json_array());
        return json_array_append_new(
                       json_object_get(rule, "matchConditions"),
                       json_pack("{s:s, s:s}", "name", x->scope->condition, "expression", expression)) == 0;
}

/* Returns true if the rule has changed. */
static bool edit_rule(struct edit *x, const struct gate_kind *kind, const char *name, json_t *rule) {
        json_t *conditions = json_object_get(rule, "matchConditions");

        if (x->why)
                return add_condition(x, kind, name, rule);
        for (size_t i = 0; i < json_array_size(conditions); i++)
                if (!strcmp(json_text(json_array_get(conditions, i), "name"), x->scope->condition))
                        return json_array_remove(conditions, i) == 0;
        return false;
}

static int edit_gate(struct edit *x, const struct gate_kind *kind, json_t *gate, struct error *e) {
        const json_t *metadata = json_object_get(gate, "metadata");
        const struct kube_ref ref = { GROUP "/v1", kind->kind, NULL, json_text(metadata, "name") };
        json_t *rules = json_object_get(gate, kind->field), *rule;
        CLEANUP(jread_decref) json_t *patch = NULL;
        bool changed = false;
        size_t i;
        int r;

        if (!json_find(json_object_get(metadata, "managedFields"), "manager", MANIFESTS_MANAGER))
                return 0;
        if (json_is_object(rules))
                changed = edit_rule(x, kind, ref.name, rules);
        json_array_foreach(rules, i, rule) {
                changed |= edit_rule(x, kind, json_text(rule, "name"), rule);
        }
        if (!changed)
                return 0;
        patch = json_pack("{s:{s:s}, s:O}", "metadata", "resourceVersion",
                          json_text(metadata, "resourceVersion"), kind->field, rules);
        if ((r = kube_any_patch(&x->api, &ref, patch, false, e)) < 0)
                return r;
        progress_print("[manifests] %s %s %s %s", ref.kind, ref.name,
                       x->why ? "blocked triarch, and now has an exemption for"
                              : "no longer has an exemption for",
                       x->scope->what);
        return 0;
}

static int edit_gates(struct edit *x, struct error *e) {
        for (const struct gate_kind *kind = gate_kinds; kind < gate_kinds + ARRAY_SIZE(gate_kinds); kind++) {
                CLEANUP(jread_decref) json_t *gates = NULL;
                int r = kube_any_list(&x->api, &(struct kube_ref){ GROUP "/v1", kind->kind, NULL, NULL },
                                      &gates, e);

                for (size_t i = 0; r == 0 && i < json_array_size(gates); i++)
                        r = edit_gate(x, kind, json_array_get(gates, i), e);
                if (r < 0 && r != -EOPNOTSUPP)
                        return r;
        }
        return 0;
}

bool admission_retry(struct kube *k, enum admission_scope scope, const struct error *why, unsigned *tries) {
        CLEANUP(edit_done)
        struct edit x = { .api = { .kube = k, .manager = KUBE_FIELD_MANAGER },
                          .scope = &scopes[scope],
                          .why = why };
        struct error unused;
        int r;

        if (!admission_has_blocked(why) || *tries == TRIES)
                return false;
        ++*tries;
        r = edit_gates(&x, &unused);
        if (!x.found || (r < 0 && r != -EBUSY))
                return false;
        wait_pause(PAUSE_MS);
        return true;
}

int admission_end_undo(struct kube *k, struct error *e) {
        CLEANUP(edit_done)
        struct edit x = { .api = { .kube = k, .manager = KUBE_FIELD_MANAGER },
                          .scope = &scopes[ADMISSION_UNDO] };

        return edit_gates(&x, e);
}

void admission_unblock_rollout(struct kube *k, const struct config *c, bool with_addons) {
        const struct {
                struct kube_ref ref;
                bool written;
        } objects[] = {
                { { "v1", "ConfigMap", "kube-system", "kubeadm-config" }, true },
                { { RBAC, "Role", "kube-system", "kubeadm:kubelet-config" }, true },
                { { RBAC, "RoleBinding", "kube-system", "kubeadm:kubelet-config" }, true },
                { { "v1", "Endpoints", "default", "kubernetes" }, c->api_service_on_vip },
                { { "discovery.k8s.io/v1", "EndpointSlice", "default", "kubernetes" },
                  c->api_service_on_vip },
                { { "apps/v1", "Deployment", "kube-system", "coredns" }, with_addons },
                { { "apps/v1", "DaemonSet", "kube-system", "kube-proxy" }, with_addons },
        };
        CLEANUP(kube_any_done) struct kube_any api = { .kube = k, .manager = KUBE_FIELD_MANAGER };
        CLEANUP(jread_decref) json_t *nothing = json_object();
        unsigned tries = 0;
        struct error why;

        for (size_t i = 0; i < ARRAY_SIZE(objects); i++) {
                int r;

                if (!objects[i].written)
                        continue;
                do
                        r = kube_any_patch(&api, &objects[i].ref, nothing, true, &why);
                while (r < 0 && admission_retry(k, ADMISSION_RECORDS, &why, &tries));
        }
}
