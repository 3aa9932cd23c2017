#include "agent/base/clients/kube_raw.h"
#include "agent/base/clients/kube_priv.h"

int kube_get_raw(struct kube *k, const char *path, char **ret, struct error *e) {
        const struct kube_request q = { .method = "GET", .path = path, .subject = path, .any_type = true };
        CLEANUP(kube_reply_done) struct kube_reply reply = { 0 };
        int r = kube_call(k, &q, &reply, e);

        if (r < 0)
                return r;
        if (reply.status != 200)
                return kube_status_error(k->server, path, &reply, e);
        return (*ret = reply.body ? TAKE_PTR(reply.body) : strdup("")) ? 0 : error_memory(e);
}

bool kube_response_timed_out(const struct kube *k) {
        return k->too_slow;
}
