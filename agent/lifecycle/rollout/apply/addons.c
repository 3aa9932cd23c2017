#include "agent/lifecycle/rollout/apply/addons.h"
#include "agent/base/common/diff.h"
#include "agent/failover/dns/move.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/init/policy_controller.h"
#include "agent/state/render/addon.h"
#include "agent/state/render/proxy_config.h"
#include <errno.h>

/* ---- three-way merge ---- */

static bool same(const json_t *a, const json_t *b) {
        return a == b || json_equal(a, b);
}

/* Returns true if `live` contains everything in `given`. The API server adds defaults to the objects it
 * receives. */
static bool covers(const json_t *live, const json_t *given) {
        const char *key;
        json_t *value;

        if (json_is_array(live) && json_is_array(given) && json_array_size(live) == json_array_size(given)) {
                for (size_t i = 0; i < json_array_size(live); i++)
                        if (!covers(json_array_get(live, i), json_array_get(given, i)))
                                return false;
                return true;
        }
        if (!json_is_object(live) || !json_is_object(given))
                return same(live, given);
        json_object_foreach((json_t *)given, key, value) {
                if (!covers(json_object_get(live, key), value))
                        return false;
        }
        return true;
}

/* kubeadm formats kube-proxy's configuration file differently from triarch. */
static bool has_value(const json_t *live, const json_t *given, const char *path) {
        return covers(live, given) || (!strcmp(path, "data.config.conf") &&
                                       proxy_config_same(json_string_value(live), json_string_value(given)));
}

static int merge_key(const json_t *old, const json_t *new, json_t *live, const char *key,
                     char path[ADDON_PATH]) {
        json_t *value = json_incref(json_object_get(live, key));
        size_t n = strlen(path);
        int r;

        snprintf(path + n, ADDON_PATH - n, "%s%s", n ? "." : "", key);
        r = addons_merge(json_object_get(old, key), json_object_get(new, key), &value, path);
        if (value)
                json_object_set_new(live, key, value);
        else
                json_object_del(live, key);
        if (r == 0)
                path[n] = '\0';
        return r;
}

static int merge_objects(const json_t *old, const json_t *new, json_t *live, char path[ADDON_PATH]) {
        const char *key;
        json_t *unused;
        int r;

        json_object_foreach((json_t *)new, key, unused) {
                if ((r = merge_key(old, new, live, key, path)) < 0)
                        return r;
        }
        json_object_foreach((json_t *)old, key, unused) {
                if (json_object_get(new, key))
                        continue;
                if ((r = merge_key(old, new, live, key, path)) < 0)
                        return r;
        }
        return 0;
}

/* Finds containers and environment variables by name, because a sidecar may have been inserted among them. */
static size_t place_in(const json_t *live, const json_t *item, size_t otherwise) {
        const json_t *name = json_object_get(item, "name");

        for (size_t i = 0; name && i < json_array_size(live); i++)
                if (same(name, json_object_get(json_array_get(live, i), "name")))
                        return i;
        return name ? SIZE_MAX : otherwise;
}

static int merge_arrays(const json_t *old, const json_t *new, json_t *live, char path[ADDON_PATH]) {
        int r = 0;

        for (size_t i = 0; i < json_array_size(old) && r == 0; i++) {
                size_t at = place_in(live, json_array_get(old, i), i);
                json_t *item = json_incref(json_array_get(live, at));

                r = addons_merge(json_array_get(old, i), json_array_get(new, i), &item, path);
                json_array_set_new(live, at, item);
        }
        return r;
}

int addons_merge(const json_t *old, const json_t *new, json_t **live, char path[ADDON_PATH]) {
        if (same(old, new))
                return 0;
        if (json_is_object(old) && json_is_object(new) && json_is_object(*live))
                return merge_objects(old, new, *live, path);
        if (json_is_array(old) && json_is_array(new) && json_is_array(*live) &&
            json_array_size(old) == json_array_size(new))
                return merge_arrays(old, new, *live, path);
        if (has_value(*live, new, path))
                return 0;
        if (!has_value(*live, old, path))
                return -EBUSY;
        json_decref(*live);
        *live = json_deep_copy(new);
        return 0;
}

/* ---- one add-on ---- */

struct run {
        struct kube *kube;
        struct addon_source from, to;
        FILE *shown;
        json_t *findings;
        const char *addon;
        json_t *writes; /* [{"object", "patch"}], written once the whole add-on is planned */
        bool differs;   /* between the two generations */
        bool conflict;  /* a value that would change was modified externally */
        bool own_files; /* a ConfigMap's data was customized */
        bool new_files; /* a ConfigMap's data changes, and the pods read it at startup */
};

static int objects_of(const struct addon_source *s, const struct addon_part *part, char **text, json_t **ret,
                      struct error *e) {
        size_t size;
        int r = addon_render(s, part, text, &size, e);

        return r < 0 ? r : kube_objects_parse(*text, size, part->name, ret, e);
}

/* Builds a patch that replaces whole top-level fields, and applies only if the object is unchanged since
 * it was read. */
static json_t *patch_to(const json_t *live, json_t *next) {
        json_t *patch = json_pack("[{s:s, s:s, s:s}]", "op", "replace", "path", "/metadata/resourceVersion",
                                  "value", json_text(json_object_get(live, "metadata"), "resourceVersion"));
        const char *key;
        json_t *value;

        json_object_foreach(next, key, value) {
                if (!same(value, json_object_get(live, key)))
                        json_array_append_new(patch, json_pack("{s:s, s:o, s:O}", "op", "add", "path",
                                                               json_sprintf("/%s", key), "value", value));
        }
        return patch;
}

/* Restarts the pods like `kubectl rollout restart`, but idempotently. */
static void roll(const struct run *x, json_t *next) {
        json_t *meta = json_at(json_object_get(next, "spec"), "template", "metadata");
        uint32_t hash = 2166136261; /* FNV-1a */
        char endpoint[CONFIG_URL_SIZE];
        const char *texts[] = { config_endpoint_url(x->to.config, endpoint), x->to.config->kubernetes_version,
                                x->to.config->kube_proxy_config_text };

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                for (const char *s = texts[i]; s && *s; s++)
                        hash = (hash ^ (uint8_t)*s) * 16777619;
        if (meta && !json_object_get(meta, "annotations"))
                json_object_set_new(meta, "annotations", json_object());
        json_object_set_new(json_object_get(meta, "annotations"), "triarch.dev/configuration",
                            json_sprintf("%08x", hash));
}

static int plan_object(struct run *x, const json_t *old, json_t *new, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL, *next = NULL;
        char path[ADDON_PATH] = "", subject[KUBE_SUBJECT_SIZE];
        const json_t *files = json_object_get(new, "data");
        struct kube_ref ref;
        int r = kube_ref_of(new, &ref, e);

        if (r < 0)
                return r;
        if ((r = kube_get(x->kube, &ref, &live, e)) < 0) /* a missing object stays missing */
                return r == -ENOENT ? 0 : r;
        x->own_files |= files && !covers(json_object_get(live, "data"), files) &&
                        !covers(json_object_get(live, "data"), json_object_get(old, "data"));
        next = json_deep_copy(live);
        if (addons_merge(old, new, &next, path) < 0) {
                kube_subject(&ref, subject);
                finding_add(x->findings, FINDING_WARNING,
                            "%s is left unchanged, because %s was modified externally. Update it manually to "
                            "match the output of `triarch init phase addon %s --config "
                            "/etc/triarch/config.yaml --dry-run`",
                            subject, path, x->addon);
                x->conflict = true;
                return 0;
        }
        x->new_files |= !same(files, json_object_get(old, "data"));
        if (x->new_files && !strcmp(ref.kind, "DaemonSet"))
                roll(x, next);
        if (!same(next, live))
                json_array_append_new(x->writes,
                                      json_pack("{s:O, s:o}", "object", new, "patch", patch_to(live, next)));
        return 0;
}

/* One template of an add-on, rendered for both generations. */
struct versions {
        const char *name;
        char *old_text, *new_text;
        json_t *old, *new; /* arrays of objects */
};

static void versions_done(struct versions *v) {
        free(v->old_text);
        free(v->new_text);
        json_decref(v->old);
        json_decref(v->new);
}

static int each_part(struct run *x, int (*fn)(struct run *, const struct versions *, struct error *),
                     struct error *e) {
        const struct addon_part *part;

        for (size_t i = 0; (part = addon_part(x->addon, i)); i++) {
                CLEANUP(versions_done) struct versions v = { .name = part->name };
                int r;

                if ((r = objects_of(&x->from, part, &v.old_text, &v.old, e)) < 0 ||
                    (r = objects_of(&x->to, part, &v.new_text, &v.new, e)) < 0)
                        return r;
                if ((r = fn(x, &v, e)) < 0)
                        return r;
        }
        return 0;
}

static int compare_part(struct run *x, const struct versions *v, struct error *e) {
        (void)e;
        if (same(v->old, v->new))
                return 0;
        x->differs = true;
        if (x->shown) {
                fprintf(x->shown, "%s\n", v->name);
                diff_print(x->shown, "    ", v->old_text, v->new_text);
        }
        return 0;
}

static int plan_writes(struct run *x, const struct versions *v, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < json_array_size(v->new) && r == 0; i++)
                r = plan_object(x, json_array_get(v->old, i), json_array_get(v->new, i), e);
        return r;
}

static int write_all(const struct run *x, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < json_array_size(x->writes) && r == 0; i++) {
                const json_t *one = json_array_get(x->writes, i);
                struct kube_ref ref;

                if ((r = kube_ref_of(json_object_get(one, "object"), &ref, e)) == 0)
                        r = kube_patch(x->kube, &ref, KUBE_PATCH_JSON, json_object_get(one, "patch"), NULL,
                                       e);
        }
        return r;
}

/* A different CoreDNS version may not support every plugin in a Corefile, so either both change or neither
 * does. */
static bool coredns_stays(const struct run *x) {
        char old[512] = "", new[512] = "";

        if (strcmp(x->addon, "coredns") != 0)
                return false;
        (void)tmpl_image_named(render_values_get(x->from.values), "coredns", old, sizeof old);
        (void)tmpl_image_named(render_values_get(x->to.values), "coredns", new, sizeof new);
        if (x->own_files && strcmp(old, new) != 0) {
                finding_add(x->findings, FINDING_WARNING,
                            "CoreDNS keeps its image, because the Corefile was customized. Check that the "
                            "new version supports its plugins, then run: kubectl -n kube-system set image "
                            "deployment/coredns coredns=%s",
                            new);
                return true;
        }
        return x->conflict;
}

enum change_result { CHANGE_NONE, CHANGE_UPDATED };

/* Returns an enum change_result, or a negative errno. */
static int change(struct run *x, struct error *e) {
        int r;

        if ((r = each_part(x, compare_part, e)) < 0)
                return r;
        if (!x->differs)
                return CHANGE_NONE;
        /* All writes are planned before the first, because any object can keep all of CoreDNS unchanged. */
        if ((r = each_part(x, plan_writes, e)) < 0)
                return r;
        if (coredns_stays(x))
                return CHANGE_NONE;
        if (x->shown)
                return CHANGE_UPDATED;
        if ((r = write_all(x, e)) < 0)
                return r;
        /* A kube-proxy that restarted now would keep sending queries to pods that have stopped. */
        if (!strcmp(x->addon, "coredns"))
                dns_await_rollout(x->kube);
        return CHANGE_UPDATED;
}

static int make(const struct run *x, struct error *e) {
        const struct addon_part *part;
        int r;

        if (x->shown) {
                fprintf(x->shown, "%s will be installed, except for objects that already exist\n", x->addon);
                return 0;
        }
        for (size_t i = 0; (part = addon_part(x->addon, i)); i++) {
                CLEANUP(freep) char *text = NULL;
                size_t size;

                if ((r = addon_render(&x->to, part, &text, &size, e)) < 0)
                        return r;
                r = kube_apply(x->kube, &(struct kube_text){ part->name, text, size, KUBE_ONCE }, NULL, NULL,
                               e);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Unlike the other add-ons, no pod needs the policy controller. It removes its rules when it stops. */
static int remove_policies(const struct run *x, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL;
        int r = kube_get(x->kube, &addon_policies_ref, &live, e);

        if (r < 0 || !policy_controller_is_ours(live))
                return r == -ENOENT ? 0 : r;
        if (x->shown) {
                fputs("kube-network-policies will be deleted, so flannel will ignore NetworkPolicies\n",
                      x->shown);
                return 0;
        }
        r = kube_delete(x->kube, &addon_policies_ref, e);
        return r == -ENOENT ? 0 : r;
}

int addons_change(struct kube *k, const struct config *from, const struct config *to, FILE *shown,
                  json_t *findings, struct error *e) {
        /* The last is not an enum addon, because no rollout waits for it: a node may lack its kernel module.
         */
        static const char *const addons[ADDONS + 1] = { "coredns", "kube-proxy", "flannel", ADDON_POLICIES };
        const struct phase_ctx old = { .config = from, .root = "" }, new = { .config = to, .root = "" };
        CLEANUP(render_values_freep) struct render_values *a = NULL, *b = NULL;
        char cni[PATH_MAX];
        int r, changed = 0;

        if ((r = render_values_new(&old, &a, e)) < 0 || (r = render_values_new(&new, &b, e)) < 0)
                return r;
        runtime_cni_bin_dir(&new, cni);
        for (size_t i = 0; i < ARRAY_SIZE(addons) && r >= 0; i++) {
                CLEANUP(jread_decref) json_t *writes = json_array();
                const char *unwanted = addon_unwanted(to, addons[i]);
                struct run x = { .kube = k,
                                 .from = { from, a, ADDON_DNS_REPLICAS, cni, "" },
                                 .to = { to, b, ADDON_DNS_REPLICAS, cni, "" },
                                 .shown = shown,
                                 .findings = findings,
                                 .addon = addons[i],
                                 .writes = writes };

                if (addon_unwanted(from, addons[i]))
                        r = unwanted ? 0 : make(&x, e);
                else if (!unwanted)
                        r = change(&x, e);
                else if (i == ADDONS && !to->network_policies)
                        r = remove_policies(&x, e);
                else
                        finding_add(findings, FINDING_WARNING,
                                    "%s is not deleted although %s, because pods may still need it. Delete "
                                    "it once its replacement is running",
                                    addons[i], unwanted);
                if (!unwanted && r == CHANGE_UPDATED && i < ADDONS)
                        changed |= (int)ADDON_BIT(i);
        }
        return r < 0 ? r : changed;
}
