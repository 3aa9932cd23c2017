/* `triarch join`: steps that converge, with a journal of how far they came (journal.h). A run that was
 * killed at any moment is completed by the next; a run that the master refuses leaves nothing. */
#ifndef AGENT_JOIN_RUN_H
#define AGENT_JOIN_RUN_H

#include "agent/enroll/client.h"
#include "agent/init/phase.h"
#include "agent/join/journal.h"

struct join {
        const char *root;
        const char *host; /* NULL only on a join that is taken up after enrolment */
        uint16_t port;
        const char *token;         /* NULL: the same */
        struct enroll_pins pins;   /* the same */
        struct config_flags flags; /* this node's own values, and ignored checks */
        const char *overlay; /* a JoinConfiguration without its discovery (agent/config/join.h), or NULL */
        bool worker;         /* --worker; once there is a journal, what it says */
        unsigned verbose;
        /* For a token that replaces a master: before the new member is added, and when this machine has
         * joined. */
        int (*replace)(struct join *j, const struct leaver *old, bool joined, struct error *e);
        /* For a join that is taken back: what upkeep has noted of this machine in etcd. May be NULL. */
        int (*forget)(const struct etcd_client *c, const char *node, struct error *e);

        struct join_state state;
        bool resumed;          /* an earlier run left a journal */
        struct config *config; /* owned; the cluster's with this node's own values */
        struct phase_ctx ctx;
};

/* The journal holds the words of the steps that are done, and a join runs the others in the order of the
 * table. So a release may add steps and change their order; a word keeps its meaning. Any step may run twice,
 * and a new one may run late: after those that an older release has done. */
struct join_step {
        const char *word;
        int (*run)(struct join *j, struct error *e);
};
const struct join_step *join_steps(enum enroll_role role);          /* up to one without a word */
const struct join_step *join_next_step(const struct join_state *s); /* NULL: all are done */

/* All steps that are left. */
int join_run(struct join *j, struct error *e);
/* Takes an unfinished join back; needs j->root alone. A run that was killed is completed by the next. */
int join_undo(struct join *j, struct error *e);
/* Its part in etcd alone, with the journal and its configuration loaded. Half a minute at most. */
int join_leave_etcd(struct join *j, struct error *e);
void join_done(struct join *j);

enum { JOIN_CONNECT_MS = 10000 }; /* to the master that is asked */

/* j->flags.dry_run: nothing is written and no token used. The journal was read (j->state). */
int join_dry_run(struct join *j, struct error *e);

/* Steps in files of their own. */
int join_enroll(struct join *j, struct error *e);
/* Before enrolment nothing is known of the cluster: this node's own values are checked, and the machine. *ret
 * stays in j->ctx.config, too. */
int join_prepare(struct join *j, struct config **ret, struct error *e);
int join_shared_pki(struct join *j, struct error *e);
/* A worker's: the credentials of its kubelet, and until the API server knows the node. */
int join_worker_credentials(struct join *j, struct error *e);
int join_worker_wait(struct join *j, struct error *e);
/* The key of a worker's kubelet out of the journal, made where it is not there yet, and the request for
 * its certificate. The key is a secret; either pointer may be NULL. */
int join_worker_key(struct join *j, char **ret_key_pem, char **ret_csr_pem, struct error *e);
/* An enrolled master stays one, and so does a witness; `triarch join` alone goes on as either. */
int join_witness_same(const struct join *j, struct error *e);
/* Refuses a witness that would have nothing to vote on. */
int join_witness_useful(const struct config *c, struct error *e);
/* The bundle that the journal holds. -ENOENT: none. */
int join_bundle_load(struct join *j, struct enroll_bundle *ret, struct error *e);
/* Make this machine a learner, or take over the member that an earlier run added. */
int join_etcd_add(struct join *j, struct error *e);
/* Before a join is taken up: back to that step, if its learner was removed meanwhile or cannot start. */
int join_etcd_resume(struct join *j, struct error *e);
int join_etcd_started(struct join *j, struct error *e);
int join_etcd_promote(struct join *j, struct error *e);
/* Until this machine's own etcd answers its clients. */
int join_etcd_serves(struct join *j, struct error *e);
/* The list of the virtual address's members for the agent, and this machine into it; nothing where the
 * address is not elected by majority. */
int join_members_fetch(struct join *j, struct error *e);
int join_members_enter(struct join *j, struct error *e);
/* JOIN_FOUND, before the first change. Of a journal without it, *ret names what must stay in any case. */
int join_found_save(const struct join *j, struct error *e);
int join_found_load(const char *root, char **ret, struct error *e);
/* Whom the bundle replaces, into the journal; j->replace, then join_etcd_add(); j->replace at the end. */
int join_replace_note(struct join *j, const struct leaver *old, struct error *e);
int join_replace_and_add(struct join *j, struct error *e);
int join_replace_end(struct join *j, struct error *e);
/* Refuses where the cluster's configuration has moved on since this machine was let in. */
int join_check_generation(struct join *j, struct error *e);
/* The patches of the proven generation onto this machine, and into its configuration. */
int join_patches(struct join *j, struct error *e);
/* Stores the shared files of the bundle, and checks the files that flags name. */
int join_files(struct join *j, struct error *e);
/* Runs join_patches(), and checks the files that the patched manifests name. */
int join_patches_checked(struct join *j, struct error *e);
/* JOIN_CONFIG into j->config. */
int join_load_config(struct join *j, struct error *e);

/* "--initial-cluster" of the member at peer_url: every member's NAME=URL, `name` for the one that is it.
 * Pure. -E2BIG. */
int join_initial_cluster(const struct etcd_members *m, const char *name, const char *peer_url, char *out,
                         size_t size);

#endif
