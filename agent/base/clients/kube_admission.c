#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/util/text.h"

bool admission_webhook_is_down(const struct error *e) {
        return strstr(e->message, "failed calling webhook \"") != NULL;
}

bool admission_has_blocked(const struct error *e) {
        return admission_webhook_is_down(e) || strstr(e->message, "admission webhook \"") ||
               strstr(e->message, "ValidatingAdmissionPolicy '");
}

int admission_try_create(struct kube *k, const json_t *object, struct error *e) {
        CLEANUP(kube_reply_done) struct kube_reply reply = { 0 };
        CLEANUP(freep) char *body = json_dumps(object, JSON_COMPACT);
        char path[KUBE_PATH_SIZE], subject[KUBE_SUBJECT_SIZE];
        const struct kube_request q = { .method = "POST",
                                        .path = path,
                                        .content_type = "application/json",
                                        .body = body,
                                        .subject = subject };
        struct kube_ref ref;
        int r;

        if (!body)
                return error_memory(e);
        if ((r = kube_ref_of(object, &ref, e)) < 0)
                return r;
        kube_subject(&ref, subject);
        ref.name = NULL;
        if ((r = kube_path(&ref, path, e)) < 0)
                return r;
        text_append(path, sizeof path, "?dryRun=All");
        if ((r = kube_call(k, &q, &reply, e)) < 0)
                return r;
        return reply.status / 100 == 2 ? 0 : kube_status_error(k->server, subject, &reply, e);
}
