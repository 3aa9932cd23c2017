/* The flags and admission plugins that a version of Kubernetes or etcd has removed. Each check returns true
 * if the component would exit, and writes the reason and a remedy to `out`. Unknown flags are accepted. Pure.
 */
#ifndef TEMPLATES_REMOVED_H
#define TEMPLATES_REMOVED_H

#include <stddef.h>

/* Checks one argument of "kube-apiserver", "kube-controller-manager", "kube-scheduler" or "kubelet" for a
 * version such as "v1.37.1", including the feature gates or admission plugins in its value. */
bool tmpl_removed_arg(const char *component, const char *version, const char *name, const char *value,
                      char *out, size_t size);
/* Returns the words between "was removed" and the version: the tables do not go back further than the oldest
 * supported version. */
const char *tmpl_removed_when(unsigned minor);

/* Returns true if the kubelet takes the cgroup driver only from the runtime (KEP-4033). */
bool tmpl_removed_cgroup_driver(const char *version);
/* Checks a runtime such as "containerd://1.7.2". Unlike the other checks, it also returns true if the runtime
 * is merely unsupported, which is the case unless tmpl_removed_cgroup_driver(). */
bool tmpl_removed_runtime(const char *version, const char *runtime, char *out, size_t size);

/* Check one flag of etcd for an image tag such as "3.7.0-0". A tag that is not a version accepts every flag.
 */
bool tmpl_removed_etcd_arg(const char *tag, const char *name, char *out, size_t size);
bool tmpl_etcd_arg_too_new(const char *tag, const char *name, char *out, size_t size);
/* Returns the feature gate that replaces --experimental-NAME in etcd 3.6, or NULL. */
const char *tmpl_etcd_gate(const char *name);

#endif
