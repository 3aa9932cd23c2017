/* The ClusterConfiguration in the ConfigMap kubeadm-config, in the form that the kubeadm of the cluster's
 * version reads. Pure. */
#ifndef TEMPLATES_CLUSTER_CONFIG_H
#define TEMPLATES_CLUSTER_CONFIG_H

#include "templates/patch.h"
#include "templates/versions.h"

/* Converts `text`, one v1beta4 ClusterConfiguration, for its kubernetesVersion. From 1.31 on, it stays
 * v1beta4. For earlier versions it becomes v1beta3, without the fields that v1beta3 lacks. Keys are sorted
 * as kubeadm writes them. *ret is malloc'ed. Returns -EINVAL for any other document, or -ENOMEM. */
int tmpl_cluster_config(const char *text, size_t size, char **ret, size_t *ret_size, struct tmpl_error *e);

#endif
