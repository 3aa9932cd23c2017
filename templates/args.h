/* Overriding and ordering of "--name=value" arguments, as in kubeadm. Internal. */
#ifndef TEMPLATES_ARGS_H
#define TEMPLATES_ARGS_H

#include "templates/lists.h"

/* Returns true if the extra arguments replace this "--name=value". */
bool tmpl_arg_replaced(const struct tmpl_extra *extra, const char *arg);

/* Compares by name, then by value, with a result like strcmp(). Arguments without "--" come first. */
int tmpl_arg_compare(const char *a, const char *b);

/* Sorts the items, which must be scalars of the document. */
void tmpl_args_sort(struct tmpl_items *items, yaml_document_t *doc);

#endif
