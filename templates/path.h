/* The current position in a tree traversal, such as "spec.containers[0].image", for messages. Internal. */
#ifndef TEMPLATES_PATH_H
#define TEMPLATES_PATH_H

#include "agent/base/util/macros.h"

struct tmpl_path {
        char text[256]; /* truncated if too long */
        size_t size;
};

/* Appends to the path. Returns the previous size, for tmpl_path_pop(). */
size_t tmpl_path_push(struct tmpl_path *p, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Appends a map key, with a leading dot unless the path is empty. */
size_t tmpl_path_push_key(struct tmpl_path *p, const char *key);
void tmpl_path_pop(struct tmpl_path *p, size_t before);
/* Returns the path, or "(top)" if it is empty. */
const char *tmpl_path_text(const struct tmpl_path *p);

#endif
