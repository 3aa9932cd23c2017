/* The rules by which a member (a master or a witness) decides that a node is lost, and that it is back. Pure.
 * Times are milliseconds of the member's own monotonic clock, and 0 means never.
 *
 * The harder an action is to undo, the more evidence it needs:
 *  1. The endpoints are withdrawn if this member and a majority of all members get no answer for 1.5 s.
 *  2. The Node is marked as not ready if its kubelet also misses a renewal of its Lease.
 * Neither step grants anything exclusive, so a wrong verdict costs capacity, but never data. After
 * LOSS_WINDOW_MS of silence, Kubernetes has made its own decision, and the node is left to it.
 *
 * A node that announces its own shutdown needs no vote (departure.h).
 *
 * tests/sim/loss_sim.c checks that each guard below is needed. */
#ifndef AGENT_NODES_VERDICT_H
#define AGENT_NODES_VERDICT_H

#include "agent/failover/nodes/state.h"
#include <stdint.h>

/* In the product, LOSS_GUARD(NAME) is the constant true. With LOSS_SWITCHES, which only tests define, it
 * checks the test's mask. Columns: name, and what happens without the guard. */
#define LOSS_GUARDS(X)                                                                                       \
        X(SILENCE, "one unanswered probe is enough for a vote")                                              \
        X(ANSWERED, "a node that has never answered is judged")                                              \
        X(MAJORITY, "a member decides alone")                                                                \
        X(FRESH, "the last ballot of a member counts forever")                                               \
        X(AGENT, "a master is judged although its agent is reachable")                                       \
        X(LIMIT, "any number of nodes is withdrawn at once")                                                 \
        X(LATCH, "the last node to return from a large outage is withdrawn")                                 \
        X(RENEWAL, "a renewed Lease does not undo the verdict")                                              \
        X(HOLD_DOWN, "a flapping node is withdrawn each time")                                               \
        X(STALE, "a Node is marked as not ready without a missed renewal")                                   \
        X(OUTAGE, "a renewal counts as missed while the API is unavailable")                                 \
        X(MODE, "a member acts although it may only report")                                                 \
        X(SETTLE, "pods are restored before their kubelet has checked them")                                 \
        X(LAST, "the last ready endpoint of a Service is withdrawn")                                         \
        X(PUBLISHED, "a Service with publishNotReadyAddresses loses an endpoint")                            \
        X(FOREIGN, "the EndpointSlices of other controllers are changed")

#define LOSS_GUARD_NAME(name, without) LOSS_GUARD_##name,
enum loss_guard { LOSS_GUARDS(LOSS_GUARD_NAME) LOSS_N_GUARDS };

#ifdef LOSS_SWITCHES
extern uint64_t loss_guards_off; /* one bit per enum loss_guard; defined by the test */
#define LOSS_GUARD(name) (!(loss_guards_off >> LOSS_GUARD_##name & 1))
#else
#define LOSS_GUARD(name) true
#endif

/* Silence is counted in rounds, so that a member that was not scheduled for a while accuses no node. */
enum {
        LOSS_ROUND_MS = 300,
        LOSS_SUSPECT_ROUNDS = 2, /* until a node counts toward the limit, and no longer as a survivor */
        LOSS_BALLOT_ROUNDS = 4,  /* until the exchange of ballots begins, and CoreDNS may fail over */
        LOSS_VOTE_ROUNDS = 5,    /* until this member votes against the node */
        LOSS_LATE_MS = 10000,    /* until the answer to a probe no longer counts */
        LOSS_WINDOW_MS = 90000,
        LOSS_DEPARTURE_MS =
                320000, /* the limits of triarch-node-shutdown.service and of systemd's final stop */
};

/* One member's observations of one node. Initialize it with zeros. */
struct evidence {
        bool answered;   /* at any time */
        bool exempt;     /* the Node has opted out, so its silence is never judged */
        unsigned silent; /* consecutive rounds */
        int64_t silent_ms;
        int64_t patient_until_ms; /* after a late answer, silence does not count yet */
        bool crowded;             /* too many nodes were silent at some time of this silence */
        bool lost;                /* a verdict is in effect */
        unsigned flaps;
        int64_t returned_ms; /* when the last verdict was undone */
        struct lease_evidence {
                int64_t stamp, period_ms;
                int64_t read_ms,
                        unchanged_ms;         /* the last read; the first one of the series with this stamp */
                int64_t renewed_ms, alive_ms; /* the last renewal; the first one of an unbroken series */
        } lease;
        struct departure_evidence {
                int64_t stamp, seen_ms; /* the announced Lease; when this member first saw it */
                bool over;              /* the Lease has another stamp */
        } departure;
};

void evidence_probe(struct evidence *e, bool answered, int64_t now_ms);
/* Records an answer to a probe that was sent `late_ms` before this round. */
void evidence_answer(struct evidence *e, int64_t late_ms, int64_t now_ms);
/* Records a linearizable read of the kubelet's Lease. `stamp` is its renewTime, which is only compared for
 * equality, or 0 if the node has no Lease. */
void evidence_lease(struct evidence *e, int64_t stamp, int64_t period_ms, int64_t now_ms);
/* Records that `suspects` of the cluster's `nodes` are silent. Call it in each round. */
void evidence_crowd(struct evidence *e, size_t suspects, size_t nodes);
/* Records the Node's announcement of a shutdown, or 0 if it has none. Call it in each round. */
void evidence_announcement(struct evidence *e, int64_t stamp, int64_t now_ms);
/* Clears the hold-down, because a node that has rebooted was really down. */
void evidence_reboot(struct evidence *e);

/* Checks whether the node fell silent within the window, and at least `rounds` ago. */
bool evidence_is_silent(const struct evidence *e, unsigned rounds, int64_t now_ms);
/* Checks whether the kubelet has missed a renewal. */
bool evidence_is_stale(const struct evidence *e);
/* Checks whether the kubelet is alive now, and has had the time to correct the status of its pods. */
bool evidence_is_back(const struct evidence *e, int64_t now_ms);
/* Checks whether the node has announced a shutdown that may still be in progress. */
bool evidence_may_be_departing(const struct evidence *e, int64_t now_ms);
/* Checks whether a recent read of its Lease confirms that. */
bool evidence_is_departing(const struct evidence *e, int64_t now_ms);

/* The age of another member's ballot. Clocks are never compared: a ballot that differs between two reads was
 * written after the first of them began. */
struct ballot_age {
        uint64_t serial;
        int64_t written_ms; /* at the earliest */
};
/* Records one read, and returns true if the ballot is recent enough to count. */
bool ballot_observe(struct ballot_age *b, uint64_t serial, int64_t previous_read_ms, int64_t now_ms);

struct loss_view {
        int64_t now_ms;
        unsigned members, votes; /* the votes against the node in this round, including this member's */
        bool vetoed;             /* the node's agent is reachable, or this member's is in a minority */
        bool may_act;
        bool long_grace; /* the operator has extended node-monitor-grace-period, so the Node is not marked */
};
struct verdict {
        enum loss_action action;
        bool dns; /* withdraw CoreDNS, whatever the action is */
};
/* Decides what this member does in this round, and notes a verdict in *e.
 *
 * CoreDNS fails over without a vote if the member may only report. The same holds for two members with an
 * external etcd, where the survivor is not a majority. CoreDNS has no hold-down. */
struct verdict loss_decide(struct evidence *e, const struct loss_view *v);

#endif
