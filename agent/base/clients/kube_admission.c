#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include <errno.h>

bool admission_webhook_is_down(const struct error *e) {
        return strstr(e->message, "failed calling webhook \"") != NULL;
}

bool admission_has_blocked(const struct error *e) {
        return admission_webhook_is_down(e) || strstr(e->message, "admission webhook \"") ||
               strstr(e->message, "AdmissionPolicy '");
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

bool admission_api_is_down(int r, const struct error *e) {
        return r == -EAGAIN && !admission_webhook_is_down(e);
}

static bool has_fields_of(const json_t *live, const json_t *wanted) {
        const json_t *value;
        const char *key;

        json_object_foreach((json_t *)wanted, key, value) {
                if (strcmp(key, "metadata") != 0 && !json_equal(value, json_object_get(live, key)))
                        return false;
        }
        return true;
}

int admission_apply_if_changed(struct kube *k, const json_t *object, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL;
        struct kube_ref ref;
        int r;

        if ((r = kube_ref_of(object, &ref, e)) < 0)
                return r;
        r = kube_get(k, &ref, &live, e);
        if (r < 0 && r != -ENOENT)
                return r;
        return has_fields_of(live, object) ? 0 : kube_server_apply(k, object, true, NULL, e);
}
