/* What the files that speak containerd's own interface share. */
#ifndef AGENT_RUNTIME_CONTAINERD_PRIV_H
#define AGENT_RUNTIME_CONTAINERD_PRIV_H

#include "agent/runtime/containerd.h"

/* One call, which may take long; frees the request. `reply` may be NULL. -ENOENT and -EEXIST with *e:
 * containerd says so of what was named. */
int containerd_ask(struct containerd *c, const char *method, struct pb_out *request, grpc_reply_fn reply,
                   void *userdata, struct error *e);
/* Give the labels (NULL, or ended by an empty key) to a blob; its others stay. */
int containerd_label(struct containerd *c, const char *digest, const struct containerd_label *labels,
                     struct error *e);
void containerd_put_descriptor(struct pb_out *q, unsigned field, const struct oci_blob *blob);

#endif
