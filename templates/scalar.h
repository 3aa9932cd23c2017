/* The value of a YAML scalar as Kubernetes' decoder reads it, for the types that occur in manifests.
 * Internal. */
#ifndef TEMPLATES_SCALAR_H
#define TEMPLATES_SCALAR_H

#include "templates/yaml.h"
#include <yaml.h>

struct tmpl_scalar {
        enum ynode_type type; /* YTYPE_ANY: it has an explicit tag */
        bool boolean;
        long long integer;
        double number;          /* also set for an integer */
        const char *text, *tag; /* borrowed */
        size_t size;
};

/* Resolves the type and value of a scalar. A number must be decimal or have the prefix 0x, 0o or 0
 * (octal), and must have no underscores; otherwise it is a string. An integer of more than 64 bits becomes
 * a float. */
void tmpl_scalar_resolve(const yaml_node_t *node, struct tmpl_scalar *ret);
bool tmpl_scalar_equal(const struct tmpl_scalar *a, const struct tmpl_scalar *b);
/* Compares two scalar nodes of trees by value. */
bool tmpl_scalar_same(const struct ynode *a, const struct ynode *b);

#endif
