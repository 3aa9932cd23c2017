/* The loader for the patches directory (patches.directory, --patches). Files are read, named and sorted as
 * in kubeadm. */
#ifndef AGENT_CONFIG_PATCHES_H
#define AGENT_CONFIG_PATCHES_H

#include "agent/base/common/error.h"
#include "templates/patch.h"

struct patches {
        struct tmpl_patch *v; /* sorted by path; owned, including their texts */
        size_t n;
        char **ignored; /* "NAME: reason" for files that are empty or not patches */
        size_t n_ignored;
};

/* Loads all files below `dir`, or none if it is NULL, and reads nothing else. Call patches_done() in every
 * case. Returns 0; -ENOMEM; or -EINVAL with *e (EXIT_INPUT) if `dir` is not a readable directory or a file
 * name has an unknown patch type. */
[[nodiscard]] int patches_load(const char *dir, struct patches *ret, struct error *e);
void patches_done(struct patches *p);

#endif
