/* The steps of `triarch join`. They are idempotent, and a journal records their progress (journal.h). The
 * next run completes a run that was interrupted at any point. A run that the master refuses leaves nothing
 * behind. */
#ifndef AGENT_JOIN_RUN_H
#define AGENT_JOIN_RUN_H

#include "agent/setup/enroll/client.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/journal/join.h"

struct join {
        const char *root;
        const char *host; /* NULL only when resuming after enrollment */
        uint16_t port;
        const char *token;         /* may be NULL, like host */
        struct tls_pins pins;      /* may be empty, like host */
        struct config_flags flags; /* this node's own values, and ignored checks */
        const char
                *overlay; /* a JoinConfiguration without its discovery (agent/base/config/join.h), or NULL */
        bool worker;      /* --worker, or the journal's role once it exists */
        unsigned verbose;
        const char *remedy; /* the advice after a failure, if another command uses the etcd steps; or NULL */
        /* Called if the token replaces a master: once before the new member is added, and once after this
         * machine has joined. */
        int (*replace)(struct join *join, const struct master_ref *old, bool joined, struct error *e);
        /* Called when a join is undone, to delete this machine's automatic maintenance state from etcd.
         * May be NULL. */
        int (*forget)(const struct etcd_client *c, const char *node, struct error *e);

        struct join_state state;
        bool resumed;          /* an earlier run left a journal */
        struct config *config; /* owned; the cluster's configuration with this node's values */
        struct phase_ctx ctx;
};

/* One step of a join. The journal stores the words of the completed steps, and a join runs the remaining
 * steps in table order. A release may therefore add and reorder steps, but must not change the meaning of
 * a word. Any step may run twice, and a new step may run late, after the steps that an older release has
 * completed. */
struct join_step {
        const char *word;
        int (*run)(struct join *join, struct error *e);
};
const struct join_step *join_steps(enum enroll_role role);          /* terminated by a NULL word */
const struct join_step *join_next_step(const struct join_state *s); /* NULL if all are done */

/* Runs all remaining steps. */
int join_run(struct join *join, struct error *e);
/* Undoes an unfinished join. Only join->root must be set. The next run completes an interrupted undo. */
int join_undo(struct join *join, struct error *e);
/* Undoes only the changes in etcd. The journal and its configuration must be loaded. Takes at most 30
 * seconds. */
int join_leave_etcd(struct join *join, struct error *e);
struct reset;
/* Leaves etcd using the join journal, because a join adds its member before it writes the manifest. */
void join_leave_by_journal(struct reset *r);
void join_done(struct join *join);

enum { JOIN_CONNECT_MS = 10000 }; /* timeout for connecting to the master */
/* Connects to the master from the node IP, which it chooses unless it is given. Returns as enroll_connect()
 * does. */
int join_connect(const struct join *join, char ret_node_ip[ENROLL_ADDRESS_SIZE], struct error *e);

/* Runs the join for join->flags.dry_run, without writing anything or using the token. join->state must be
 * loaded. */
int join_dry_run(struct join *join, struct error *e);

/* The steps that are implemented in other files. */
int join_enroll(struct join *join, struct error *e);
/* Validates this node's own values and runs the preflight checks. This happens before enrollment, when
 * nothing is known about the cluster. *ret is also stored in join->ctx.config. */
int join_prepare(struct join *join, struct config **ret, struct error *e);
int join_shared_pki(struct join *join, struct error *e);
/* Sets join->ctx.gets to what this machine lacks, if the master on the command line serves a bundle. */
void join_install_expect(struct join *join);
/* Gets the cluster's bundle, if it has one, and installs the programs that this machine lacks. */
int join_install(struct join *join, struct error *e);
/* Loads a worker's images from that bundle. */
int join_worker_images(struct join *join, struct error *e);
/* Install the credentials of a worker's kubelet, and wait until its Node is registered. */
int join_worker_credentials(struct join *join, struct error *e);
int join_worker_wait(struct join *join, struct error *e);
/* Loads the key of a worker's kubelet from the journal, generating it if needed, and creates a certificate
 * signing request. The key is a secret. Either pointer may be NULL. */
int join_worker_key(struct join *join, char **ret_key_pem, char **ret_csr_pem, struct error *e);
/* Fails if --witness contradicts the role in which this machine enrolled. `triarch join` without arguments
 * resumes either role. */
int join_witness_same(const struct join *join, struct error *e);
/* Refuses a witness that would have nothing to vote on. */
int join_witness_useful(const struct config *c, struct error *e);
/* Loads the bundle from the journal. Returns -ENOENT if there is none. */
int join_payload_load(struct join *join, struct enroll_payload *ret, struct error *e);
/* Adds this machine to etcd as a learner, or reuses the member that an earlier run added. */
int join_etcd_add(struct join *join, struct error *e);
/* Prepares to resume a join: rewinds the journal to the step etcd-add if the learner has been removed or
 * cannot start. */
int join_etcd_resume(struct join *join, struct error *e);
int join_etcd_started(struct join *join, struct error *e);
/* Waits until the learner has the data and responds to clients. */
int join_etcd_responds(struct join *join, struct error *e);
int join_etcd_promote(struct join *join, struct error *e);
/* Waits until this machine's etcd serves clients. */
int join_etcd_serves(struct join *join, struct error *e);
/* Fetch the VIP member list for the agent, and add this machine to it. Both do nothing unless the VIP is
 * elected by majority. */
int join_members_fetch(struct join *join, struct error *e);
int join_members_enter(struct join *join, struct error *e);
/* Prints a warning for the closing text if the stored member list tolerates too few failures. */
void join_members_print_warning(const struct join *join);
/* Save JOIN_FOUND before the first change, and load it. If the journal has no such file, *ret lists what
 * must always be kept. */
int join_found_save(const struct join *join, struct error *e);
int join_found_load(const char *root, char **ret, struct error *e);
/* The steps for replacing a master. The first records the bundle's old master in the journal. The second
 * calls join->replace and then join_etcd_add(). The third calls join->replace at the end of the join. */
int join_replace_note(struct join *join, const struct master_ref *old, struct error *e);
int join_replace_and_add(struct join *join, struct error *e);
int join_replace_end(struct join *join, struct error *e);
/* Records the number of the generation that was current at enrollment, unless it is 0. */
int join_generation_note(const struct join *join, int64_t number, struct error *e);
/* Returns true if `generation` is not the one that this machine enrolled with. */
bool join_is_outdated_by(const struct join *join, const json_t *generation);
/* Fails if the cluster's configuration has changed since this machine enrolled. */
int join_check_generation(struct join *join, struct error *e);
/* Checks only the encryption keys, once this machine is an etcd member. From then on a rollout waits for it.
 */
int join_check_keys(struct join *join, struct error *e);
/* Returns -ESTALE if this machine would run plain VRRP in a cluster that uses the lease. */
int join_check_election(struct join *join, struct error *e);
/* Writes the patches of the current generation to this machine, and adds them to its configuration. */
int join_patches(struct join *join, struct error *e);
/* Loads JOIN_CONFIG into join->config. */
int join_load_config(struct join *join, struct error *e);

/* Builds "--initial-cluster" for the member at peer_url: NAME=URL for every member, using `name` for that
 * member. Pure. May return -E2BIG. */
int join_initial_cluster(const struct etcd_members *m, const char *name, const char *peer_url, char *out,
                         size_t size);

#endif
