#include "agent/lifecycle/remove/undo.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/remove/removal.h"
#include <errno.h>

enum { PATIENCE_US = 10000000, PAUSE_MS = 1000 };

/* This machine's own etcd may not be running, so the attempts query all members in rotation. */
static int check_once(const struct join *j, size_t attempt, struct error *e) {
        const size_t i = attempt % (j->state.n_endpoints + 1);
        const struct membership_master *self = NULL;
        struct removal r;
        const int k =
                removal_probe(&r, j->config, i < j->state.n_endpoints ? j->state.endpoints[i] : NULL, e);

        if (k < 0)
                return k;
        for (const struct membership_master *m = r.members.v; m < r.members.v + r.members.n; m++)
                if (m->self)
                        self = m;
        return membership_may_undo_join(&r.members, self, e);
}

/* Tries again for a while, because a member also counts as down during an election. */
int undo_check(const struct join *j, struct error *e) {
        struct waiting w = wait_begin(PATIENCE_US, PAUSE_MS);
        struct error why, refusal = { 0 };
        size_t attempt = 0;
        int k;

        do {
                if ((k = check_once(j, attempt++, &why)) == 0)
                        return 0;
                if (k == -EBUSY)
                        refusal = why;
        } while (wait_more(&w) || attempt <= j->state.n_endpoints);
        return error_set(e, EXIT_FAILED, "cannot undo the join: %.800s. Nothing was changed%s",
                         *refusal.message ? refusal.message : why.message,
                         join_has(j->root, JOIN_UNDO) ? ""
                                                      : ". To complete the join instead, run `triarch join`");
}
