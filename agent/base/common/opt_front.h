/* Support for options before the command, as in kubeadm and kubectl: `triarch -v 5 --root DIR init`. */
#ifndef AGENT_BASE_OPT_FRONT_H
#define AGENT_BASE_OPT_FRONT_H

#include "agent/base/common/error.h"

/* Reorders argv so that the leading options follow the command and its subcommands. Only the common
 * options (struct common) may lead; any other gives -EINVAL with *e. *ret is a NULL-terminated array of
 * *ret_n strings that are borrowed from argv; the caller frees the array. Without leading options, it is a
 * copy of argv. */
[[nodiscard]] int opt_front(int argc, char **argv, char ***ret, int *ret_n, struct error *e);

#endif
