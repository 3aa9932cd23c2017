/* From what a person hands in, or from what runs, to the configuration that the cluster is to have. */
#ifndef AGENT_ROLLOUT_DESIRED_H
#define AGENT_ROLLOUT_DESIRED_H

#include "agent/generation/record.h"
#include "agent/render/file_set.h"

#define DESIRED_GENERATION "# generation: " /* the line by which a file tells what it was made from */

struct desired {
        struct config *config;
        json_t *patches;       /* as a generation has them; may be NULL */
        struct file_set files; /* empty unless the text gives files.directory */
};
void desired_done(struct desired *w);

/* Pure, but that the directories of patches and files are read. What the text lacks stays as `proven` has it:
 * whole documents, the address, the pod network, the patches, the shared files, and each field that is fixed.
 * A fixed field that it has otherwise is refused with its line (EXIT_INPUT), as is a text that was made from
 * another generation. What is one master's own is passed over, and told in `findings`, which may be NULL. */
int desired_parse(const char *text, const char *name, const json_t *proven, const struct config *own,
                  struct desired *ret, json_t *findings, struct error *e);

/* What runs: the cluster's ConfigMaps, this master's versions and its own file, and the arguments and volumes
 * of its manifests. */
int desired_from_live(const struct declared *d, const struct config *own, struct desired *ret,
                      struct error *e);

/* *text becomes a copy of value, which may be NULL. -ENOMEM. */
int desired_set(char **text, const char *value);

#endif
