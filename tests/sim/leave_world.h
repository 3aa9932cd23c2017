/* A cluster under planned work, on virtual time. The product's own survey, rule, record and removal run in
 * it: only the API server, etcd, the drain and the clocks are replaced (leave_api.c). Each operation is a
 * coroutine (leave_work.c), and leave_oracle.c checks it against what really happens to the pods. */
#ifndef TESTS_SIM_LEAVE_WORLD_H
#define TESTS_SIM_LEAVE_WORLD_H

#include "agent/lifecycle/drain/sequence.h"
#include "tests/sim/leave_plants.h"
#include "tests/sim/random.h"
#include <stdio.h>
#include <ucontext.h>

enum { MASTERS = 3, NODES = 9, APPS = 5, REPLICAS = 5, PODS = 64, WORKS = 10, NO_NODE = -1 };
enum { SKEW_S = 60, POLL_S = 10, EPOCH_S = 1800000000 };
#define NEVER INT64_MAX

struct node {
        bool exists, takes_pods, on, ready;
        bool cordoned, held; /* by triarch, and by another tool */
        int64_t off_s, boots_s, reports_s, released_s;
        int64_t skew_s;
};

enum app_kind {
        APP_SET,
        APP_ORDERED,
        APP_VAULT,
        APP_OPERATOR,
        APP_DEPLOYMENT,
        APP_DAEMON,
        APP_JOB,
        APP_KINDS
};
enum budget { BUDGET_NONE, BUDGET_ONE, BUDGET_BLOCKS };
enum defect { DEFECT_NONE, DEFECT_NEVER_READY, DEFECT_FLAPS };

struct pod {
        struct app *app; /* NULL: unused */
        int ordinal, node, revision;
        bool replaced; /* it terminates, and its Deployment has moved on */
        int64_t created_s, binds_s, starts_s, deleted_s;
        bool active;  /* Vault's leader */
        bool crashed; /* its container has just exited, in an application that crashes */
        struct pod_status {
                bool reported, running, ready, containers_ready, unschedulable;
                int64_t started_s, ready_s, containers_s, scheduled_s, sandbox_s;
        } status;
        json_t *object; /* with `parsed`, a cache for leave_api.c */
        struct survey_pod parsed;
};

struct replica {
        struct pod *pod;
        int home; /* the node with its volume */
        enum defect defect;
        int64_t down_s; /* since when it is missing, or its node has been back from planned work; 0: it serves
                         */
        int64_t shown_s;   /* since when the API shows that it is missing; otherwise 0 */
        int64_t touched_s; /* the last change of its pod */
        int64_t gone_s;
        bool planned; /* triarch has taken it */
};

struct app {
        enum app_kind kind;
        enum budget budget;
        bool pinned;
        bool parallel; /* its update ignores the pods with lower ordinals, as from Kubernetes 1.34 to 1.36 */
        bool crashes;  /* no pod will be ready again, and one of them restarts every few seconds */
        int wanted, revision, current_revision, partition;
        int64_t min_ready_s, pause_s; /* the second is how long the controller really takes */
        int64_t pauses_s;             /* since when only that pause holds the update up; otherwise 0 */
        int64_t rolls_back_s;
        int64_t quota_until_s, refused_s; /* it can create no pod; when it last tried */
        int64_t start_s, stop_s, recreate_s;
        int64_t short_s; /* when it last lacked a replica */
        struct replica replicas[NODES];
        json_t *object; /* a cache for leave_api.c */
};

enum work_kind { WORK_MAINTENANCE, WORK_UPGRADE, WORK_REMOVAL };
struct work {
        enum work_kind kind;
        bool running, drains, repairs, signaled;
        int node, master;      /* the first node that leaves, and where the command runs */
        unsigned members, out; /* bits of nodes */
        unsigned out_apps;     /* bits of the applications that have left with them */
        bool recorded;         /* there were any. Otherwise the next node cannot know of this one */
        bool lost_write;       /* its last write to etcd has lost a race */
        int64_t timeout_s;     /* --application-timeout; 0: the default */
        int64_t wakes_s, ended_s;
        void (*handler)(int);
        ucontext_t context;

        struct observation { /* the oracle's, since the last departure */
                int64_t first_s, asked_s, waits_s, steady_s, deadline_s, failing_s, futile_s;
                int64_t queued_s, drains_s;
                int64_t limit_s;       /* as it was last printed */
                int64_t broken_s;      /* since when the verdicts name an application without a ready pod */
                const struct app *app; /* that the last verdict has named */
                unsigned overtaken;
        } seen;
};

struct totals {
        unsigned long departures, waits, limits, interruptions;
};

struct world {
        uint64_t random;
        int64_t now_s;
        int64_t changed_s, departure_s; /* the last change of anything, and the last departure or return */
        int64_t api_fails_until_s, notice_s;
        struct node nodes[NODES];
        struct app apps[APPS];
        int n_apps;
        struct pod pods[PODS];
        struct work works[WORKS], *current, *lock;
        char *record;
        struct absences parsed_record; /* a cache for leave_api.c */
        uint64_t revision;
        enum invariant violated;
        struct totals *totals;
        bool traces;
};
extern struct world world;

static inline int64_t between(int64_t low, int64_t high) {
        return low + (int64_t)(sim_splitmix(&world.random) % (uint64_t)(high - low + 1));
}
static inline bool one_in(int64_t n) {
        return between(1, n) == 1;
}
void trace(const char *format, ...) PRINTF_LIKE(1, 2);

/* leave_cluster.c: Kubernetes, and everything that disturbs it */
void cluster_create(void);
void cluster_step(void);
void cluster_disturb(void);
/* Deletes a pod that can run on any node. */
void cluster_move_pod(void);
void node_power_off(int node, int64_t for_s, bool planned);
void node_delete(int node);
bool node_is_away(int node);
/* Returns true when the node has no pod left that a drain removes. */
bool node_evict(int node, bool planned);
bool app_is_set(const struct app *a);
/* Returns the highest ordinal that the update has yet to replace, or -1. */
int app_next_outdated(const struct app *a);
bool pod_serves(const struct pod *p);
bool replica_fits(const struct app *a, const struct replica *r, bool now);

/* leave_api.c */
const char *node_name(int node);
int node_by_name(const char *name);

/* leave_work.c */
void work_start_random(void);
void work_interrupt_random(void);
/* Runs the operations that are due. Returns false if there is none. */
bool work_step(void);
void work_sleep(int64_t seconds);

/* leave_oracle.c. All concern world.current. */
void oracle_verdict(const struct rule_facts *f, const struct rule_verdict *v);
void oracle_leaves(unsigned nodes);
void oracle_returns(struct work *w);
void oracle_removal_failed(int64_t timeout_s);
void violate(enum invariant invariant, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
