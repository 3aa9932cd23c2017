/* The lists of a pod that the caller can extend (arguments, environment, mounts, volumes), and
 * constructors for libyaml nodes. Internal. A function that creates a node returns its ID (from 1) or a
 * negative errno. */
#ifndef TEMPLATES_LISTS_H
#define TEMPLATES_LISTS_H

#include "templates/vars.h"
#include <yaml.h>

int tmpl_node_scalar(yaml_document_t *doc, const char *s, yaml_scalar_style_t style);
/* Returns the style for a string value: quoted, unless the unquoted text can only be a string. */
yaml_scalar_style_t tmpl_string_style(const char *s);
int tmpl_node_string(yaml_document_t *doc, const char *s);

/* An output list before it is written. A mapping with a "name" replaces an earlier item with the same
 * name, as in kubeadm, where the names are the keys of a map. */
struct tmpl_items {
        struct tmpl_item {
                int node;
                const char *name; /* NULL: unnamed; borrowed from the document */
        } *v;
        size_t n;
        bool sort;
};
void tmpl_items_done(struct tmpl_items *items);

/* Adds the result of a node function: an error is passed on, and 0 adds nothing. Returns 0 or a negative
 * errno. */
int tmpl_items_add(struct tmpl_items *items, yaml_document_t *doc, int node);

/* Adds the items for a marker, which is the `size` bytes inside "${@...}". Returns -ENOENT for an unknown
 * marker. */
int tmpl_items_add_marker(struct tmpl_items *items, yaml_document_t *doc, const struct tmpl_vars *vars,
                          const char *marker, size_t size);

/* Writes the items into `sequence` of the document. */
int tmpl_items_write(struct tmpl_items *items, yaml_document_t *doc, int sequence);

#endif
