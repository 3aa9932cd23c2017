/* What the rotation of keys (agent/state/keys/rotation_rules.h) adds to the static pods. Pure. */
#ifndef AGENT_RENDER_ROTATION_PODS_H
#define AGENT_RENDER_ROTATION_PODS_H

#include "agent/base/config/rotation_state.h"

/* The values of the annotation TMPL_KEYS_ANNOTATION, or "" for none. A value changes when its pod must
 * restart to load other keys. */
struct rotation_marks {
        char etcd[16], apiserver[17], controller_manager[17], scheduler[17];
};
void rotation_marks_of(const struct config *c, struct rotation_marks *ret);

/* kube-controller-manager cannot sign from a file with two certificates, so it signs from the key ring while
 * ca.crt has two. */
enum { ROTATION_SIGNING_ARGS = 2 };
struct rotation_signing {
        struct name_value args[ROTATION_SIGNING_ARGS]; /* they point into this struct, or are static */
        char paths[ROTATION_SIGNING_ARGS][PATH_MAX];
};
/* Returns the number of arguments, which is 0 at any other time. Do not use them with an external CA. */
size_t rotation_signing_of(const struct config *c, struct rotation_signing *ret);
/* Works like config_render_cluster(), and adds those arguments, so that `kubeadm upgrade` keeps them. */
int rotation_render_cluster(const struct config *c, bool external_ca, char **ret, size_t *ret_size);
/* Returns true for the value of one of those arguments. */
bool rotation_is_signing_file(const char *path);

#endif
