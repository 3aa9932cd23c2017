/* The expansion of YAML templates. It operates on libyaml's node tree, never on text, so that no value can
 * change the structure. Internal.
 *
 * Inside a scalar of the template:
 *   ${name}   the value as part of a string, quoted if YAML could parse it as another type
 *   ${#name}  the value as a number; the scalar must contain nothing else
 *   ${?name}  expands to nothing; omits the list item or mapping entry if the variable is unset
 *   ${!name}  expands to nothing; omits the list item or mapping entry if the variable is set
 * A key that begins with ${?name} or ${!name} omits its whole entry by the same rule. A mapping is omitted
 * if all its entries are omitted.
 *
 * As an item of a list:
 *   ${@extra_args} ${@extra_envs} ${@extra_mounts} ${@extra_volumes} ${@proxy_envs} ${@ca_mounts}
 *   ${@ca_volumes} ${@etcd_mounts} ${@etcd_volumes}
 *                   any number of items; a named item replaces an earlier one with the same name
 *   ${@sort}        adds no item; sorts the list by name
 *   ${@sort_args}   adds no item; sorts the arguments if that version's kubeadm does
 * An item "--name=value" is omitted if an extra argument has that name. An empty list is omitted. */
#ifndef TEMPLATES_EXPAND_H
#define TEMPLATES_EXPAND_H

#include "templates/data.h"
#include "templates/vars.h"

/* Expands every document of the template. A multi-line value that fills a whole scalar becomes a block
 * scalar if that style can represent it. *ret is malloc'ed and NUL-terminated. Returns 0 or a negative
 * errno. */
int tmpl_expand(const struct tmpl_data *template, const struct tmpl_vars *vars, char **ret, size_t *ret_size,
                struct tmpl_error *e);

#endif
