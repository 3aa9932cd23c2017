/* The types of well-known fields in Kubernetes' documents. Its decoder converts nothing, so the kubelet
 * ignores a pod, and exits on a configuration, in which a number is quoted or a string is not. Pure. */
#ifndef TEMPLATES_TYPES_H
#define TEMPLATES_TYPES_H

#include "templates/yaml.h"

/* Returns the first value with a wrong type in a KubeletConfiguration, a KubeProxyConfiguration, or an object
 * that contains a pod spec, and describes it with its path in `out`. NULL: none. Unknown fields are accepted.
 */
const struct ynode *tmpl_find_wrong_type(const struct ynode *document, char *out, size_t size);

#endif
