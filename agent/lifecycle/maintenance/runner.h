/* The runner, which performs the actions that lock.h decides: it probes, writes, stops components and
 * waits. An operator's command and triarch-upkeep.service use the same journal, one at a time, and either
 * finishes what the other began. Blocking. */
#ifndef AGENT_MAINTENANCE_RUNNER_H
#define AGENT_MAINTENANCE_RUNNER_H

#include "agent/base/clients/gap_meter.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include <signal.h>

/* Callbacks that implement the steps of a new generation (agent/lifecycle/rollout/apply/driver.h). */
struct step_ops {
        /* Called after each probe. Returns the state of the journal's step, which is f->step unless the step
         * is the rollout's. If *due is empty, it also does the work that needs no lock, which may take long,
         * and may ask for a step there. */
        struct lock_step_state (*probe)(struct step_ops *ops, const struct facts_etcd *x,
                                        const struct lock_journal *j, const struct lock_facts *f,
                                        struct lock_due *due);
        /* Performs LOCK_ACT or LOCK_ROLL_BACK. */
        enum lock_result (*act)(struct step_ops *ops, const struct lock_journal *j, bool roll_back,
                                uint64_t until_us, struct error *e);
        void (*free)(struct step_ops *ops);
        bool active;   /* the rollout has more work here and needs another probe soon */
        bool drains;   /* act() has returned LOCK_ERROR only because the drain is not complete */
        char why[512]; /* what it is waiting for, or "" */
        /* While it only lets time pass: until when (CLOCK_BOOTTIME); otherwise 0. */
        uint64_t rests_until_us;
        const char *key; /* the etcd key whose change ends its waits */
};

struct runner {
        struct step_ops *ops;                       /* owned; may be NULL */
        const struct lock_step_type *rollout_steps; /* as in lock_journal_parse() */
        const struct config *config;
        struct lock_due request; /* the operator's request; LOCK_STEP_NONE runs what is due automatically */
        /* Begins the request before until_us (CLOCK_BOOTTIME), and records that on disk (state.h). */
        enum lock_result (*begin)(void *userdata, const struct lock_journal *j, uint64_t until_us,
                                  struct error *e);
        /* Called after each probe until the request begins. Returns false, with *e, while applications block
         * it (rule 14). May be NULL. */
        bool (*may_begin)(const struct runner *r, struct error *e);
        void (*report)(void *userdata, const char *why); /* shows why a request waits; NULL: standard error */
        void *userdata;
        bool force; /* as in struct lock_facts */

        struct lock_state lock_state;
        struct lock_facts facts;    /* from the last round */
        struct cluster_probe probe; /* the probe behind those facts */
        struct facts_etcd etcd;
        struct probe_connections connections;
        uint64_t waiting_us; /* since when it has waited for the same reason; 0: it is not waiting */
        enum lock_why waiting_for;
        struct node_state state;     /* as published to the other masters */
        bool state_loaded;           /* `state` was loaded from etcd, with its history */
        bool state_published;        /* `state` is unchanged since it was published */
        struct gap_meter *gap_meter; /* measures the VIP's downtime from standby until healthy */
        uint64_t gap_meter_us;       /* when it started */
        char url[CONFIG_HOST_PORT_SIZE + 32], ca_file[PATH_MAX]; /* for its requests */
        char plan_error[256];                                    /* why restarts cannot be planned, or "" */
        char blocker[512];                                       /* from may_begin() */
        bool tried; /* this process has defragmented during the alarm */
        int lock;
};

/* Initializes the runner, which borrows `config`. The caller has set the fields before `lock_state`. */
[[nodiscard]] int runner_init(struct runner *r, struct error *e);
void runner_done(struct runner *r);

/* Takes the file lock and loads the journal from disk. Returns -EBUSY if another process holds the file
 * lock, and 0 if this runner already holds it. */
[[nodiscard]] int runner_lock(struct runner *r, struct error *e);
void runner_unlock(struct runner *r);

/* Runs one round while the file lock is held: probes, then performs the next action, which is returned in
 * *ret. For LOCK_WAIT the caller does the waiting (runner_wait()). *e says why an action failed. */
[[nodiscard]] enum lock_result runner_round(struct runner *r, struct lock_action *ret, struct error *e);
/* Undoes `maintenance end` during the verification that follows it. Needs the file lock. */
[[nodiscard]] int runner_reopen_work(struct runner *r, struct error *e);
/* Publishes this master's progress and what it is waiting for (node_state.h). This is for display only. */
void runner_publish_state(struct runner *r, const char *why);
/* Waits until until_us, until the record that it depends on changes, or until *stop is set. */
void runner_wait(const struct runner *r, uint64_t until_us, const volatile sig_atomic_t *stop);

#endif
