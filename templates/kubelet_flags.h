/* kubeadm-flags.env: the kubelet's arguments inside one environment variable. Internal. */
#ifndef TEMPLATES_KUBELET_FLAGS_H
#define TEMPLATES_KUBELET_FLAGS_H

#include "templates/render.h"

/* Renders the file into a malloc'ed *ret. Returns -EINVAL for a value that systemd would not load, which
 * is one with a control character other than a tab or a line break. */
int tmpl_kubelet_flags(const struct tmpl_values *v, char **ret, size_t *ret_size, struct tmpl_error *e);

#endif
