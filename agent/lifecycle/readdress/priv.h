/* Internal interfaces of the move. Functions return 0, or a negative errno with *e. Steps may be repeated. */
#ifndef AGENT_READDRESS_PRIV_H
#define AGENT_READDRESS_PRIV_H

#include "agent/base/common/progress.h"
#include "agent/base/config/settings.h"
#include "agent/lifecycle/readdress/inventory.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/readdress/journal.h"
#include "agent/lifecycle/readdress/member.h"
#include <errno.h>

#define READDRESS_ANNOTATION "triarch.dev/readdressed" /* the ID of the last move that changed the object */
#define readdress_log(...)   progress_print("[readdress] " __VA_ARGS__)

#define READDRESS_START_OVER                                                                                 \
        "If most masters are lost and --cancel is refused, copy a snapshot and etcd's data directory to a "  \
        "safe place, give this machine its old address, run `triarch reset`, and then `triarch recover "     \
        "--from SNAPSHOT`"

enum { READDRESS_WAIT_S = 300 };

struct readdress {
        struct readdress_journal journal;
        struct config *config;   /* as it is on disk; NULL on a worker */
        struct member_dirs etcd; /* not on a worker */
        const char *file;        /* of the mapping, for messages */
        const char *lost;        /* old addresses of masters that take no part, or NULL */
        bool service, dry_run;
        bool publishes; /* the last barrier has chosen this master to change etcd's keys and the objects */
        bool old_site;  /* a dry run has found that the machines still have their old addresses */
};
void readdress_done(struct readdress *x);

/* machine.c */
/* Fills in config and etcd, again after the files have changed. */
[[nodiscard]] int readdress_machine_read(struct readdress *x, struct error *e);
/* Prints a warning. Ignores `userdata`. */
void readdress_warn(void *userdata, const char *text);
/* Stops the services, the kubelet and the control plane. etcd and the services stay down after a reboot. */
[[nodiscard]] int readdress_stop(const struct readdress *x, struct error *e);
[[nodiscard]] int readdress_start_pods(const struct readdress *x, struct error *e);
/* Starts only the agent, which writes neither etcd keys nor objects. */
[[nodiscard]] int readdress_start_agent(struct error *e);
[[nodiscard]] int readdress_start_services(struct error *e);

/* plan_local.c */
/* Checks that this machine has its new addresses. A dry run also accepts the old ones, and sets x->old_site.
 */
[[nodiscard]] int readdress_check_local(struct readdress *x, struct error *e);

/* plan_config.c: checks the configuration that the mapping makes of the text `old`. */
[[nodiscard]] int readdress_check_config(const struct readdress *x, const struct readdress_inventory *inv,
                                         const char *old, struct error *e);

/* plan_objects.c: warns about objects that keep an old address, and about webhooks that can block the move.
 */
[[nodiscard]] int readdress_warn_of_objects(const struct readdress *x, const struct readdress_inventory *inv,
                                            struct error *e);

/* plan.c, worker.c: check x->journal.mapping, and fill in the rest of the journal. They change nothing. They
 * return a negative errno or one of these results. */
enum readdress_plan_result { READDRESS_PLANNED, READDRESS_ALREADY /* `last` is this move */ };
[[nodiscard]] int readdress_plan_master(struct readdress *x, const struct readdress_journal *last,
                                        struct error *e);
[[nodiscard]] int readdress_plan_worker(struct readdress *x, const struct readdress_journal *last,
                                        struct error *e);
/* Adds the masters in x->lost to those that a resumed move leaves out. The caller stores the journal. */
[[nodiscard]] int readdress_leave_out(struct readdress *x, struct error *e);
/* Fails if the cluster has changed since the plan, which it can if it still had a quorum. */
[[nodiscard]] int readdress_check_unchanged(const struct readdress *x, struct error *e);
/* Gives the VIPs' pairs both prefix lengths. */
void readdress_add_prefixes(struct mapping *m, const struct config *c);
/* Waits until the API server in the kubelet's kubeconfig shows this node's new address. */
[[nodiscard]] int readdress_verify_node(const struct readdress *x, struct error *e);

/* files.c */
enum readdress_action {
        READDRESS_CHECK,
        READDRESS_SHOW,
        READDRESS_STAGE,
        READDRESS_COMMIT,
        READDRESS_DISCARD
};
[[nodiscard]] int readdress_files(const struct readdress *x, enum readdress_action action, struct error *e);
/* Warns about old addresses in the operator's own files. */
void readdress_warn_of_files(const struct readdress *x);

/* peers.c */
struct readdress_peer {
        char name[NODE_NAME_SIZE];  /* its new address, if the name is unknown */
        bool verified;              /* the expected master has answered at its new address */
        bool differs;               /* it is in another move */
        bool witness;               /* known from READDRESS_PROPOSED on */
        enum readdress_stage stage; /* in this move */
        int64_t lost;               /* as in its journal of this move */
        char why[1024];             /* why it is not verified, or why its move has failed */
};
/* Asks all masters that are not left out. ret[i] belongs to x->journal.masters[i], which may be this machine.
 */
void readdress_peers(const struct readdress *x, struct readdress_peer ret[ETCD_MAX_MEMBERS]);
/* Fails if another master continues the move without this one. */
[[nodiscard]] int readdress_check_included(const struct readdress_journal *j,
                                           const struct readdress_peer *peers, struct error *e);
enum barrier_result {
        BARRIER_PASSED,
        BARRIER_PASSED_AS_PUBLISHER, /* this is the first master that is neither a witness nor left out */
        BARRIER_TIMED_OUT,           /* *e names the missing masters */
        BARRIER_BLOCKED,             /* *e says what the operator must do on another master */
};
/* Waits until all masters have reached this machine's stage and leave out the same masters. A worker passes
 * at once, and the service has no timeout. */
[[nodiscard]] enum barrier_result readdress_barrier(const struct readdress *x, unsigned timeout_s,
                                                    struct error *e);

/* steps.c: completes the move. All masters must have proposed it, and the caller holds phase_lock(). */
[[nodiscard]] int readdress_steps(struct readdress *x, struct error *e);

/* keys.c, objects.c */
[[nodiscard]] int readdress_keys(struct readdress *x, struct error *e);
enum readdress_objects_result { READDRESS_COMPLETE, READDRESS_INCOMPLETE };
/* Maps every object that the API server allows. Returns READDRESS_INCOMPLETE, with the first failure in *e,
 * if objects remain, but triarch's services and the workers do not depend on them. */
[[nodiscard]] int readdress_objects(const struct readdress *x, struct error *e);
/* Warns about the Services that readdress_objects(), on any master, has left to the operator. */
void readdress_warn_of_services(const struct readdress *x);
/* Tells whether triarch updates the object with this etcd key, which lacks the prefix "/registry/". */
bool readdress_maps_object(const char *key);

#endif
