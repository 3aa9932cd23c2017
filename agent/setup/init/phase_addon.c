#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/config/skips.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/init/phase_kube.h"
#include "agent/state/render/addon.h"
#include <errno.h>

static void warn_kept(const char *object, const struct error *why) {
        fflush(stdout);
        clean_line(stderr,
                   "triarch: warning: %s was not updated, because it is also managed outside triarch: %s",
                   object, why->message);
}

static const char *subject_of(const json_t *object, char out[600]) {
        struct kube_ref ref;

        if (kube_ref_of(object, &ref, NULL) < 0)
                return "an object";
        snprintf(out, 600, "%s %s%s%s", ref.kind, ref.namespace ? ref.namespace : "",
                 ref.namespace ? "/" : "", ref.name);
        return out;
}

/* Applies the objects one by one, so that a conflict on one object does not block the others. */
static int put_objects(struct phase_ctx *ctx, struct kube *k, const json_t *objects, enum kube_mode mode,
                       struct error *e) {
        const json_t *object;
        size_t i;

        json_array_foreach(objects, i, object) {
                enum kube_outcome outcome;
                char subject[600];
                struct error why = { 0 };
                int r = kube_put(k, object, mode, &outcome, &why);

                subject_of(object, subject);
                if (r == -EBUSY && mode == KUBE_SHARED) {
                        ctx->kept++;
                        warn_kept(subject, &why);
                } else if (r < 0) {
                        *e = why;
                        return r;
                } else
                        phase_kube_report(ctx, "addon", outcome, subject);
        }
        return 0;
}

/* Reads the current replica count of CoreDNS, to preserve the operator's choice. The default is two. */
static int dns_replicas(struct kube *k, unsigned *ret, struct error *e) {
        static const struct kube_ref ref = { "apps/v1", "Deployment", "kube-system", "coredns" };
        CLEANUP(jread_decref) json_t *deployment = NULL;
        const json_t *replicas;
        int r = kube_get(k, &ref, &deployment, e);

        *ret = ADDON_DNS_REPLICAS;
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        replicas = json_at(deployment, "spec", "replicas");
        if (json_is_integer(replicas) && json_integer_value(replicas) >= 0)
                *ret = (unsigned)json_integer_value(replicas);
        return 0;
}

static int put_part(struct phase_ctx *ctx, const struct render_values *v, struct kube *k,
                    const struct addon_part *part, struct error *e) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        CLEANUP(freep) char *text = NULL;
        char cni_bin_dir[PATH_MAX] = "";
        struct addon_source from = { ctx->config, v, ADDON_DNS_REPLICAS, cni_bin_dir, ctx->root };
        struct kube_text t = { .name = part->name, .mode = part->mode };
        int r;

        if (k && !strcmp(part->name, "coredns-deployment")) {
                if ((r = dns_replicas(k, &from.dns_replicas, e)) < 0)
                        return r;
        }
        if (!strcmp(part->name, "flannel-daemonset"))
                runtime_cni_bin_dir(ctx, cni_bin_dir);
        if ((r = addon_render(&from, part, &text, &t.size, e)) < 0)
                return r;
        t.text = text;
        if (!k)
                return phase_kube_put(ctx, "addon", NULL, &t, e);
        r = kube_objects_parse(text, t.size, part->name, &objects, e);
        if (r < 0)
                return r;
        return put_objects(ctx, k, objects, part->mode, e);
}

static int put_addon(struct phase_ctx *ctx, const struct render_values *v, struct kube *k, const char *addon,
                     struct error *e) {
        const char *why = addon_unwanted(ctx->config, addon);
        const struct addon_part *part;
        int r;

        if (why) {
                clean_line(stdout, "[addon] skipping %s: %s", addon, why);
                return 0;
        }
        for (size_t i = 0; (part = addon_part(addon, i)); i++)
                if ((r = put_part(ctx, v, k, part, e)) < 0)
                        return r;
        return 0;
}

static const char *const addons[] = { "coredns", "kube-proxy", "flannel", ADDON_POLICIES };

/* Only a new cluster has the policy controller, so its absence is reported only on request. */
static bool is_selected(const struct phase_ctx *ctx, const char *sub, const char *addon) {
        if (!strcmp(addon, ADDON_POLICIES) && !ctx->config->network_policies)
                return ctx->one_phase && sub && !strcmp(sub, addon);
        return phase_selects(sub, addon);
}

int phase_addon(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (phase_kube_absent(ctx))
                return 0;
        if ((r = render_values_new(ctx, &v, e)) < 0 || (r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(addons); i++)
                if (is_selected(ctx, sub, addons[i]))
                        if ((r = put_addon(ctx, v, k, addons[i], e)) < 0)
                                return r;
        return 0;
}

static int check_addon(const struct addon_source *from, const char *addon, struct error *e) {
        const struct addon_part *part;

        for (size_t i = 0; (part = addon_part(addon, i)); i++) {
                CLEANUP(jread_decref) json_t *objects = NULL;
                CLEANUP(freep) char *text = NULL;
                size_t size;
                int r;

                if ((r = addon_render(from, part, &text, &size, e)) < 0 ||
                    (r = kube_objects_parse(text, size, part->name, &objects, e)) < 0)
                        return r;
        }
        return 0;
}

int phase_addon_check(const struct phase_ctx *ctx, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        int r = render_values_new(ctx, &v, e);
        const struct addon_source from = { ctx->config, v, ADDON_DNS_REPLICAS, "/opt/cni/bin", ctx->root };

        for (size_t i = 0; i < ARRAY_SIZE(addons) && r >= 0; i++)
                if (!addon_unwanted(ctx->config, addons[i]) &&
                    !config_skips_phase(ctx->config, "addon", addons[i]))
                        r = check_addon(&from, addons[i], e);
        return r;
}
