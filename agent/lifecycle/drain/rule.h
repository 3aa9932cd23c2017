/* The rule that decides when a node may leave. Pure.
 *
 * A node may leave unless one of its own applications is short of a replica elsewhere that can still be
 * expected back, is about to lose one to an update, or has a pod on a node that is out or has waited longer
 * (absence.h). */
#ifndef AGENT_DRAIN_RULE_H
#define AGENT_DRAIN_RULE_H

#include "agent/lifecycle/drain/absence.h"
#include "agent/lifecycle/drain/deadline.h"

enum {
        RULE_DOUBT_S = 20,    /* for a controller or the scheduler to act, and for a command to renew */
        RULE_API_S = 30,      /* for an API that fails */
        RULE_RECREATE_S = 60, /* for a controller of an unknown kind to replace an evicted pod */
        RULE_PAUSE_S = 180,   /* without a reason to wait, after which the next wait is a new one */
        RULE_SKEW_S = 180,    /* by which another master's clock may be behind */
};
constexpr int64_t RULE_LIMIT_S = 900; /* the default of --application-timeout */
constexpr int64_t RULE_NO_DEADLINE = INT64_MAX;

enum replica_state {
        REPLICA_DOWN,
        REPLICA_TERMINATING,
        REPLICA_UNREADY,
        REPLICA_UNSCHEDULABLE,
        REPLICA_STATES
};

struct rule_application {
        struct survey_application id;
        bool daemon, stateful;
        int64_t family; /* a hash of its name label, for replicas with a controller each; or 0 */
        bool sibling;   /* it has no pod here, but is of the family of an application that has */
        bool by_pods;   /* as in struct absent_application */
        bool updating;  /* its controller is going to replace another pod */
        bool listed;    /* its pods were read, and not only its controller's status */
        bool stale;     /* a pod's status is from before a planned reboot */
        int64_t slots;  /* the masters that are out or stale, and have a pod that may be newer than the record
                         */
        int64_t wanted, ready, pods, unschedulable;
        int64_t here, unready_here; /* its pods on the nodes that leave */
        int64_t resumes_s;       /* by when an update continues after minReadySeconds; 0: it has no pause */
        bool over_quota;         /* a ResourceQuota prevents new pods */
        char refusal[200];       /* why its controller has failed to create a pod; or "" */
        int64_t standby_s;       /* since when its oldest unready pod has been running; 0: it has none */
        struct missing_replica { /* of each state, the pod on another node that has changed last */
                int64_t since_s; /* 0: there is none */
                char pod[64];
        } missing[REPLICA_STATES];
};

/* Only `here` counts a surplus pod. */
static inline bool rule_serves(const struct rule_application *app) {
        return app->ready > 0 || app->here > 0;
}

struct rule_facts {
        struct absence self;
        struct absences record;
        struct survey_table applications; /* of struct rule_application */
        bool node_away;                   /* another node is cordoned or not ready */
        bool api_fails;                   /* the facts are incomplete, and another attempt may help */
        bool repairs;                     /* the node is unhealthy, so only triarch's own work delays it */
        int64_t limit_s;
        bool limit_given;        /* it then also ends the wait for a master that is out */
        int64_t now_s, uptime_s; /* the wall clock, and the monotonic one */
};

struct rule_memory { /* initially zero. Its own times are of the monotonic clock */
        struct deadline_memory deadline;
        struct rule_sighting {
                int64_t since_s, uptime_s; /* the value in the record, and when it was first seen */
                bool out;
        } sightings[ABSENCE_SLOTS];
        struct rule_deletion {
                struct survey_application id;
                int64_t pods;
        } terminating;
};

enum rule_reason { RULE_NONE, RULE_API_FAILS, RULE_SHORT, RULE_STALE, RULE_QUEUED, RULE_OUT };
struct rule_verdict { /* the pointers are borrowed from the facts, and may be NULL */
        bool waits;
        bool queues;             /* it waits for other departures, and takes a ticket */
        enum rule_reason reason; /* without `waits`: the node leaves in spite of it */
        const struct rule_application *application;
        const struct absence *absence; /* the cause, if it is triarch's own work */
        const char *pod;
        int64_t wanted;     /* the pods that it had, if its controller has no status */
        int64_t deadline_s; /* wall clock; RULE_NO_DEADLINE: until that master is back */
        int64_t limit_s;    /* likewise; no change of an application moves the deadline beyond it */
};

/* Removes from the record what no longer counts. Call it first. */
void rule_expire(struct rule_facts *f, struct rule_memory *m);
/* Returns the reason with the latest deadline. */
struct rule_verdict rule_decide(const struct rule_facts *f, struct rule_memory *m);
/* Enters `self` and its applications into the record. Returns false if there is nothing to store. */
bool rule_enter(struct rule_facts *f);

/* Checks whether the verdict depends on more than the status of the application's controller. */
bool rule_needs_pods(const struct rule_facts *f, const struct rule_application *app);
/* Checks whether one more worker, whose pods `app` includes, may be in the batch. Several workers together
 * take only a minority, and an application that is short by itself delays only its own nodes. */
bool rule_admits(const struct rule_facts *f, const struct rule_application *app, bool drains_several);

#endif
