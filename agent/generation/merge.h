/* One master's configuration, when the cluster goes from one generation to another: what differs between the
 * two is taken, all else stays as this master has it. So it keeps its name, its address, and what a
 * JoinConfiguration or a person has given it. Pure. */
#ifndef AGENT_GENERATION_MERGE_H
#define AGENT_GENERATION_MERGE_H

#include "agent/generation/fields.h"

enum merge_mode {
        MERGE_KEEP,    /* as above */
        MERGE_EVEN,    /* what this master alone has goes, too, unless it is fixed or about its node */
        MERGE_ALLOWED, /* as MERGE_KEEP, but nothing is taken that is fixed */
        MERGE_COMMON,  /* nor what is about a node */
};
struct merge {
        enum merge_mode mode;
        /* Told of each value that this master alone has. conflict: the generations differ there, and the new
         * one has won. May be NULL. */
        void (*deviates)(void *userdata, const char *path, bool conflict);
        void *userdata;
};

/* Texts as config_render() writes them; *ret is malloc'ed. -EINVAL: no YAML; -ENOMEM. */
int merge_texts(const struct merge *m, const char *own, const char *from, const char *to, char **ret);

#endif
