/* A recovery after a random history, and claim S5 (lease rule 16): the lost machines are switched on again,
 * within reach of the survivor or not. */
#include "tests/sim/sim.h"

enum { PATIENCE = 2000 }; /* intervals */

static void pass(struct sim *w, uint64_t intervals) {
        sim_run(w, w->now_us + intervals * w->base.interval_us);
}

static unsigned anybody(struct sim *w) {
        unsigned i;

        do
                i = (unsigned)sim_below(w, SIM_NODES);
        while (!w->host[i].exists);
        return i;
}

/* Nothing is lost or late any more, and the survivor runs. Disks stay slow. */
static void calm_down(struct sim *w, unsigned survivor) {
        bool moving = true;

        sim_calm(w);
        w->trouble.slow_disk = 900;
        for (unsigned n = 0; moving && n < PATIENCE && !w->stop; n++) {
                sim_host_boot(w, survivor);
                pass(w, 1);
                moving = sim_in_flight(w);
                for (unsigned i = 0; i < SIM_NODES; i++)
                        if (w->host[i].exists) {
                                sim_host_link(w, i, true);
                                moving |= (w->host[i].running || i == survivor) && sim_moving(w, i);
                        }
        }
        pass(w, 6); /* 2 D */
}

static void tell_members(struct sim *w, bool on) {
        w->telling = on;
        for (unsigned i = 0; i < SIM_NODES; i++)
                if (w->host[i].running && !w->host[i].lost) {
                        sim_session_list(w, i);
                        sim_loop_event(w, i,
                                       (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_LOST, .on = on });
                }
}

/* Two that do not know each other are outside of the claim: such a machine is destroyed. */
static void lose_others(struct sim *w, unsigned survivor) {
        for (unsigned i = 0; i < SIM_NODES; i++) {
                struct sim_host *h = &w->host[i];

                if (!h->exists || i == survivor)
                        continue;
                sim_host_power_loss(w, i, VRRP_NEVER);
                h->life++; /* also where it was off, and about to boot */
                h->exists = h->lost =
                        sim_listed(w, w->host[survivor].disk_gen, i) && sim_listed(w, h->disk_gen, survivor);
        }
}

static void recover(struct sim *w, unsigned survivor) {
        w->count.recoveries++;
        lose_others(w, survivor);
        calm_down(w, survivor);
        tell_members(w, true);
        sim_members_force(w, survivor);
        for (unsigned n = 0; w->host[survivor].lease.p.list.gen != w->gen && n < PATIENCE; n++)
                pass(w, 1);
        w->stored_us = w->now_us;
}

static void boot_lost(struct sim *w, unsigned permille) {
        for (unsigned i = 0; i < SIM_NODES; i++)
                if (w->host[i].lost && sim_chance(w, permille)) {
                        w->count.lost_boots++;
                        sim_host_power_loss(w, i, VRRP_NEVER);
                        sim_at(w, w->now_us + sim_spread(w, sim_d(w)), SIM_BOOT, i, w->host[i].life, 0);
                }
}

/* Anything, but the survivor stays a member. */
static void storm(struct sim *w) {
        for (uint64_t n = sim_between(w, 3, 15); n > 0 && !w->stop; n--) {
                enum sim_fate fate = (enum sim_fate)sim_below(w, SIM_FATES);

                sim_fate(w, fate == SIM_SHRINK ? SIM_GROW : fate, anybody(w));
                sim_run(w, w->now_us + sim_spread(w, 3 * sim_d(w)));
        }
}

static void return_cut_off(struct sim *w, unsigned survivor) {
        w->cut_off = true;
        for (unsigned i = 0; i < SIM_NODES; i++)
                w->net.cut[survivor][i] = w->host[i].lost;
        boot_lost(w, 1000);
        pass(w, 10);
        for (unsigned i = 0; i < SIM_NODES; i++)
                w->count.lost_owners += w->host[i].lost && sim_owns(w, i);
        storm(w);
        calm_down(w, survivor);
        w->cut_off = false;
}

static void return_in_reach(struct sim *w) {
        for (uint64_t n = sim_between(w, 1, 5); n > 0; n--) {
                if (sim_chance(w, 400))
                        sim_members_grow(w);
                boot_lost(w, 800);
                pass(w, sim_between(w, 1, 12));
        }
}

/* When all have had time for their disks nobody tells them any more, whatever happens. */
static void forget(struct sim *w) {
        boot_lost(w, 1000);
        pass(w, 20);
        tell_members(w, false);
        boot_lost(w, 1000);
        pass(w, 10);
        storm(w);
}

void sim_recovery(struct sim *w) {
        unsigned survivor = anybody(w);

        if (w->gen + 1 >= SIM_GENS)
                return;
        recover(w, survivor);
        if (sim_chance(w, 400))
                return_cut_off(w, survivor);
        return_in_reach(w);
        forget(w);
}
