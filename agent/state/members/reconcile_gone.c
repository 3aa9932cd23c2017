/* Reconciliation of the list of lost machines. Each pass performs one step, and its write to etcd triggers
 * the next pass. */
#include "agent/state/members/gone.h"
#include "agent/state/members/reconcile_priv.h"
#include <errno.h>

/* Copies the newer of etcd's list and the local list over the other. Returns 1 if *ret is what etcd has at
 * *ret_revision. */
static int sync_list(struct reconcile *x, struct gone *ret, uint64_t *ret_revision, struct error *e) {
        struct gone file;
        int k = gone_load(x->root, &file, e), r = gone_read(&x->client, ret, ret_revision, e);

        if (r < 0 || (k < 0 && ret->version == 0))
                return r < 0 ? r : k;
        if (k == 0 && file.version > ret->version)
                return (r = gone_write(&x->client, &file, *ret_revision, e)) < 0 ? r : 0;
        if ((k < 0 || file.version < ret->version) && (r = gone_store(x->root, ret, e)) < 0)
                return r;
        return 1;
}

static int drop_replaced(struct reconcile *x, struct gone *g, const struct vrrp_list *list) {
        for (size_t i = 0; i < g->n; i++)
                if (vrrp_list_at(list, &g->v[i].member.address)) {
                        reconcile_log(x, "a new master now has the node IP of the lost machine %s",
                                      g->v[i].member.name);
                        gone_drop(g, i);
                        return 1;
                }
        return 0;
}

/* Advances the key rotation. The old key's ID is recorded first, so that all masters work on the same
 * rotation. Returns 1 if *g was changed. */
static int change_key(struct reconcile *x, struct gone *g, struct error *e) {
        bool named = g->old_key != GONE_KEY_DUE;
        int r = named ? reconcile_keys_replace(x, (uint16_t)g->old_key, e) : reconcile_keys_newest(x, e);

        if (r <= 0)
                return r;
        g->old_key = named ? 0 : r;
        g->version++;
        return 1;
}

int reconcile_gone(struct reconcile *x, const struct etcd_members *members, const struct vrrp_list *list,
                   struct error *e) {
        bool joining = members->n > list->n; /* a master that is not listed yet would miss the new key */
        uint64_t revision = 0;
        struct gone g;
        int r = sync_list(x, &g, &revision, e);

        if (r <= 0 || list->gen < g.since) /* a recovery has not written its member list yet */
                return r < 0 ? r : 0;
        r = g.n == 0 && g.old_key != 0 && !joining ? change_key(x, &g, e) : drop_replaced(x, &g, list);
        if (r > 0)
                r = gone_write(&x->client, &g, revision, e);
        return r < 0 ? r : 0;
}

int reconcile_gone_none(struct reconcile *x, struct error *e) {
        struct gone g;
        int r = gone_read(&x->client, &g, NULL, e);

        if (r < 0 || g.n == 0)
                return r;
        error_set(e, EXIT_FAILED,
                  "cannot rotate the VIP key: the lost machine %s may come back, and it only accepts the "
                  "current key. If the machine has been wiped, run `triarch master remove %s "
                  "--old-machine-destroyed`. The key is rotated automatically when no lost machines remain",
                  g.v[0].member.name, g.v[0].member.name);
        return -EBUSY;
}
