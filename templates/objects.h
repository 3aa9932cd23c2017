/* The renderer for Kubernetes objects and the configuration files in ConfigMaps. It uses the templates in
 * templates/objects, which are compiled in. Pure. Values follow the rules of templates/render.h, and a
 * multi-line value becomes a block scalar if that style can represent it. */
#ifndef TEMPLATES_OBJECTS_H
#define TEMPLATES_OBJECTS_H

#include "templates/render.h"

/* Renders the template `name` (its file name without ".yaml"), which may contain several documents. ${x}
 * is the value of the pair named x; a NULL value means unset, which ${?x} tests. Other names are looked up
 * in *v. The last pair has a NULL name, and both `pairs` and `v` may be NULL. *ret is malloc'ed and
 * NUL-terminated. Returns -ENOENT for an unknown template or variable, -EINVAL if a value is missing or
 * cannot be represented, or -ENOMEM. */
int tmpl_render_objects(const char *name, const struct tmpl_pair *pairs, const struct tmpl_values *v,
                        char **ret, size_t *ret_size, struct tmpl_error *e);

#endif
