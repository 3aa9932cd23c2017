/* Does what lock.h says comes next: asks, writes, stops, waits. A command of a person and
 * triarch-upkeep.service go by the same journal, one at a time; either ends what the other began. Blocking.
 */
#ifndef AGENT_MAINTENANCE_RUNNER_H
#define AGENT_MAINTENANCE_RUNNER_H

#include "agent/clients/gap_meter.h"
#include "agent/maintenance/facts.h"
#include "agent/maintenance/node_state.h"
#include <signal.h>

/* Who knows the steps of a new generation (agent/rollout/steps.h). */
struct step_ops {
        /* After each look: corrects what the facts say of its own step. may_plan: it does what needs no turn,
         * which may take long, and says what is due. */
        void (*cluster_probe)(struct step_ops *g, const struct upkeep_etcd *x, const struct lock_journal *j,
                              bool may_plan, struct lock_facts *f);
        /* LOCK_ACT, or LOCK_ROLL_BACK. */
        enum lock_result (*act)(struct step_ops *g, const struct lock_journal *j, bool roll_back,
                                uint64_t until_us, struct error *e);
        void (*free)(struct step_ops *g);
        bool active;   /* it has more to do here, and wants to look again soon */
        char why[512]; /* what it waits for, "" */
};

struct runner {
        struct step_ops *ops; /* owned; may be NULL */
        const struct config *config;
        struct lock_due
                request; /* what a person asks for here and now; step LOCK_STEP_NONE: what is due by itself */
        /* Begins the wish before until_us (CLOCK_BOOTTIME), and notes that (upkeep/state.h). */
        enum lock_result (*begin)(void *userdata, const struct lock_journal *j, uint64_t until_us,
                                  struct error *e);
        void *userdata;
        bool force; /* as in struct lock_facts */

        struct lock_state lock_state;
        struct lock_facts facts;            /* of the last round, */
        struct cluster_probe cluster_probe; /* and what was seen */
        struct upkeep_etcd etcd;
        struct node_state state; /* as the other masters are told, */
        bool looked;             /* it is from etcd, with what was done before */
        bool told;               /* and nothing has changed since */
        struct gap_meter
                *gap_meter; /* from the standby on until all is well: how long the address did not answer */
        uint64_t gap_meter_us;                                   /* when it began */
        char url[CONFIG_HOST_PORT_SIZE + 32], ca_file[PATH_MAX]; /* of its questions */
        char blind[256]; /* why nobody can tell which restart is due, "" */
        bool tried;      /* this process has defragmented under the alarm */
        int lock;
};

/* Borrows config; the caller has set what comes before `turn`. */
int runner_init(struct runner *r, struct error *e);
void runner_done(struct runner *r);

/* The lock and the journal as it is on disk now. -EBUSY: another process goes by it. Held already: 0. */
int runner_lock(struct runner *r, struct error *e);
void runner_unlock(struct runner *r);

/* One round, with the lock: looks, and does the one thing that comes next. *ret is that; of LOCK_WAIT the
 * rest is the caller's (runner_wait()). *e says why what was tried did not go. */
enum lock_result runner_round(struct runner *r, struct lock_action *ret, struct error *e);
/* Tells the others how far it is, and what it waits for: for people (upkeep/node_state.h). Nothing depends on
 * it. */
void runner_publish_state(struct runner *r, const char *why);
/* Until that moment, until the record changes, or until *stop. */
void runner_wait(const struct runner *r, uint64_t until_us, const volatile sig_atomic_t *stop);

#endif
