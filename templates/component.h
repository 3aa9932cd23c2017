/* The configurations of the kubelet and kube-proxy: the operator's values merged over kubeadm's defaults.
 * Internal. */
#ifndef TEMPLATES_COMPONENT_H
#define TEMPLATES_COMPONENT_H

#include "templates/manifest.h"
#include "templates/render.h"

typedef void (*tmpl_warn_fn)(void *userdata, const char *text);

struct tmpl_component_texts {
        const char *kind;     /* "KubeletConfiguration" */
        const char *defaults; /* YAML */
        const char *given;    /* YAML that overrides the defaults, or NULL */
        tmpl_warn_fn warn;    /* called for each difference; may be NULL */
        void *userdata;
};
/* Merges the two texts. Returns 0, -EINVAL or -ENOMEM. */
int tmpl_component_merge(const struct tmpl_component_texts *c, struct ynode **ret, struct tmpl_error *e);

/* Adds the node-specific parts of the kubelet's configuration, in this order: resolvConf unless it is set,
 * the patches, and the CRI socket in the versions that have it in this file. Removes the default reserve
 * (reserve.h) from a witness, a small worker, and a node whose flags or patches have their own. */
int tmpl_kubelet_finish(const struct tmpl_values *v, struct ynode **config, struct tmpl_error *e);

#endif
