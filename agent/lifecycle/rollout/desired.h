/* The desired configuration of the cluster, built from the operator's file or from the running cluster. */
#ifndef AGENT_ROLLOUT_DESIRED_H
#define AGENT_ROLLOUT_DESIRED_H

#include "agent/state/generation/record.h"
#include "agent/state/render/file_set.h"

#define DESIRED_GENERATION "# generation: " /* marks the generation that a file is based on */

struct desired {
        struct config *config;
        json_t *patches;       /* in the format of a generation; may be NULL */
        struct file_set files; /* empty unless the text gives files.directory */
        /* Set it before proposal_route() to also enable the encryption of Secrets. That does nothing if they
         * are encrypted already, with triarch's keys or with the operator's own configuration. */
        bool encrypts;
};
void desired_done(struct desired *w);

/* Parses the operator's file. Pure, except that it reads the directories of patches and shared files.
 *
 * Anything that the text omits keeps its value from `current_gen`: whole documents, the VIP, the pod network,
 * the profile, the patches, the shared files, and every immutable field. A changed immutable field is
 * rejected with its line (EXIT_INPUT), and so is a text that is based on another generation. Node-specific
 * fields are ignored and reported in `findings`, which may be NULL. */
int desired_parse(const char *text, const char *name, const json_t *current_gen, const struct config *own,
                  struct desired *ret, json_t *findings, struct error *e);

/* Builds the configuration from the running cluster: its ConfigMaps, this master's versions and
 * configuration file, and the arguments and volumes in its manifests. */
int desired_from_live(const struct declared *d, const struct config *own, struct desired *ret,
                      struct error *e);

/* Gives the configuration the encryption keys of `generation`, whatever its source says. Fails if it also has
 * an encryption configuration of the operator. */
int desired_keep_keys(struct desired *w, const json_t *generation, const struct config *own, struct error *e);

/* Replaces *text with a copy of `value`, which may be NULL. Returns 0 or -ENOMEM. */
int desired_set(char **text, const char *value);

#endif
