#include "agent/lifecycle/maintenance/witness.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/common/clean.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/handover.h"

const struct handover_master *witness_successor(const struct handover_masters *all) {
        size_t voters = 0, fit = 0;

        for (const struct handover_master *m = all->v; m < all->v + all->n; m++) {
                voters += m->probe.votes;
                fit += handover_fitness_of(m) == HANDOVER_MASTER;
        }
        return fit > voters / 2 ? handover_successor(all, HANDOVER_MASTER) : NULL;
}

static bool leads(const struct facts_etcd *x) {
        struct etcd_status s;
        struct error unused;

        return etcd_status(&x->client, &s, &unused) == 0 && s.leader == s.id;
}

static bool is_lock_free(struct facts_etcd *x) {
        struct lock_record record;
        uint64_t revision;

        return facts_record(x, &record, &revision) == LOCK_RECORD_READ && !*record.node;
}

void witness_yield(const struct config *c) {
        const struct handover_master *to;
        struct handover_masters all;
        struct facts_etcd x;
        struct cluster_probe probe;
        struct error e;

        if (!c->witness || c->etcd_external.endpoints.n)
                return;
        if (facts_etcd_init(&x, c, &e) < 0 || !leads(&x))
                return;
        if (probe_masters(c, NULL, &probe, &e) < 0)
                return;
        handover_assess(c, &probe, 0, &all);
        to = witness_successor(&all);
        /* The lock is read last, because a master may acquire it during the probe. */
        if (!to || !is_lock_free(&x))
                return;
        if (etcd_move_leader(&x.client, to->probe.id, &e) < 0)
                clean_line(stderr,
                           "triarch: warning: this witness is the etcd leader, and failed to transfer the "
                           "leadership to %s: %s",
                           to->probe.name, e.message);
        else
                clean_line(stdout, "transferred the etcd leadership from this witness to %s", to->probe.name);
        fflush(stdout);
}
