/* The rules that a component applies to its own command line before it starts. Flags and feature gates that
 * the tables do not know are accepted. Pure. */
#ifndef TEMPLATES_COMMAND_H
#define TEMPLATES_COMMAND_H

#include "templates/render.h"

struct tmpl_command {
        const char *component; /* "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
                                  "kubelet" */
        const char *version;   /* of Kubernetes; for etcd, its image tag */
        const struct tmpl_pair *args; /* names without "--"; the value is NULL for a flag without "=" */
        size_t n_args;
        bool partial; /* a patch may add more arguments */
};

enum { TMPL_REASON_SIZE = 320 };
/* Returns the argument with which the component would exit, and writes the reason and a remedy to `out`.
 * NULL: there is none. */
const struct tmpl_pair *tmpl_command_refused(const struct tmpl_command *c, char *out, size_t size);

/* Read a flag's value as Go's strconv.ParseBool() does: "False", "f" and "0" are false, and "no" is invalid.
 */
bool tmpl_flag_is_true(const char *value), tmpl_flag_is_false(const char *value);

#endif
