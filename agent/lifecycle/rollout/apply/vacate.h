/* This master's way through agent/lifecycle/drain/sequence.h, for `triarch maintenance` and for a rollout. A
 * file in UPKEEP_DIR records that the master is out, so that it returns even after a reboot or a kill. */
#ifndef AGENT_ROLLOUT_VACATE_H
#define AGENT_ROLLOUT_VACATE_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/drain/impact.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/maintenance/lock.h"

struct vacate {
        const struct config *config;
        bool rollout, drain, no_eviction;
        int64_t timeout_us; /* as in struct sequence */

        /* The rest starts as zero. vacate_observe() sets the next two. */
        struct etcd_client etcd;
        bool healthy;
        struct sequence_memory memory; /* its warning is also that of the drain and of CoreDNS */
        struct vacate_attempt {
                uint64_t lock_id;
                int64_t begun_us;    /* of the move of CoreDNS */
                int64_t deadline_us; /* of the drain */
                bool recorded, done;
                bool overdue; /* the drain has reached that deadline */
        } attempt;
};

/* Finds the effect on the applications, and changes nothing. *ret must be zero. Errors are as in impact.h. */
[[nodiscard]] int vacate_survey(const struct vacate *v, struct impact *ret, struct error *e);
/* Passes on the result of a probe. Each acquisition of the lock begins a new attempt. */
void vacate_observe(struct vacate *v, const struct etcd_client *etcd, const struct lock_journal *j,
                    bool healthy);
/* Returns true if the master may ask for the maintenance lock, or false with the reason in *e. */
[[nodiscard]] bool vacate_may_begin(struct vacate *v, struct error *e);
/* Performs the next step; the caller holds the lock. Returns true when the work may begin, or false with the
 * reason in *e. A maintenance without `drain` moves CoreDNS, and waits DNS_EVACUATE_S at most for that. */
[[nodiscard]] bool vacate_step(struct vacate *v, struct error *e);
/* Brings the master back. `drained` also removes a cordon that the file does not record. */
[[nodiscard]] int vacate_end(struct vacate *v, bool drained, struct error *e);

enum vacate_state { VACATE_IN_SERVICE, VACATE_MAINTENANCE, VACATE_ROLLOUT };
enum vacate_state vacate_state(void);

/* Between its steps, a rollout keeps the master drained without the lock. Initially zero. */
struct vacate_hold {
        uint64_t stepped_us, needed_us;
};
enum { VACATE_STALL_S = 20 };
/* Decides whether the master stays out. It returns once it is healthy after a maintenance, and when a rollout
 * has stalled. `continues` says that the next step lacks only the lock or the kubelet package, which may take
 * DRAIN_LIMIT_S. Pure. */
bool vacate_stays_out(struct vacate_hold *hold, enum vacate_state state, const struct lock_journal *j,
                      const struct lock_facts *f, bool continues);

#endif
