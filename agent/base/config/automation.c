#include "agent/base/config/automation.h"
#include <errno.h>

void config_inherit_automation(struct config *c, const struct config *current) {
        if (!c->node_failover_given)
                c->node_failover = current ? current->node_failover : NODE_FAILOVER_ENABLED;
        if (!c->etcd_auto_repair_given)
                c->etcd_auto_repair = current ? current->etcd_auto_repair : c->etcd_external.endpoints.n == 0;
        if (current && c->kubelet_certs == KUBELET_CERTS_UNSET)
                c->kubelet_certs = current->kubelet_certs;
        if (current && !c->network_policies_given)
                c->network_policies = current->network_policies;
}

void config_assume_new_images(struct config *c) {
        if (!c->network_policies_given)
                c->network_policies = true;
}

int config_inherit_bundle_keys(struct config *c, const struct config *current) {
        int r = 0;

        if (!current || c->bundle_keys_given)
                return 0;
        for (size_t i = 0; r == 0 && i < current->bundle_keys.n; i++)
                r = str_list_add(&c->bundle_keys, current->bundle_keys.items[i]);
        return r;
}

int config_set_text(char **field, const char *value) {
        char *copy = value ? strdup(value) : NULL;

        if (value && !copy)
                return -ENOMEM;
        free(*field);
        *field = copy;
        return 0;
}

int config_inherit_content(struct config *c, const struct config *current) {
        const struct config_bundle bundle = current ? current->bundle : (struct config_bundle){ 0 };
        int r;

        if ((r = config_set_text(&c->bundle.id, bundle.id)) < 0 ||
            (r = config_set_text(&c->bundle.previous, bundle.previous)) < 0 ||
            ((!current || !c->bundle.manifests) &&
             (r = config_set_text(&c->bundle.manifests, bundle.manifests)) < 0))
                return r;
        for (size_t i = 0; r == 0 && current && !c->manifests_given && i < current->manifests.n; i++)
                r = str_list_add(&c->manifests, current->manifests.items[i]);
        return r;
}

bool config_changes_runtime(const struct config *from, const struct config *to) {
        return to->bundle.id && (!from->bundle.id || strcmp(from->bundle.id, to->bundle.id) != 0);
}
