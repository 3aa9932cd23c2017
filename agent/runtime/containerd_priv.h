/* Internals shared by the files that use containerd's native API. */
#ifndef AGENT_RUNTIME_CONTAINERD_PRIV_H
#define AGENT_RUNTIME_CONTAINERD_PRIV_H

#include "agent/runtime/containerd.h"

/* Makes one call with a long timeout, and frees the request. `reply` may be NULL. Returns -ENOENT or
 * -EEXIST with *e if containerd reports NotFound or AlreadyExists. */
int containerd_ask(struct containerd *c, const char *method, struct pb_out *request, grpc_reply_fn reply,
                   void *userdata, struct error *e);
/* Sets labels (NULL, or terminated by an empty key) on a blob, and keeps its other labels. */
int containerd_label(struct containerd *c, const char *digest, const struct containerd_label *labels,
                     struct error *e);
void containerd_put_descriptor(struct pb_out *q, unsigned field, const struct oci_blob *blob);

#endif
