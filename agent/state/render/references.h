/* The places where Kubernetes' programs are told to read a file: flags, configuration fields, and fields of
 * the files that flags name. Pure. */
#ifndef AGENT_RENDER_REFERENCES_H
#define AGENT_RENDER_REFERENCES_H

#include "agent/base/config/settings.h"
#include "agent/state/render/static_pod.h"

struct reference {        /* borrowed for the duration of the callback */
        const char *by;   /* the flag with its dashes, or the field */
        const char *path; /* as written; may be relative */
        bool optional;    /* the program may never read it */
        bool per_node;    /* a credential, which may differ between masters */
};
typedef void (*reference_fn)(void *userdata, const struct reference *r);

/* Reports the input files that the command and arguments of the first container name. */
void references_in_flags(const struct static_pod *pod, reference_fn fn, void *userdata);
/* Reports the files that a kubeconfig or an admission, authorization, egress or scheduler configuration
 * names. Any other text has none. `plugins` is the value of --enable-admission-plugins, or NULL. */
void references_in_file(const char *text, const char *plugins, reference_fn fn, void *userdata);
void references_of_kubelet(const struct config *c, reference_fn fn, void *userdata);
void references_of_registries(const struct config *c, reference_fn fn, void *userdata);

/* Makes `path` absolute, relative to the directory of the file `base`, and removes ".", ".." and repeated
 * slashes as Go's filepath.Join does. Returns false if the result is too long. */
bool reference_resolve(const char *base, const char *path, char out[PATH_MAX]);

#endif
