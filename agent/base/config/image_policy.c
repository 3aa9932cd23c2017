#include "agent/base/config/image_policy.h"
#include "templates/command.h"
#include "templates/manifest.h"
#include "templates/versions.h"
#include <errno.h>

#define GATE         "KubeletEnsureSecretPulledImages"
#define NEVER_VERIFY "NeverVerify"

enum { GATE_ON_FROM_MINOR = 35 };

static int parse_kubelet(const struct config *c, struct ynode **ret) {
        static const char empty[] = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n";
        const char *text = c->kubelet_config_text ? c->kubelet_config_text : empty;

        return tmpl_doc_parse(text, strlen(text), "", ret, NULL);
}

/* The kubelet's flags override its file, and the last flag wins. */
static bool gate_is_on(const struct config *c, const struct ynode *gates) {
        const struct name_values *args = &c->kubelet_extra_args;
        char value[8];

        if (gates && !ynode_is_null(gates) && gates->kind != YNODE_MAP)
                return false;
        snprintf(value, sizeof value, "%.7s", ynode_text(gates, GATE));
        for (size_t i = 0; i < args->n; i++) {
                const char *item = strstr(args->items[i].value, GATE);

                if (item && !strcmp(args->items[i].name, "feature-gates"))
                        (void)sscanf(item, GATE " = %7[^, ]", value);
        }
        if (*value)
                return tmpl_flag_is_true(value);
        return tmpl_version_minor(c->kubernetes_version) >= GATE_ON_FROM_MINOR;
}

/* A node may have its own kubelet of 1.33 or 1.34, which rejects the policy unless the gate is set too. */
static int put_policy(struct ynode *kubelet) {
        struct ynode *gates = ynode_map_below(kubelet, "featureGates");

        if (!gates || ynode_put(gates, GATE, ynode_new_bool(true)) < 0)
                return -ENOMEM;
        return ynode_put(kubelet, IMAGE_POLICY_FIELD, ynode_new_text(NEVER_VERIFY));
}

int image_policy_add(struct config *c, bool *ret_added) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;
        char *text;
        size_t size;
        int r = parse_kubelet(c, &kubelet);

        *ret_added = false;
        if (r < 0)
                return r;
        if (*ynode_text(kubelet, IMAGE_POLICY_FIELD) || !gate_is_on(c, ynode_get(kubelet, "featureGates")))
                return 0;
        if ((r = put_policy(kubelet)) < 0 || (r = ynode_render(kubelet, &text, &size)) < 0)
                return r;
        free(c->kubelet_config_text);
        c->kubelet_config_text = text;
        *ret_added = true;
        return 0;
}

int image_policy_inherit(struct config *c, const struct config *current) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;
        bool added;
        int r = parse_kubelet(current, &kubelet);

        if (r < 0 || strcmp(ynode_text(kubelet, IMAGE_POLICY_FIELD), NEVER_VERIFY) != 0)
                return r;
        return image_policy_add(c, &added);
}
