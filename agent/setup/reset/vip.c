#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/reconcile.h"
#include <errno.h>

enum { LIMIT_S = 30, PAUSE_MS = 300 };

/* The agent is still running here. It releases the VIP as soon as it is no longer in the member list, and
 * sends the new list to the other members. */
static int leave(struct reset *r, struct error *e) {
        struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        struct reconcile x;
        int k;

        if ((k = config_resolve(r->config, e)) < 0)
                return k;
        if ((k = reconcile_init(&x, r->root, r->config, NULL, e)) < 0)
                return k;
        x.agent = true;
        while ((k = reconcile_leave(&x, e)) == 0)
                if (!wait_more(&w))
                        return -ETIMEDOUT;
        return k < 0 ? k : 0;
}

void reset_vip_member(struct reset *r) {
        struct error e = { 0 };

        if (r->self != SELF_GENUINE)
                return;
        if (!r->config || !root_has(r->root, TRIARCH_CONFIG_FILE) ||
            !root_has(r->root, TRIARCH_MEMBERS_FILE) || root_has(r->root, TRIARCH_RETIRED_FILE))
                return;
        if (leave(r, &e) == 0)
                puts("[reset] removed this machine from the VIP member list");
        else
                reset_warn(r,
                           "failed to remove this machine from the VIP member list: %s. The other masters "
                           "will remove it once it is no longer an etcd member",
                           e.message);
}
