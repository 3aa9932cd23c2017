/* A change that the operator proposes, and how it relates to the rollout in progress. */
#ifndef AGENT_ROLLOUT_PROPOSAL_H
#define AGENT_ROLLOUT_PROPOSAL_H

#include "agent/base/config/automation.h"
#include "agent/lifecycle/rollout/core/session.h"
#include "agent/state/keys/ring.h"
#include "agent/state/manifests/stored.h"
#include "agent/state/render/file_set.h"

#define PROPOSAL_GENERATION "# generation: " /* marks the generation that a file is based on */

/* The proposed configuration, from the operator's file or from the running cluster. */
struct proposal_config {
        struct config *config;
        json_t *patches;               /* in the format of a generation; may be NULL */
        struct file_set files;         /* empty unless the text gives files.directory */
        struct manifest_set manifests; /* empty unless the text names files in `manifests` */
        /* Set it before proposal_route() to also enable the encryption of Secrets. That does nothing if they
         * are encrypted already, with triarch's keys or with the operator's own configuration. */
        bool encrypts;
};
void proposal_config_done(struct proposal_config *pc);

/* Parses the operator's file. Pure, except that it reads the patches, shared files and manifests.
 *
 * Anything that the text omits keeps its value from `current_gen`: whole documents, the VIP, the pod network,
 * the profile, the patches, the shared files, the manifests, and every immutable field. A changed immutable
 * field is rejected with its line (EXIT_INPUT), and so is a text that is out of date (origin.h).
 * Node-specific fields are ignored and reported in `findings`, which may be NULL. */
[[nodiscard]] int proposal_config_parse(const char *text, const char *name, const json_t *current_gen,
                                        const struct config *own, struct proposal_config *ret,
                                        json_t *findings, struct error *e);

/* Builds the configuration from the running cluster: its ConfigMaps, this master's versions and
 * configuration file, and the arguments and volumes in its manifests. */
[[nodiscard]] int proposal_config_from_live(const struct record *rec, const struct config *own,
                                            struct proposal_config *ret, struct error *e);

struct proposal {
        enum record_kind kind;
        json_t *route, *findings; /* owned */
        bool undoes;
        bool undoes_rotation; /* by further stages, so it restores no earlier generation */
        /* A bundle changes images without a generation. */
        bool adds_images, replaces_images;
        const struct file_set *files;     /* new shared files; borrowed, may be NULL */
        struct manifests_given manifests; /* new sets, which are stored only when the rollout starts */
        struct keyring ring;              /* a new key, which is stored only when the rollout starts */
};
void proposal_done(struct proposal *p);

/* The operator's file. It is read once, because it may be a pipe. */
struct proposal_file {
        const char *name; /* for messages; borrowed */
        char *text;
};
void proposal_file_done(struct proposal_file *f);
[[nodiscard]] int proposal_file_read(const char *file, struct proposal_file *ret, struct error *e);

/* Uses a stored generation as the proposed configuration. */
[[nodiscard]] int proposal_read_generation(const struct session *s, const json_t *generation,
                                           struct proposal_config *ret, struct error *e);
/* Builds the route to the proposed configuration; `p` borrows the files of `pc`. With `overwrite`, even an
 * unchanged configuration gets a new generation, so that files with drift are restored. */
[[nodiscard]] int proposal_route(const struct session *s, bool overwrite, struct proposal_config *pc,
                                 struct proposal *p, struct error *e);

/* Lets the operator edit the file and apply it again after this change (origin.h). */
void proposal_remember_file(const struct session *s, const struct proposal_file *file, struct proposal *p);

/* Returns true if the file describes the change in progress. In a route of two generations, the first may
 * already be current, while the file is still based on the generation before the route. */
bool proposal_is_in_progress(const struct session *s, const struct proposal_file *file);
/* Returns true if the file describes the last change, which is complete on the masters. */
bool proposal_is_last_change(const struct session *s, const struct proposal_file *file);
/* Returns true if an `undo` is in progress and the file matches the current generation. Applying such a
 * file cancels the `undo`; repeating `undo` would only follow it. */
bool proposal_cancels_undo(const struct session *s, const struct proposal_file *file);
/* Fails if returning to `before` would change the Kubernetes version or etcd's minor version. */
[[nodiscard]] int proposal_check_undo(const struct session *s, const struct config *before, struct error *e);

#endif
