#include "agent/base/config/schedule.h"

void config_schedule_on_masters(struct config *c) {
        size_t kept = 0;

        for (size_t i = 0; i < c->taints.n; i++) {
                struct taint t = c->taints.items[i];

                if (strcmp(t.key, "node-role.kubernetes.io/control-plane") != 0) {
                        c->taints.items[kept++] = t;
                        continue;
                }
                free(t.key);
                free(t.value);
                free(t.effect);
        }
        c->taints.n = kept;
        c->taints_given = true;
}
