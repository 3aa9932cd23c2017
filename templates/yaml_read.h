/* A builder of trees (templates/yaml.h) from libyaml's events. Internal; agent/base/common/yaml.c also uses
 * it. */
#ifndef TEMPLATES_YAML_READ_H
#define TEMPLATES_YAML_READ_H

#include "templates/yaml.h"
#include <yaml.h>

/* The source of the events. A callback rejects the input by returning a negative errno, which stops the
 * reading. */
struct yaml_source {
        /* Provides the start of the next node at this depth (1 is the root), or the end of the enclosing
         * map or list. */
        int (*next)(struct yaml_source *s, unsigned depth, yaml_event_t *ret);
        /* Checks a key. `first` is an earlier occurrence of the same key, or NULL. */
        int (*check_key)(struct yaml_source *s, const struct ynode *key, const struct ynode *first);
};

/* Reads one node with all its descendants. Returns 0, -ENOMEM, or the error from the source. */
int ynode_read(struct yaml_source *s, struct ynode **ret);

#endif
