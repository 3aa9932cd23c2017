/* The API verbs. Each one sends a request and parses the response. */
#include "agent/base/clients/kube_priv.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <stdarg.h>

static int no_memory(const char *subject, struct error *e) {
        error_set(e, EXIT_FAILED, "%s: out of memory", subject);
        return -ENOMEM;
}

/* Parses the response as a JSON object. */
static int parse(const struct kube *k, const char *subject, const struct kube_reply *reply, json_t **ret,
                 struct error *e) {
        CLEANUP(jread_decref) json_t *object = kube_reply_json(reply);

        if (!json_is_object(object)) {
                error_set(e, EXIT_FAILED, "%s: the response from %s is not a JSON object: \"%.*s\"", subject,
                          k->server, (int)strnlen(reply->body, 120), reply->body);
                return -EBADMSG;
        }
        *ret = TAKE_PTR(object);
        return 0;
}

static int request(struct kube *k, const struct kube_request *q, json_t **ret, struct error *e) {
        CLEANUP(kube_reply_done) struct kube_reply reply = { 0 };
        int r;

        if ((r = kube_call(k, q, &reply, e)) < 0)
                return r;
        if (reply.status < 200 || reply.status > 299)
                return kube_status_error(k->server, q->subject, &reply, e);
        return ret ? parse(k, q->subject, &reply, ret, e) : 0;
}

/* The method and target of a request. */
struct target {
        const char *method;
        char path[KUBE_PATH_SIZE], subject[KUBE_SUBJECT_SIZE];
};

/* Sends a request with an optional body (NULL: none). The serialized body is wiped afterwards, because it
 * may contain a Secret. */
static int send_to(struct kube *k, const struct target *to, const char *content_type, const json_t *body,
                   json_t **ret, struct error *e) {
        CLEANUP(secret_freep) char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;

        if (body && !text)
                return no_memory(to->subject, e);
        return request(k,
                       &(struct kube_request){ .method = to->method,
                                               .path = to->path,
                                               .content_type = content_type,
                                               .body = text,
                                               .subject = to->subject },
                       ret, e);
}

/* Builds the path of one object or of its collection, and appends the query. */
static int address(const struct kube_ref *ref, bool collection, const char *query, struct target *ret,
                   struct error *e) {
        struct kube_ref to = *ref;
        int r;

        kube_subject(ref, ret->subject);
        if (!collection && !(ref->name && *ref->name))
                return error_set(e, EXIT_INPUT, "%s: the object name is missing", ret->subject);
        if ((r = kube_path(&to, ret->path, e)) < 0)
                return r;
        if (collection) {
                to.name = NULL;
                if ((r = kube_path(&to, ret->path, e)) < 0)
                        return r;
        }
        text_append(ret->path, KUBE_PATH_SIZE, "%s", query);
        return 0;
}

int kube_get(struct kube *k, const struct kube_ref *ref, json_t **ret, struct error *e) {
        struct target to = { .method = "GET" };
        int r = address(ref, false, "", &to, e);

        return r < 0 ? r : send_to(k, &to, NULL, NULL, ret, e);
}

int kube_request_token(struct kube *k, const struct kube_ref *account, unsigned seconds, char **ret,
                       struct error *e) {
        CLEANUP(jread_decref) json_t *reply = NULL, *body = NULL;
        struct target to = { .method = "POST" };
        int r = address(account, false, "/token", &to, e);

        body = json_pack("{s:s, s:s, s:{s:I}}", "apiVersion", "authentication.k8s.io/v1", "kind",
                         "TokenRequest", "spec", "expirationSeconds", (json_int_t)seconds);
        if (!body)
                return no_memory(account->kind, e);
        if (r < 0 || (r = send_to(k, &to, "application/json", body, &reply, e)) < 0)
                return r;
        *ret = strdup(json_text(json_object_get(reply, "status"), "token"));
        return *ret ? 0 : no_memory(to.subject, e);
}

int kube_approve(struct kube *k, const json_t *csr, const char *reason, const char *message,
                 struct error *e) {
        const json_t *metadata = json_object_get(csr, "metadata");
        const struct kube_ref ref = { "certificates.k8s.io/v1", "CertificateSigningRequest", NULL,
                                      json_text(metadata, "name") };
        CLEANUP(jread_decref)
        json_t *body = json_pack("{s:{s:s}, s:{s:[{s:s, s:s, s:s, s:s}]}}", "metadata", "resourceVersion",
                                 json_text(metadata, "resourceVersion"), "status", "conditions", "type",
                                 "Approved", "status", "True", "reason", reason, "message", message);
        struct target to = { .method = "PATCH" };
        int r = body ? address(&ref, false, "/approval", &to, e) : no_memory(ref.kind, e);

        return r < 0 ? r : send_to(k, &to, "application/merge-patch+json", body, NULL, e);
}

int kube_evict(struct kube *k, const struct kube_ref *pod, struct error *e) {
        CLEANUP(jread_decref)
        json_t *body = json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "policy/v1", "kind", "Eviction",
                                 "metadata", "namespace", pod->namespace, "name", pod->name);
        struct target to = { .method = "POST" };
        int r = body ? address(pod, false, "/eviction", &to, e) : no_memory(pod->kind, e);

        return r < 0 ? r : send_to(k, &to, "application/json", body, NULL, e);
}

int kube_delete_now(struct kube *k, const struct kube_ref *ref, struct error *e) {
        struct target to = { .method = "DELETE" };
        int r = address(ref, false, "?gracePeriodSeconds=0&propagationPolicy=Background", &to, e);

        return r < 0 ? r : send_to(k, &to, NULL, NULL, NULL, e);
}

int kube_delete(struct kube *k, const struct kube_ref *ref, struct error *e) {
        struct target to = { .method = "DELETE" };
        int r = address(ref, false, "", &to, e);

        return r < 0 ? r : send_to(k, &to, NULL, NULL, NULL, e);
}

#define STRICT "fieldManager=" KUBE_FIELD_MANAGER "&fieldValidation=Strict"

int kube_create(struct kube *k, const json_t *object, json_t **ret, struct error *e) {
        struct target to = { .method = "POST" };
        struct kube_ref ref;
        int r;

        if ((r = kube_ref_of(object, &ref, e)) < 0 || (r = address(&ref, true, "?" STRICT, &to, e)) < 0)
                return r;
        return send_to(k, &to, "application/json", object, ret, e);
}

int kube_patch(struct kube *k, const struct kube_ref *ref, enum kube_patch how, const json_t *patch,
               json_t **ret, struct error *e) {
        static const char *const types[] = {
                [KUBE_PATCH_STRATEGIC] = "application/strategic-merge-patch+json",
                [KUBE_PATCH_MERGE] = "application/merge-patch+json",
                [KUBE_PATCH_JSON] = "application/json-patch+json",
        };
        struct target to = { .method = "PATCH" };
        int r = address(ref, false, "?" STRICT, &to, e);

        return r < 0 ? r : send_to(k, &to, types[how], patch, ret, e);
}

int kube_try_rewrite(struct kube *k, const struct kube_ref *ref, struct error *e) {
        CLEANUP(jread_decref) json_t *nothing = json_object();
        struct target to = { .method = "PATCH" };
        int r = address(ref, false, "?dryRun=All&" STRICT, &to, e);

        return r < 0 ? r : send_to(k, &to, "application/merge-patch+json", nothing, NULL, e);
}

int kube_patch_status(struct kube *k, const struct kube_ref *ref, const json_t *patch, struct error *e) {
        struct target to = { .method = "PATCH" };
        int r = address(ref, false, "/status?" STRICT, &to, e);

        return r < 0 ? r : send_to(k, &to, "application/strategic-merge-patch+json", patch, NULL, e);
}

int kube_server_apply(struct kube *k, const json_t *object, bool force, json_t **ret, struct error *e) {
        struct target to = { .method = "PATCH" };
        struct kube_ref ref;
        int r;

        if ((r = kube_ref_of(object, &ref, e)) < 0 ||
            (r = address(&ref, false, force ? "?" STRICT "&force=true" : "?" STRICT, &to, e)) < 0)
                return r;
        return send_to(k, &to, "application/apply-patch+yaml", object, ret, e); /* JSON is YAML */
}

int kube_ref_of(const json_t *object, struct kube_ref *ret, struct error *e) {
        *ret = (struct kube_ref){ .api_version = kube_string(object, "apiVersion", NULL),
                                  .kind = kube_string(object, "kind", NULL),
                                  .namespace = kube_string(object, "metadata", "namespace", NULL),
                                  .name = kube_string(object, "metadata", "name", NULL) };
        if (!ret->api_version || !ret->kind)
                return error_set(e, EXIT_INPUT, "an object has no apiVersion or no kind");
        if (!ret->name)
                return error_set(e, EXIT_INPUT, "an object of kind %s has no metadata.name", ret->kind);
        return 0;
}

const char *kube_string(const json_t *object, ...) {
        const char *key;
        va_list ap;

        va_start(ap, object);
        while ((key = va_arg(ap, const char *)))
                object = json_object_get(object, key);
        va_end(ap);
        return json_string_value(object);
}

const json_t *kube_condition(const json_t *object, const char *type) {
        return json_find(json_at(object, "status", "conditions"), "type", type);
}
