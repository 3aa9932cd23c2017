/* Patches for rendered objects, as in kubeadm's `patches` directory: strategic merge, JSON merge (RFC
 * 7386) and JSON patch (RFC 6902). Pure: it takes names and texts and returns text.
 *
 * Strategic merge knows which lists of a Pod or Deployment are merged by a key (containers by name, their
 * ports by containerPort, and so on). All other lists are replaced. The supported directives are "$patch"
 * (delete or replace), "$retainKeys" and "$deleteFromPrimitiveList/...". "$setElementOrder/..." is
 * ignored. */
#ifndef TEMPLATES_PATCH_H
#define TEMPLATES_PATCH_H

#include <stddef.h>

struct tmpl_error {
        char what[512]; /* field and reason */
};

enum tmpl_patch_type { TMPL_PATCH_STRATEGIC, TMPL_PATCH_MERGE, TMPL_PATCH_JSON };

/* One patch file, with any number of documents. All pointers are borrowed. */
struct tmpl_patch {
        const char *target; /* such as "kube-apiserver"; see the list in patch.c */
        enum tmpl_patch_type type;
        const char *file; /* for messages */
        const char *text;
        size_t size;
};

/* Parses a file name without a directory: TARGET[SUFFIX][+TYPE].yaml or .json. *ret_target is static.
 * Returns -ENOENT if the file is not a patch, which the caller should report and ignore, and -EINVAL if
 * the type after '+' is unknown. *e has the reason as "NAME: REASON". */
int tmpl_patch_name(const char *name, const char **ret_target, enum tmpl_patch_type *ret_type,
                    struct tmpl_error *e);

/* Applies the patches for `target`, in order, to the single document in the malloc'ed *text. On success,
 * *text is replaced with the result, whose keys are sorted as kubeadm writes them. Nothing changes if no
 * patch is for `target`. A result that cannot be parsed again is rejected. Returns -ENOMEM, or -EINVAL or
 * -E2BIG with the file, line and path in *e. */
int tmpl_patch_apply(const struct tmpl_patch *patches, size_t n, const char *target, char **text,
                     size_t *size, struct tmpl_error *e);

#endif
