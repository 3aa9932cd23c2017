/* Internals shared by the files that use CRI: making a call and reporting its failure. */
#ifndef AGENT_RUNTIME_CRI_PRIV_H
#define AGENT_RUNTIME_CRI_PRIV_H

#include "agent/base/clients/grpc.h"
#include "agent/machine/runtime/cri.h"

/* The parser for a call's response, and its destination. If `read` is NULL, the response is discarded. */
struct cri_answer {
        int (*read)(void *target, struct pb_in *in);
        void *target;
};

/* Makes one call and frees the request. *s receives the server's status. Returns the same values as
 * grpc_run(). */
int cri_call(struct cri *c, const char *method, struct pb_out *request, const struct cri_answer *a,
             unsigned timeout_s, struct grpc_status *s);
/* Sets *e for a call that failed with r, and returns r. */
[[nodiscard]] int cri_failed(struct cri *c, int r, const struct grpc_status *s, struct error *e);
/* Copies a string, truncated to fit `out`. Returns 0 or -EBADMSG. */
int cri_copy(const struct pb_value *v, char *out, size_t size);
/* Writes an ImageSpec. */
void cri_put_image(struct pb_out *q, unsigned field, const char *image);

#endif
