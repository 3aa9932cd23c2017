/* What a version no longer takes: flags and feature gates with which a component would not start. What the
 * tables do not know passes. Pure. */
#ifndef TEMPLATES_REMOVED_H
#define TEMPLATES_REMOVED_H

#include <stdbool.h>
#include <stddef.h>

/* One argument of a component, "kube-apiserver", "kube-controller-manager", "kube-scheduler" or "kubelet", in
 * that version of Kubernetes ("v1.37.1"). True: it is gone; *out says since when and what to do instead. */
bool tmpl_removed_arg(const char *component, const char *version, const char *name, const char *value,
                      char *out, size_t size);

/* One gate, wherever it is set: "SidecarContainers", or a list as --feature-gates has it. */
bool tmpl_removed_gate(const char *version, const char *gates, char *out, size_t size);

/* The same of etcd, by the tag of its image ("3.7.0-0"). A tag that is no version takes everything. */
bool tmpl_removed_etcd_arg(const char *tag, const char *name, char *out, size_t size);

#endif
