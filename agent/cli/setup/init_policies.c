#include "agent/cli/setup/init_policies.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/runtime/images.h"
#include "agent/setup/init/policy_controller.h"
#include "agent/state/render/addon.h"

static bool has_controller(const struct manifest_set *set) {
        for (size_t i = 0; i < set->n; i++)
                if (manifest_ref_is(&set->v[i].ref, "apps", "DaemonSet") &&
                    policy_controller_is(set->v[i].object))
                        return true;
        return false;
}

static bool bundle_lacks_image(const struct bundle *b, const struct config *c) {
        CLEANUP(str_list_done) struct str_list images = {};
        struct config enforcing = *c; /* a shallow copy */
        struct error unused;

        enforcing.network_policies = true;
        (void)images_list(&enforcing, &images, &unused);
        for (size_t i = 0; i < images.n; i++)
                if (images_is_optional(images.items[i]) && bundle_has_image(b, images.items[i]))
                        return false;
        return true;
}

/* Returns the reason, which completes "because ...", or NULL. */
static const char *find_obstacle(const struct init_input *in) {
        const struct bundle_source *source = in->ctx.bundle;

        if (has_controller(&in->manifests) || (source && has_controller(&source->manifests)))
                return "your manifests contain a controller for them";
        if (!phase_will_run_sub(in->config, "addon", ADDON_POLICIES))
                return "the phase addon/" ADDON_POLICIES " is skipped";
        if (source && source->file && bundle_lacks_image(&source->bundle, in->config))
                return "the bundle lacks the image of kube-network-policies";
        return NULL;
}

/* Until flannel has run, no application depends on ignored policies, unless etcd's data was restored. In that
 * case, the interrupted run has not verified the kubelets. */
static bool resumes_new_cluster(const struct init_input *in, bool has_data) {
        if (in->target != INIT_EXISTING_MANIFEST || in->ctx.one_phase)
                return false;
        if (root_has(in->ctx.root, "/etc/cni/net.d/10-flannel.conflist"))
                return false;
        return !has_data || in->config->kubelet_certs == KUBELET_CERTS_VERIFIED;
}

void init_default_policies(struct init_input *in, bool has_data) {
        struct config *c = in->config;

        if (c->network_policies_given || addon_unwanted(c, "flannel") ||
            !phase_will_run_sub(c, "addon", "flannel"))
                return;
        if (in->target != INIT_NEW_CLUSTER && !resumes_new_cluster(in, has_data))
                return;
        in->ignored_policies = find_obstacle(in);
        c->network_policies = !in->ignored_policies;
}
