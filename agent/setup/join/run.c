#include "agent/setup/join/run.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/init/phase_units.h"
#include "agent/setup/join/config.h"
#include "agent/setup/join/dry_run.h"
#include "agent/setup/join/enroll.h"
#include "agent/setup/join/etcd_add.h"
#include "agent/setup/join/members.h"
#include "agent/setup/join/options.h"
#include "agent/setup/join/settle.h"
#include "agent/setup/join/witness.h"
#include "agent/setup/journal/installed.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/live_config.h"
#include <assert.h>
#include <errno.h>
#include <openssl/crypto.h>

static enum enroll_role role_asked(const struct join *join) {
        return join->worker ? ENROLL_WORKER : ENROLL_MASTER;
}

const struct join_step *join_next_step(const struct join_state *s) {
        for (const struct join_step *step = join_steps(s->role); step->word; step++)
                if (!join_state_has(s, step->word))
                        return step;
        return NULL;
}

static int check_words(const struct join_state *s, struct error *e) {
        for (size_t i = 0; i < s->n_done; i++) {
                const struct join_step *step = join_steps(s->role);

                while (step->word && strcmp(step->word, s->done[i]) != 0)
                        step++;
                if (!step->word && !join_word_has_number(s->role, s->done[i]))
                        return error_set(e, EXIT_FAILED,
                                         "a newer triarch started this join, and its step \"%s\" is unknown "
                                         "to this version. Resume with the newer version, or run `triarch "
                                         "reset` to start over",
                                         s->done[i]);
        }
        return 0;
}

static int load_state(struct join *join, struct error *e) {
        uint8_t pub[PKI_X25519_SIZE];
        int r = join_state_load(join->root, &join->state, e);

        join->resumed = r == 0;
        if (r == 0 && join_has(join->root, JOIN_UNDO))
                return error_set(e, EXIT_FAILED,
                                 "an earlier join is only partly undone. Run `triarch join --undo` to finish "
                                 "undoing it");
        if (r != -ENOENT)
                return r;
        if (join->flags.dry_run) {
                join->state = (struct join_state){ 0 };
                return 0;
        }
        join_journal_remove(join->root, false); /* leftovers of an interrupted undo */
        join->state = (struct join_state){ .role = role_asked(join) };
        if ((r = pki_x25519_generate(join->state.key, pub)) < 0)
                return error_errno(e, r, NULL, "failed to generate a key");
        return r;
}

/* Checks the arguments against the journal, which is valid for only one node of one cluster. */
static int check_same(const struct join *join, struct error *e) {
        const struct join_state *s = &join->state;
        bool same = join->pins.n == 0 || !*s->cluster_id;

        for (size_t i = 0; i < join->pins.n; i++)
                same |= !strncmp(join->pins.v[i] + strlen("sha256:"), s->cluster_id, PKI_CLUSTER_ID_SIZE - 1);
        if (!same)
                return error_set(e, EXIT_INPUT,
                                 "this machine %s another cluster (CA hash sha256:%s...). Run `triarch "
                                 "reset` to start over",
                                 s->finished ? "belongs to" : "is already joining", s->cluster_id);
        if (*s->cluster_id && s->role != role_asked(join))
                return error_set(
                        e, EXIT_INPUT,
                        "this machine %s the cluster as a %s, not as a %s. Run the command %s --worker. "
                        "A change of its role needs a reset of the machine",
                        s->finished ? "has joined" : "is already joining", enroll_role_name(s->role),
                        enroll_role_name(role_asked(join)), join->worker ? "without" : "with");
        if (*s->cluster_id && join->flags.node_name && strcasecmp(join->flags.node_name, s->node_name) != 0)
                return error_set(
                        e, EXIT_INPUT,
                        "this machine %s the cluster as %s, not as %s. Run `triarch reset` to start over",
                        s->finished ? "has joined" : "is already joining", s->node_name,
                        join->flags.node_name);
        return join_witness_same(join, e);
}

static int check_needed(const struct join *join, struct error *e) {
        if (*join->state.cluster_id)
                return 0;
        if (!join->host)
                return error_set(e, EXIT_INPUT,
                                 "the address of a master is required. Usage: triarch join %sHOST[:PORT] "
                                 "--token T --discovery-token-ca-cert-hash sha256:HEX",
                                 join->worker ? "--worker " : "");
        if (!join->token)
                return error_set(e, EXIT_INPUT,
                                 "--token-file or --token is required. To print the join command, run "
                                 "`triarch token create %s--print-join-command` on a master",
                                 join->worker ? "--worker " : "");
        if (join->pins.n == 0)
                return error_set(e, EXIT_INPUT,
                                 "--discovery-token-ca-cert-hash is required: without it, any host could "
                                 "impersonate the master");
        return 0;
}

/* Marks the step `word` and all later steps as not done. */
static int rewind_to(struct join *join, const char *word, struct error *e) {
        bool reached = false;

        for (const struct join_step *step = join_steps(join->state.role); step->word; step++) {
                reached |= !strcmp(step->word, word);
                if (reached)
                        join_state_drop(&join->state, step->word);
        }
        return join_state_save(join->root, &join->state, e);
}

static int resume(struct join *join, struct error *e) {
        int r;

        printf("[join] resuming an earlier join as %s at %s\n", join->state.node_name, join->state.address);
        /* First, because it rewrites the stored configuration. */
        if ((r = join_options_update(join, e)) < 0)
                return r;
        if ((r = join_load_config(join, e)) < 0)
                return r;
        r = join_etcd_resume(join, e);
        if (r == JOIN_ETCD_ADD_AGAIN)
                r = rewind_to(join, "etcd-add", e);
        progress_clear();
        return r;
}

/* Fills *payload, unless an earlier step of this run has needed it too. */
static int provide_payload(struct join *join, const struct join_step *step, struct enroll_payload *payload,
                           struct error *e) {
        int r;

        if (payload->config)
                return 0;
        r = join_payload_load(join, payload, e);
        if (r == 0 && step->enrolls && join_check_family(join, payload, e) < 0) {
                /* An older release has stored it. The token is still valid for the journal's key. */
                enroll_payload_done(payload);
                if ((r = join_file_remove(join->root, JOIN_PAYLOAD, e)) < 0)
                        return r;
                return join_payload_request(join, payload, e);
        }
        if (r != -ENOENT)
                return r;
        if (step->enrolls)
                return join_payload_request(join, payload, e);
        return error_set(e, EXIT_FAILED,
                         "%s is missing from the join journal. Run `triarch reset` to start over",
                         JOIN_PAYLOAD);
}

static int run_step(struct join *join, const struct join_step *step, struct enroll_payload *payload,
                    struct error *e) {
        int r;

        assert(step->enrolls || join->config);
        if (step->before) {
                if ((r = step->before(join, e)) < 0)
                        return r;
        }
        join->ctx.initial_cluster = *join->state.initial_cluster ? join->state.initial_cluster : NULL;
        if (step->run)
                return step->run(join, e);
        if ((r = provide_payload(join, step, payload, e)) < 0)
                return r;
        return step->use_payload(join, payload, e);
}

static int record_step(struct join *join, const struct join_step *step, struct error *e) {
        int r;

        join_state_add(&join->state, step->word);
        join->state.finished = !join_next_step(&join->state);
        if ((r = join_state_save(join->root, &join->state, e)) < 0)
                return r;
        if (join->config)
                return 0;
        /* The other steps get the configuration from the journal, as they do in a resumed join. */
        assert(step->enrolls);
        return join_load_config(join, e);
}

static int run_steps(struct join *join, struct error *e) {
        CLEANUP(enroll_payload_done) struct enroll_payload payload = { 0 };
        const struct join_step *step;
        int r;

        assert(!join->state.finished && !join->flags.dry_run);
        if (join->state.n_done > 0) {
                if ((r = resume(join, e)) < 0)
                        return r;
        }
        while ((step = join_next_step(&join->state))) {
                r = run_step(join, step, &payload, e);
                progress_clear();
                if (r < 0)
                        return r;
                if (!join_has(join->root, JOIN_PAYLOAD))
                        enroll_payload_done(&payload);
                if ((r = record_step(join, step, e)) < 0)
                        return r;
        }
        return 0;
}

static int dry_run(struct join *join, struct error *e) {
        int r;

        if ((r = load_state(join, e)) < 0 || (r = check_same(join, e)) < 0 || (r = check_needed(join, e)) < 0)
                return r;
        return join_dry_run(join, e);
}

/* Regenerates a master's expired or missing certificates and kubeconfigs, using the current configuration. */
static int complete(struct join *join, struct error *e) {
        struct config *now;
        char file[PATH_MAX];
        int r;

        if (join->worker)
                return 0;
        if (root_path(file, join->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &join->config, e)) < 0)
                return r;
        if (!is_offline_root(join->root)) {
                if ((r = config_resolve(join->config, e)) < 0)
                        return r;
        }
        if ((r = live_config(join->config, join->root, !is_offline_root(join->root), &now, e)) < 0)
                return r;
        if (now) {
                config_free(join->config);
                join->config = now;
        }
        join->ctx.config = join->config;
        if ((r = phase_certs(&join->ctx, "all", e)) < 0)
                return r;
        return phase_kubeconfig(&join->ctx, "all", e);
}

static void print_closing_text(const struct join *join) {
        const struct join_state *s = &join->state;

        if (join->worker) {
                printf("\nThis machine is now a worker: %s at %s.\n", s->node_name, s->address);
                return;
        }
        if (join->config->witness)
                printf("\nThis machine is now a witness: %s at %s. It votes, but runs no API server.\n",
                       s->node_name, s->address);
        else
                printf("\nThis machine is now a master: %s at %s.\n", s->node_name, s->address);
        join_members_print_warning(join);
        puts("To check the control plane, run: triarch status");
}

/* A clone would resume the original's join, or report it as its own. */
static int refuse_copy(const struct join *join, struct error *e) {
        CLEANUP(installed_node_done) struct installed_node node = { 0 };

        if (is_offline_root(join->root))
                return 0;
        if (!root_has("", JOIN_DIR)) /* preflight explains the leftovers of other tools */
                return installed_refuse_clone(0, e);
        installed_node_read(TRIARCH_CONFIG_FILE, &node);
        return self_refuse(&node.facts, e);
}

int join_run(struct join *join, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        join->ctx = (struct phase_ctx){ .root = join->root,
                                        .join = true,
                                        .worker = join->worker,
                                        .skip_token = true,
                                        .verbose = join->verbose };
        if ((r = refuse_copy(join, e)) < 0)
                return r;
        if (join->flags.dry_run)
                return dry_run(join, e);
        if ((r = retired_refuse(join->root, e)) < 0 || (r = phase_lock(join->root, &lock, e)) < 0)
                return r;
        phase_sweep(join->root, join->config ? join->config->cert_dir : NULL);
        if ((r = load_state(join, e)) < 0 || (r = check_same(join, e)) < 0)
                return r;
        join->state.role = role_asked(join); /* no step has run in a different role */
        if (join->state.finished || join_state_has(&join->state, "kubelet")) {
                if ((r = phase_kubelet_repair(&join->ctx, e)) < 0)
                        return r;
        }
        if (join->state.finished) {
                if ((r = complete(join, e)) < 0)
                        return r;
                printf("This machine has already joined as %s at %s: %s.\n", join->state.node_name,
                       join->state.address,
                       join->ctx.made ? "only missing or expired files were recreated"
                                      : "nothing was changed");
                return 0;
        }
        if ((r = check_needed(join, e)) < 0 || (r = check_words(&join->state, e)) < 0)
                return r;
        /* Package scripts do not sync their files, and the steps rely on them. */
        if ((r = disk_sync_node(join->root, e)) < 0)
                return r;
        if ((r = run_steps(join, e)) < 0)
                return r;
        /* Nor do the kubelet and the runtime, and a power loss must not undo a reported success. */
        if ((r = disk_sync_node(join->root, e)) < 0)
                return r;
        if (!join->worker && !is_offline_root(join->root))
                join_settle(join->config->socket_path, join->verbose);
        print_closing_text(join);
        return 0;
}

void join_done(struct join *join) {
        config_free(join->config);
        join->config = NULL;
        OPENSSL_cleanse(join->state.key, sizeof join->state.key);
}
