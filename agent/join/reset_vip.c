#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/base/wait.h"
#include "agent/join/reset.h"
#include "agent/members/reconcile.h"
#include <errno.h>

enum { LIMIT_S = 30, PAUSE_MS = 300 };

/* The agent still runs: it gives the address up as soon as it is not in the list, and tells the others the
 * list. */
static int leave(struct reset *r, struct error *e) {
        struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        struct reconcile x;
        int k = reconcile_init(&x, r->root, r->config, NULL, e);

        if (k < 0)
                return k;
        x.agent = true;
        while ((k = reconcile_leave(&x, e)) == 0)
                if (!wait_more(&w))
                        return -ETIMEDOUT;
        return k;
}

void reset_vip_member(struct reset *r) {
        struct error e = { 0 };

        if (!r->config || !root_has(r->root, TRIARCH_CONFIG_FILE) ||
            !root_has(r->root, TRIARCH_MEMBERS_FILE) || root_has(r->root, TRIARCH_RETIRED_FILE))
                return;
        if (config_resolve(r->config, &e) == 0 && leave(r, &e) == 1)
                puts("[reset] this machine has no vote on the virtual address any more");
        else
                reset_warn(r,
                           "this machine could not be taken out of the list of the virtual address's "
                           "members: %s; the "
                           "others take it out when etcd has lost it",
                           e.message);
}
