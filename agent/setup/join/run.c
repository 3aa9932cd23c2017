#include "agent/setup/join/run.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/join/options.h"
#include "agent/setup/join/settle.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/live_config.h"
#include <errno.h>
#include <openssl/crypto.h>

static enum enroll_role role_asked(const struct join *j) {
        return j->worker ? ENROLL_WORKER : ENROLL_MASTER;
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

static int load_state(struct join *j, struct error *e) {
        uint8_t pub[PKI_X25519_SIZE];
        int r = join_state_load(j->root, &j->state, e);

        j->resumed = r == 0;
        if (r == 0 && join_has(j->root, JOIN_UNDO))
                return error_set(e, EXIT_FAILED,
                                 "an earlier join is only partly undone. Run `triarch join --undo` to finish "
                                 "undoing it");
        if (r != -ENOENT)
                return r;
        if (j->flags.dry_run) {
                j->state = (struct join_state){ 0 };
                return 0;
        }
        join_journal_remove(j->root, false); /* leftovers of an interrupted undo */
        j->state = (struct join_state){ .role = role_asked(j) };
        if ((r = pki_x25519_generate(j->state.key, pub)) < 0)
                return error_errno(e, r, NULL, "failed to generate a key");
        return r;
}

/* Checks the arguments against the journal, which is valid for only one node of one cluster. */
static int check_same(const struct join *j, struct error *e) {
        const struct join_state *s = &j->state;
        bool same = j->pins.n == 0 || !*s->cluster_id;

        for (size_t i = 0; i < j->pins.n; i++)
                same |= !strncmp(j->pins.v[i] + strlen("sha256:"), s->cluster_id, PKI_CLUSTER_ID_SIZE - 1);
        if (!same)
                return error_set(e, EXIT_INPUT,
                                 "this machine %s another cluster (CA hash sha256:%s...). Run `triarch "
                                 "reset` to start over",
                                 s->finished ? "belongs to" : "is already joining", s->cluster_id);
        if (*s->cluster_id && s->role != role_asked(j))
                return error_set(
                        e, EXIT_INPUT,
                        "this machine %s the cluster as a %s, not as a %s. Run `triarch reset` to start over",
                        s->finished ? "has joined" : "is already joining", enroll_role_name(s->role),
                        enroll_role_name(role_asked(j)));
        if (*s->cluster_id && j->flags.node_name && strcasecmp(j->flags.node_name, s->node_name) != 0)
                return error_set(
                        e, EXIT_INPUT,
                        "this machine %s the cluster as %s, not as %s. Run `triarch reset` to start over",
                        s->finished ? "has joined" : "is already joining", s->node_name, j->flags.node_name);
        return join_witness_same(j, e);
}

static int check_needed(const struct join *j, struct error *e) {
        if (*j->state.cluster_id)
                return 0;
        if (!j->host)
                return error_set(e, EXIT_INPUT,
                                 "the address of a master is required. Usage: triarch join %sHOST[:PORT] "
                                 "--token T --discovery-token-ca-cert-hash sha256:HEX",
                                 j->worker ? "--worker " : "");
        if (!j->token)
                return error_set(e, EXIT_INPUT,
                                 "--token-file or --token is required. To print the join command, run "
                                 "`triarch token create %s--print-join-command` on a master",
                                 j->worker ? "--worker " : "");
        if (j->pins.n == 0)
                return error_set(e, EXIT_INPUT,
                                 "--discovery-token-ca-cert-hash is required: without it, any host could "
                                 "impersonate the master");
        return 0;
}

static int before_first_change(struct join *j, struct error *e) {
        int r = render_validate(&j->ctx, e);

        return r < 0 || join_has(j->root, JOIN_FOUND) ? r : join_found_save(j, e);
}

static int run_steps(struct join *j, struct error *e) {
        const struct join_step *step;
        int r;

        if (j->state.n_done > 0) {
                printf("[join] resuming an earlier join as %s at %s\n", j->state.node_name, j->state.address);
                if ((r = join_options_update(j, e)) >= 0 && (r = join_load_config(j, e)) >= 0)
                        r = join_etcd_resume(j, e);
                progress_clear();
                if (r < 0)
                        return r;
        }
        while ((step = join_next_step(&j->state))) {
                if (j->state.n_done == 1 && (r = before_first_change(j, e)) < 0)
                        return r;
                j->ctx.initial_cluster = *j->state.initial_cluster ? j->state.initial_cluster : NULL;
                r = step->run(j, e);
                progress_clear();
                if (r < 0)
                        return r;
                join_state_add(&j->state, step->word);
                j->state.finished = !join_next_step(&j->state);
                if ((r = join_state_save(j->root, &j->state, e)) < 0)
                        return r;
                if (!j->config && (r = join_load_config(j, e)) < 0)
                        return r;
        }
        return 0;
}

static int dry_run(struct join *j, struct error *e) {
        int r;

        if ((r = load_state(j, e)) < 0 || (r = check_same(j, e)) < 0 || (r = check_needed(j, e)) < 0)
                return r;
        return join_dry_run(j, e);
}

/* Regenerates a master's expired or missing certificates and kubeconfigs, using the current configuration. */
static int complete(struct join *j, struct error *e) {
        struct config *now;
        char file[PATH_MAX];
        int r;

        if (j->worker)
                return 0;
        if (root_path(file, j->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &j->config, e)) < 0 ||
            (r = is_offline_root(j->root) ? 0 : config_resolve(j->config, e)) < 0)
                return r;
        if ((r = live_config(j->config, j->root, !is_offline_root(j->root), &now, e)) < 0)
                return r;
        if (now) {
                config_free(j->config);
                j->config = now;
        }
        j->ctx.config = j->config;
        return (r = phase_certs(&j->ctx, "all", e)) < 0 ? r : phase_kubeconfig(&j->ctx, "all", e);
}

static void print_closing_text(const struct join *j) {
        const struct join_state *s = &j->state;

        if (j->worker) {
                printf("\nThis machine is now a worker: %s at %s.\n", s->node_name, s->address);
                return;
        }
        if (j->config->witness)
                printf("\nThis machine is now a witness: %s at %s. It votes, but runs no API server.\n",
                       s->node_name, s->address);
        else
                printf("\nThis machine is now a master: %s at %s.\n", s->node_name, s->address);
        join_members_print_warning(j);
        puts("To check the control plane, run: triarch status");
}

int join_run(struct join *j, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        j->ctx = (struct phase_ctx){
                .root = j->root, .join = true, .worker = j->worker, .skip_token = true, .verbose = j->verbose
        };
        if (j->flags.dry_run)
                return dry_run(j, e);
        if ((r = retired_refuse(j->root, e)) < 0 || (r = phase_lock(j->root, &lock, e)) < 0)
                return r;
        phase_sweep(j->root, j->config ? j->config->cert_dir : NULL);
        if ((r = load_state(j, e)) < 0 || (r = check_same(j, e)) < 0)
                return r;
        j->state.role = role_asked(j); /* no step has run in a different role */
        if (j->state.finished) {
                if ((r = complete(j, e)) < 0)
                        return r;
                printf("This machine has already joined as %s at %s: %s.\n", j->state.node_name,
                       j->state.address,
                       j->ctx.made ? "only missing or expired files were recreated" : "nothing was changed");
                return 0;
        }
        if ((r = check_needed(j, e)) < 0 || (r = check_words(&j->state, e)) < 0 ||
            (r = disk_sync_node(j->root, e)) < 0 || (r = run_steps(j, e)) < 0 ||
            (r = disk_sync_node(j->root, e)) < 0)
                return r;
        if (!j->worker && !is_offline_root(j->root))
                join_settle(j->config->socket_path, j->verbose);
        print_closing_text(j);
        return 0;
}

void join_done(struct join *j) {
        config_free(j->config);
        j->config = NULL;
        OPENSSL_cleanse(j->state.key, sizeof j->state.key);
}
