/* The survey of the masters, and the transfer of etcd's leadership. */
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/handover_priv.h"
#include "agent/state/members/masters.h"

unsigned handover_timeout_ms(const struct waiting *step) {
        const int64_t left_ms = (step->end_us - monotonic_us()) / 1000;

        if (left_ms < 1)
                return 1;
        return left_ms < HANDOVER_CALL_MS ? (unsigned)left_ms : HANDOVER_CALL_MS;
}

void handover_assess(const struct config *c, const struct cluster_probe *p, uint64_t from,
                     struct handover_masters *ret) {
        CLEANUP(standby_done) struct standby_state agent;
        struct cluster_probe probe = *p;
        struct lock_facts facts = { 0 };

        standby_read(c, &agent);
        facts_masters(&probe, &agent, &facts);
        for (ret->n = 0; ret->n < facts.n_masters; ret->n++) {
                const struct master_probe *m = &p->v[ret->n];
                const struct lock_master *known = &facts.masters[ret->n];
                const bool gives_up = from ? m->id == from : m->self;

                ret->v[ret->n] = (struct handover_master){ .probe = *m,
                                                           .leaves = gives_up || known->leaving,
                                                           .busy = known->busy,
                                                           .slow = delay_is_noticeable(&agent, m->name) };
        }
}

int handover_survey(const struct config *c, struct etcd_client client, uint64_t from,
                    const struct waiting *step, struct etcd_members *ret_members,
                    struct handover_masters *ret, struct error *e) {
        struct cluster_probe probe;
        int r;

        client.timeout_ms = handover_timeout_ms(step);
        /* A member's own list needs no quorum. The probe shows whether each entry still works. */
        r = c->etcd_external.endpoints.n ? masters_list(c, &client, ret_members, e)
                                         : etcd_member_list_local(&client, ret_members, e);
        if (r < 0)
                return r;
        if ((r = probe_briefly(c, ret_members, handover_timeout_ms(step), &probe, e)) < 0)
                return r;
        handover_assess(c, &probe, from, ret);
        return 0;
}

static int transfer(const struct handover *h, struct etcd_client client, uint64_t id,
                    const struct waiting *step, struct error *e) {
        const struct handover_master *to;
        struct handover_masters all;
        struct etcd_members members;
        size_t from = 0;
        int r;

        if ((r = handover_survey(h->config, client, id, step, &members, &all, e)) < 0)
                return r;
        while (from < all.n && all.v[from].probe.id != id)
                from++;
        if (all.n < 2 || from == all.n || !all.v[from].probe.leads)
                return 0;
        to = handover_successor(&all, HANDOVER_WITNESS);
        if (!to) {
                handover_print(h, "%s keeps the etcd leadership, because no healthy master stays",
                               members.v[from].name);
                return 0;
        }
        client.endpoint = members.v[from].client_url;
        client.timeout_ms = handover_timeout_ms(step);
        client.kept = NULL;
        if ((r = etcd_move_leader(&client, to->probe.id, e)) < 0)
                return r;
        handover_print(h, "transferred the etcd leadership to %s", to->probe.name);
        return 0;
}

static void transfer_or_warn(const struct handover *h, const struct etcd_client *client, uint64_t id,
                             const struct waiting *step) {
        struct error e;

        if (transfer(h, *client, id, step, &e) < 0)
                handover_print(h, "warning: failed to transfer the etcd leadership: %s", e.message);
}

void handover_etcd_of(const struct handover *h, const struct etcd_client *client, uint64_t id) {
        const struct waiting step = wait_begin(h->limit_us, 0);

        transfer_or_warn(h, client, id, &step);
}

void handover_etcd(const struct handover *h) {
        const struct waiting step = wait_begin(h->limit_us, 0);
        const unsigned timeout_ms = handover_timeout_ms(&step);
        struct etcd_client client;
        struct etcd_status own;
        struct etcd_files files;
        struct error unused;

        if (h->config->etcd_external.endpoints.n)
                return;
        if (etcd_own_client(h->config, "", timeout_ms, &files, &client, &unused) < 0)
                return;
        /* A member that does not respond cannot transfer anything. */
        if (etcd_status(&client, &own, &unused) == 0 && own.leader == own.id)
                transfer_or_warn(h, &client, own.id, &step);
}
