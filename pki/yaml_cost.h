/* The cost of a YAML text, measured before a tree is built from it. Aliases can expand a small text without
 * bound, and libyaml's loader needs quadratic time for deep nesting and for many anchors. The measurement
 * needs linear time, and memory only for the anchors. It is in this folder because kubeconfigs need it too.
 * Pure. */
#ifndef PKI_YAML_COST_H
#define PKI_YAML_COST_H

#include <stddef.h>

constexpr unsigned YAML_COST_DEPTH_MAX = 200;

struct yaml_cost {      /* an alias costs as much as the node that it names */
        size_t values;  /* scalars, except keys. A map or a list counts twice, for its size in memory */
        size_t bytes;   /* of all scalars */
        size_t anchors; /* all that are defined, also twice */
};

struct yaml_limits {
        struct yaml_cost total;
        size_t entries; /* of one map or list */
        unsigned depth; /* of a node, where the root has 1; at most YAML_COST_DEPTH_MAX */
};
/* For a text that describes one pod, one component or one client. */
extern const struct yaml_limits yaml_limits_small;

struct yaml_excess {
        unsigned line, column; /* from 1 */
        char why[160];         /* the limit and the remedy */
};

/* Adds the cost of a text to *sum. Returns 0, -ENOMEM, or -E2BIG with *ret filled. A syntax error only ends
 * the measurement, because the caller's parser stops at the same place and reports it. */
int yaml_cost_add(const char *text, size_t size, const struct yaml_limits *limits, struct yaml_cost *sum,
                  struct yaml_excess *ret);
/* Does the same for a text that begins with JSON values, and ends with a NUL. It stops before the first
 * top-level character that does not begin an object. */
int yaml_cost_add_json(const char *text, const struct yaml_limits *limits, struct yaml_cost *sum,
                       struct yaml_excess *ret);

#endif
