/* The application of one patch document to one tree. Internal. */
#ifndef TEMPLATES_PATCH_PRIV_H
#define TEMPLATES_PATCH_PRIV_H

#include "templates/manifest.h"
#include "templates/path.h"

struct tmpl_patching {
        const char *file;
        struct tmpl_path path; /* the current position in the target */
        bool lists_by_key;     /* the target is or contains a Pod, so some lists are merged by a key */
        struct tmpl_error *e;
};

/* Sets the error to "FILE:LINE: PATH: ..." and returns -EINVAL. */
int tmpl_patch_fail(struct tmpl_patching *p, const struct ynode *at, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Limits the size of the result, which many files or repeated copy operations could grow without bound.
 * `added` is about to become a part of the target, and may be NULL. */
int tmpl_patch_check_growth(struct tmpl_patching *p, const struct ynode *at, const struct ynode *target,
                            const struct ynode *added);

/* Apply a patch. The strategic merge consumes it: nodes that move into the target become NULL in the
 * patch. */
int tmpl_patch_strategic(struct tmpl_patching *p, struct ynode *target, struct ynode *patch);
int tmpl_patch_json(struct tmpl_patching *p, struct ynode **target, const struct ynode *patch);

#endif
