#include "agent/base/config/automation.h"

void config_inherit_automation(struct config *c, const struct config *current) {
        if (!c->node_failover_given)
                c->node_failover = current ? current->node_failover : NODE_FAILOVER_ENABLED;
        if (!c->etcd_auto_repair_given)
                c->etcd_auto_repair = current ? current->etcd_auto_repair : c->etcd_external.endpoints.n == 0;
}

int config_inherit_bundle_keys(struct config *c, const struct config *current) {
        int r = 0;

        if (!current || c->bundle_keys_given)
                return 0;
        for (size_t i = 0; r == 0 && i < current->bundle_keys.n; i++)
                r = str_list_add(&c->bundle_keys, current->bundle_keys.items[i]);
        return r;
}
