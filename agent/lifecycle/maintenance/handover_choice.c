/* The pure decisions of handover.h. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/handover.h"
#include <strings.h>

enum handover_fitness handover_fitness_of(const struct handover_master *m) {
        if (m->leaves || !m->probe.votes || !m->probe.in_sync)
                return HANDOVER_UNFIT;
        if (m->slow)
                return HANDOVER_SLOW;
        return m->probe.witness ? HANDOVER_WITNESS : HANDOVER_MASTER;
}

/* Among equally fit members, prefers a healthy API server, and then a member that will not have to transfer
 * the leadership again: for its own maintenance, or for a defragmentation. */
static unsigned rank_of(const struct handover_master *m) {
        const bool is_compact =
                etcd_space_has_room(&m->probe.space) && !etcd_space_is_wasted(&m->probe.space);

        return 8U * handover_fitness_of(m) + 4U * m->probe.serves + 2U * !m->busy + is_compact;
}

const struct handover_master *handover_successor(const struct handover_masters *all,
                                                 enum handover_fitness least) {
        const struct handover_master *best = NULL;

        for (const struct handover_master *m = all->v; m < all->v + all->n; m++)
                if (handover_fitness_of(m) >= least && (!best || rank_of(m) > rank_of(best)))
                        best = m;
        return best;
}

const struct handover_master *handover_server(const struct handover_masters *all) {
        const struct handover_master *best = NULL;

        for (const struct handover_master *m = all->v; m < all->v + all->n; m++)
                if (!m->leaves && m->probe.serves && (!best || rank_of(m) > rank_of(best)))
                        best = m;
        return best;
}

bool handover_host_is_unique(const char *host, const char *node, size_t n_identities, size_t n_servers) {
        if (n_identities > 0 && n_servers > 0)
                return n_identities >= n_servers;
        return !strcasecmp(host, node);
}

bool handover_lease_is_held_on(const json_t *lease, const char *host) {
        const char *holder = json_text(json_object_get(lease, "spec"), "holderIdentity"); /* HOSTNAME_UUID */
        const size_t n = strlen(host);

        return !strncmp(holder, host, n) && strrchr(holder, '_') == holder + n;
}
