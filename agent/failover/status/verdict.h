/* The verdict of `triarch status` and the status page: whether the control plane is healthy, how many more
 * masters can fail, and what the operator should do. Pure. It never counts on a master whose state is
 * unknown. */
#ifndef AGENT_HEALTH_VERDICT_H
#define AGENT_HEALTH_VERDICT_H

#include "agent/base/clients/clock_compare.h"
#include "agent/failover/health/components.h"
#include "agent/failover/health/conflict.h"
#include "agent/failover/health/fault.h"
#include "agent/failover/health/takeover.h"
#include "agent/failover/status/subjects.h"
#include <stddef.h>

enum { STATUS_MASTERS_MAX = 64, STATUS_ADDRESS_SIZE = 48, STATUS_LINE_SIZE = 2048 };
enum { STATUS_KEY_MISMATCH_MS = 10000 }; /* how long a datagram that failed authentication counts */

enum status_health { STATUS_UNKNOWN, STATUS_HEALTHY, STATUS_DEGRADED, STATUS_FAILED, STATUS_UNREACHABLE };
enum status_etcd_role {
        STATUS_ETCD_UNKNOWN, /* etcd's members could not be listed; counted as a voter */
        STATUS_ETCD_NONE,
        STATUS_ETCD_LEARNER,
        STATUS_ETCD_VOTER,
        STATUS_ETCD_LEADER,
};

/* All strings in these structs are borrowed. */
struct status_master {
        const char *name, *reason; /* never NULL; the name is "" if only the node IP is known */
        char address[STATUS_ADDRESS_SIZE];
        enum status_health health;
        enum health_fault fault; /* the code of `reason` */
        enum {
                STATUS_CLOCK_OTHER,
                STATUS_CLOCK_NO_SOURCE,
                STATUS_CLOCK_RECOVERS
        } clock; /* the last result */
        enum status_etcd_role etcd;
        bool minor_fault; /* degraded only by its clock or kubelet: etcd and the API server work */
        bool vip_member;  /* in the VIP's member list */
        bool probed;      /* there is no VIP, and `triarch status` has asked its etcd and API server */
        bool self, witness, standby, maintenance;
        bool api_unchecked, etcd_unchecked; /* the check is disabled, so `health` does not cover it */
        bool etcd_down;                     /* its unchecked etcd member was asked and did not respond */
        struct components components;
        enum node_registration registration;
};
struct status_cluster {
        struct status_master masters[STATUS_MASTERS_MAX];
        size_t n;
        struct facts facts; /* whether the inputs below could be checked */
        struct conflicts conflicts;
        struct clock_findings clocks;
        const char *wrong_worker; /* a worker whose clock is wrong, or NULL */
        const char *chrony_unit;  /* on this machine; "": chrony is not installed; NULL: unknown */
        bool complete;            /* there are no other masters */
        bool kubernetes;          /* false: the agent only manages VIPs */
        bool external_etcd;       /* etcd does not depend on the masters */
        bool recoverable;         /* this master has an etcd member, as `triarch recover` requires */
        bool local_fault;         /* its member does not run, or it has lost its data or its node IP */
        bool unprivileged;        /* etcd, certificates and rollouts could not be checked */
        bool has_vip, majority_election;
        bool quorum_lost, nospace, rollout_halted, rollout_running, cert_expired, ca_expired;
        bool no_agent;                    /* the agent is not running; only `retired` is known */
        const char *retired;              /* why this master is retired, or NULL */
        const char *unowned_vip;          /* a VIP without a known owner, or NULL */
        const char *vip_problem;          /* why a virtual router is not running here, or NULL */
        const char *lock_holder;          /* who holds the maintenance lock; NULL or "" if free or unknown */
        bool lock_halted;                 /* the holder waits for the operator */
        const char *lock_note;            /* a sentence about the holder's scheduled shutdown, or NULL */
        const char *warning;              /* a lesser problem that is printed below the table, or NULL */
        char nodes[STATUS_LINE_SIZE / 4]; /* a sentence about the nodes that need attention, or "" */
        bool has_findings;                /* of the repeated checks, which change only the wording */
        struct status_drain {
                const char *node,
                        *cause; /* NULL: no drain of a master holds up a rollout, or has failed it */
                bool failed;
        } drain;
        struct takeover_problems takeover;
        const char
                *mismatched_key_file; /* the VIP keys, if a member's datagrams do not match them; or NULL */
        bool pods_explained;          /* the output says below why this master's pods do not start */
        /* The control plane endpoint of a cluster without a VIP. */
        struct {
                const char *url; /* NULL: not probed */
                bool fails;      /* no ready API server responds there */
                bool is_master;  /* it is the name or the node IP of one master */
        } endpoint;
};

struct status_verdict {
        bool healthy;     /* nothing needs the operator's attention */
        bool unavailable; /* the control plane is down or read-only */
        bool unknown;     /* this machine knows of no problem, but cannot judge the control plane */
        int tolerance;    /* how many more masters can fail for certain; -1: unknown */
        char line[STATUS_LINE_SIZE]; /* state, failure tolerance and next step */
        char note[STATUS_LINE_SIZE]; /* a second line, or "" */
};

const char *status_health_name(enum status_health h); /* "unreachable" */
/* Sets the master's health from the status ("healthy", "degraded" or "failed"), the code and the reason that
 * its agent publishes. Borrows the reason. */
void status_master_health(struct status_master *m, const char *class, enum health_fault fault,
                          const char *reason);

/* Notes the outcome of the master's last clock check, such as "ok". */
void status_master_clock(struct status_master *m, const char *outcome);
/* Sets c->wrong_worker, which borrows from `all`. That may be NULL. */
struct node_findings;
void status_note_worker_clocks(struct status_cluster *c, const struct node_findings *all);
/* Tells whether a clock is wrong enough to cause other faults, whose remedies would then mislead. */
bool status_clock_is_cause(const struct status_cluster *c);
/* Returns the reason to show for a master: its clock, if that is such a cause. */
const char *status_master_reason(const struct status_cluster *c, const struct status_master *m,
                                 struct clock_text *buffer);

/* Precedes the cause in what a master publishes about a drain. */
#define STATUS_DRAINING "draining: "
/* Sets c->drain if `why`, the reason for a rollout's wait or failure, is about a drain. Borrows the texts. */
void status_note_drain(struct status_cluster *c, const char *node, const char *why, bool failed);

/* Marks the lock's holder as in maintenance if `step` is an operator's work, and borrows the note. Its agent
 * knows that only while triarch-upkeep.service runs. Call it when c->masters is complete. The texts may be
 * NULL. */
void status_note_lock(struct status_cluster *c, const char *step, const char *note);

/* Computes the verdict. If there are several problems, it names the most urgent one. Cannot fail. */
void status_verdict(const struct status_cluster *c, struct status_verdict *ret);

/* Returns the master's name, or its node IP if the name is unknown. */
static inline const char *status_master_name(const struct status_master *m) {
        return *m->name ? m->name : m->address;
}

#endif
