#include "agent/lifecycle/maintenance/witness.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/common/clean.h"
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/facts.h"

const struct master_probe *witness_successor(const struct cluster_probe *p) {
        const struct master_probe *best = NULL;
        size_t voters = 0, fit = 0;

        for (const struct master_probe *m = p->v; m < p->v + p->n; m++) {
                voters += m->votes;
                if (!m->votes || m->witness || !m->in_sync)
                        continue;
                fit++;
                if (!best || m->serves)
                        best = m;
        }
        return fit > voters / 2 ? best : NULL;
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

/* Writes would wait for such a master, as for one that is not in sync. */
static void discount_slow_members(const struct config *c, struct cluster_probe *p) {
        CLEANUP(standby_done) struct standby_state agent;

        standby_read(c, &agent);
        for (struct master_probe *m = p->v; m < p->v + p->n; m++)
                m->in_sync &= !delay_is_noticeable(&agent, m->name);
}

void witness_yield(const struct config *c) {
        const struct master_probe *to;
        struct facts_etcd x;
        struct cluster_probe probe;
        struct error e;

        if (!c->witness || c->etcd_external.endpoints.n)
                return;
        if (facts_etcd_init(&x, c, &e) < 0 || !leads(&x))
                return;
        if (probe_masters(c, NULL, &probe, &e) < 0)
                return;
        discount_slow_members(c, &probe);
        to = witness_successor(&probe);
        /* The lock is read last, because a master may acquire it during the probe. */
        if (!to || !is_lock_free(&x))
                return;
        if (etcd_move_leader(&x.client, to->id, &e) < 0)
                clean_line(stderr,
                           "triarch: warning: this witness is the etcd leader, and failed to transfer the "
                           "leadership to %s: %s",
                           to->name, e.message);
        else
                clean_line(stdout, "transferred the etcd leadership from this witness to %s", to->name);
        fflush(stdout);
}
