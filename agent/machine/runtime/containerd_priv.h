/* Internals shared by the files that use containerd's native API. */
#ifndef AGENT_RUNTIME_CONTAINERD_PRIV_H
#define AGENT_RUNTIME_CONTAINERD_PRIV_H

#include "agent/machine/runtime/containerd.h"

enum { CONTAINERD_TRANSFER_S = 3600 }; /* timeout of calls that transfer or unpack data */

struct containerd {
        struct grpc *grpc;
        char version[64];
        char lease[64]; /* lease ID, or "" */
};

/* The caller's handler for a response. */
struct containerd_answer {
        int (*read)(void *target, struct pb_in in);
        void *target;
};

/* Makes one short call and frees the request. `a` may be NULL. Returns the same values as grpc_run(). */
int containerd_call(struct containerd *c, const char *method, struct pb_out *request,
                    const struct containerd_answer *a, struct grpc_status *s);
/* Tests whether a call that returned r failed with this gRPC status code. */
bool containerd_has_code(int r, const struct grpc_status *s, unsigned code);
/* Sets *e for a call that failed with r. Returns -ENOSPC if containerd's disk is full, and r otherwise. */
[[nodiscard]] int containerd_failed(struct containerd *c, int r, const struct grpc_status *s,
                                    struct error *e);
/* Makes one call with a long timeout, and frees the request. `reply` may be NULL. Returns -ENOENT or
 * -EEXIST with *e if containerd reports NotFound or AlreadyExists. */
[[nodiscard]] int containerd_request(struct containerd *c, const char *method, struct pb_out *request,
                                     grpc_reply_fn reply, void *userdata, struct error *e);
/* Adds a snapshot to the lease. */
[[nodiscard]] int containerd_lease_snapshot(struct containerd *c, const char *snapshotter, const char *name,
                                            struct error *e);
/* Runs the garbage collector, which deletes the files of removed blobs and snapshots. */
void containerd_collect(struct containerd *c);
void containerd_put_descriptor(struct pb_out *q, unsigned field, const struct oci_blob *blob);

#endif
