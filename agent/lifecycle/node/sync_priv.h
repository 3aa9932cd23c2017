/* Declarations shared by the files of `triarch node sync`. */
#ifndef AGENT_NODE_SYNC_PRIV_H
#define AGENT_NODE_SYNC_PRIV_H

#include "agent/base/clients/kube.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/lifecycle/node/sync_journal.h"

/* This worker. All pointers but `root` are owned. */
struct sync {
        const char *root;
        int lock;
        char name[NODE_NAME_SIZE];
        struct kube *kube;
        struct node_info node;
        json_t *node_object;   /* as sync_read_node() has read it */
        struct config *joined; /* from the join journal; NULL if kubeadm joined this worker */
        struct sync_journal journal;
        struct node_desired desired; /* its spec's config is NULL if nothing is published */
        bool runtime_failed; /* in this run's change. That stops a kubelet whose unit requires the runtime */
};
void sync_done(struct sync *s);

/* What the desired spec changes on this worker. All pointers are owned. */
struct sync_plan {
        unsigned changes;  /* enum node_change */
        bool owns_kubelet; /* triarch installed it */
        bool upgraded;     /* the operator has started the new kubelet, which is not verified yet */
        char *old_config, *new_config; /* `new` is NULL if the file stays */
        char *old_flags, *new_flags;
        char kept[NODE_WHY]; /* describes the worker's own values that override a change */
};
void sync_plan_done(struct sync_plan *p);

/* ---- local.c ---- */

/* Takes the lock that admits one run at a time, and loads the worker's files. *s needs sync_done(). */
[[nodiscard]] int sync_open(const char *root, struct sync *s, struct error *e);
/* Loads only the name and the configuration of the join, without the lock. */
[[nodiscard]] int sync_identify(const char *root, struct sync *s, struct error *e);
/* Replaces the client with one for the current kubelet.conf. */
[[nodiscard]] int sync_connect(struct sync *s, struct error *e);
[[nodiscard]] int sync_read_node(struct sync *s, struct error *e);
/* With the lock, also updates SYNC_FAILOVER. */
[[nodiscard]] int sync_read_desired(struct sync *s, struct error *e);
/* Puts a report on the Node, unless the Node has it already. `why` may be NULL. */
[[nodiscard]] int sync_report(struct sync *s, enum sync_state state, const char *why, struct error *e);
/* Formats the path of a file below the root, whose length sync_open() has checked. */
const char *sync_path(const struct sync *s, const char *path, char out[PATH_MAX]);
/* Formats an error with its file, for a report. */
const char *sync_why(const struct error *e, char out[NODE_WHY]);

/* A spec's settings with this worker's own values, for the phases of init. It borrows from both. */
struct sync_config {
        struct config c;
        struct vip_config vip;
        struct vip_address address;
        char socket[KUBELET_SOCKET];
        char *kubelet; /* owned */
};
void sync_config_done(struct sync_config *c);
void sync_config_make(const struct sync *s, const struct node_spec *spec, struct sync_config *ret);

/* ---- plan.c ---- */

/* Tests whether the desired spec has failed on this worker. */
bool sync_has_failed(const struct sync *s);
/* Sets journal.applied on the first run, from what the worker got when it joined. */
[[nodiscard]] int sync_assume(struct sync *s, struct error *e);
[[nodiscard]] int sync_plan_make(const struct sync *s, struct sync_plan *ret, struct error *e);

/* ---- ca.c ---- */

/* Tests whether sync_ca_put() has work. */
bool sync_ca_is_due(const struct sync *s);
/* Tests whether nothing on this worker depends on another version of the CA than the desired ones. If a
 * certificate does, and `why` is empty, describes it there. */
bool sync_ca_is_current(const struct sync *s, char why[NODE_WHY]);
/* Fails if the kubelet uses another CA file, or the desired CAs have expired or are older than those that the
 * worker has had. */
[[nodiscard]] int sync_ca_check(const struct sync *s, struct error *e);
/* Gets new certificates if needed, and writes them and the CAs. The kubelet must restart afterwards. */
[[nodiscard]] int sync_ca_put(struct sync *s, struct error *e);

/* ---- prepare.c ---- */

/* Finds the cgroup version. `config` is the kubelet's next configuration, or NULL for its current one. */
enum node_cgroups sync_cgroups(const struct sync *s, const char *config);
/* Gets the programs and images, and makes the flags valid for a new kubelet package. Returns SYNC_PREPARED or
 * SYNC_PACKAGE, or a negative errno with *e. Drops the runtime from the plan if its programs are current. */
[[nodiscard]] int sync_prepare(struct sync *s, struct sync_plan *p, struct error *e);
/* Follows the cluster's list of images. The result is reported on the Node. */
void sync_images(struct sync *s);
/* Deletes the bundle, and the files that were kept for a rollback. */
void sync_clean_up(const struct sync *s);

/* ---- watch.c ---- */

/* Tests whether this run need not ask for the list of images, because a running watch sees none. */
bool sync_may_skip_images(const struct sync *s);

/* ---- apply.c ---- */

/* Replaces a file of the kubelet, unless `text` is NULL or the file has that content. */
[[nodiscard]] int sync_put_file(const struct sync *s, const char *file, const char *text, struct error *e);
/* Sets journal.undo, and stores all that a rollback needs. It takes the old texts from *p. */
[[nodiscard]] int sync_begin(struct sync *s, struct sync_plan *p, struct error *e);
/* Changes the files, after sync_begin(). */
[[nodiscard]] int sync_change(struct sync *s, const struct sync_plan *p, struct error *e);
/* Applies the plan and verifies it, or rolls it back. The result is in the journal. */
[[nodiscard]] int sync_apply(struct sync *s, struct sync_plan *p, struct error *e);
/* Records that the worker has the desired spec. */
[[nodiscard]] int sync_commit(struct sync *s, const struct sync_plan *p, struct error *e);
/* Rolls back the change in journal.undo, which stays set after an error. */
[[nodiscard]] int sync_roll_back(struct sync *s, struct error *e);
/* Updates chrony's files if an older release wrote them, or if the VIP has changed. A failure is a warning.
 */
void sync_refresh_time(const struct sync *s);
/* Deletes the files that were kept for a rollback. */
void sync_discard_undo(const struct sync *s);
/* Set the failure in memory, and add an error of the rollback to it. `spec` is a spec's ID. */
void sync_note_failure(struct sync_journal *j, const char *spec, int64_t attempt, const char *why);
void sync_note_incomplete(struct sync_journal *j, const struct error *e);

/* ---- verify.c ---- */

/* Leaves a kubelet alone that someone has stopped. */
[[nodiscard]] int sync_restart_kubelet(const struct sync *s, struct error *e);
/* Waits until the restarted kubelet has been healthy for the settle time. Otherwise *e gives the reason. */
[[nodiscard]] int sync_verify(struct sync *s, time_t began, struct error *e);

#endif
