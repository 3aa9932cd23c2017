/* The three-way merge of one master's configuration when the cluster moves from one generation to another.
 * Values that differ between the two generations are applied, and everything else stays as this master has
 * it. The master therefore keeps its name, its node IP, and the settings from a JoinConfiguration or from
 * the operator. Pure. */
#ifndef AGENT_GENERATION_MERGE_H
#define AGENT_GENERATION_MERGE_H

#include "agent/state/generation/fields.h"

enum merge_mode {
        MERGE_KEEP,    /* as described above */
        MERGE_EVEN,    /* also discard local values, unless they are immutable or node-specific */
        MERGE_ALLOWED, /* like MERGE_KEEP, but apply no immutable field */
        MERGE_COMMON,  /* like MERGE_ALLOWED, and apply no node-specific field either */
};
struct merge {
        enum merge_mode mode;
        /* Called for each value that only this master has. `conflict` means that the generations differ
         * there too, and that the new one took precedence. May be NULL. */
        void (*deviates)(void *userdata, const char *path, bool conflict);
        void *userdata;
};

/* Merges texts as config_render() writes them. The record of the image tags is always that of `to`. *ret is
 * malloc'ed. Returns -EINVAL for invalid YAML, or -ENOMEM. */
int merge_texts(const struct merge *m, const char *own, const char *from, const char *to, char **ret);

#endif
