#include "agent/base/clients/kube_any.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include <errno.h>

void kube_any_done(struct kube_any *a) {
        json_decref(TAKE_PTR(a->discovery));
}

/* A webhook that is down gives HTTP 500 for each of many objects, so a request is retried only once. */
static int exchange(struct kube_any *a, const struct kube_request *q, struct kube_reply *reply, json_t **ret,
                    struct error *e) {
        int r;

        a->kube->extra_tries = KUBE_EXTRA_TRIES - 1;
        r = kube_call(a->kube, q, reply, e);
        a->kube->extra_tries = 0;
        if (r < 0)
                return r;
        if (reply->status / 100 != 2)
                return kube_status_error(a->kube->server, q->subject, reply, e);
        if (ret && !(*ret = kube_reply_json(reply)))
                return error_file(e, -EBADMSG, NULL, "%s: the response is not JSON", q->subject);
        return 0;
}

static int request(struct kube_any *a, const struct kube_request *q, json_t **ret, struct error *e) {
        CLEANUP(kube_reply_done) struct kube_reply reply = { 0 };

        return exchange(a, q, &reply, ret, e);
}

static bool is_api_version(const char *s) {
        const char *slash = strchr(s, '/');

        return *s && strlen(s) < 320 && !s[strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789-./")] &&
               slash == strrchr(s, '/') && !strstr(s, "..") && *s != '/' && (!slash || slash[1]);
}

static const char *root_of(const char *api_version) {
        return strchr(api_version, '/') ? "apis" : "api";
}

static int discover(struct kube_any *a, const char *api_version, const char *subject, json_t **ret,
                    struct error *e) {
        json_t *list = NULL;
        char path[KUBE_PATH_SIZE];
        int r;

        if ((*ret = json_object_get(a->discovery, api_version)) || !is_api_version(api_version))
                return 0;
        snprintf(path, sizeof path, "/%s/%s", root_of(api_version), api_version);
        r = request(a, &(struct kube_request){ .method = "GET", .path = path, .subject = subject }, &list, e);
        if (r < 0 && r != -ENOENT)
                return r;
        if (!a->discovery)
                a->discovery = json_object();
        *ret = list ? list : json_object();
        return json_object_set_new(a->discovery, api_version, *ret) < 0 ? error_memory(e) : 0;
}

static const json_t *resource_of(const json_t *list, const char *kind) {
        const json_t *resource;
        size_t i;

        json_array_foreach(json_object_get(list, "resources"), i, resource) {
                if (!strcmp(json_text(resource, "kind"), kind) && !strchr(json_text(resource, "name"), '/'))
                        return resource;
        }
        return NULL;
}

struct place {
        char path[2 * KUBE_PATH_SIZE], subject[KUBE_SUBJECT_SIZE];
};

/* Names of some kinds, such as roles, may contain any character. */
static void append_segment(struct place *p, const char *segment) {
        char *escaped = curl_easy_escape(NULL, segment, 0);
        size_t n = strlen(p->path);

        snprintf(p->path + n, sizeof p->path - n, "/%s", escaped ? escaped : "%00");
        curl_free(escaped);
}

static bool is_segment(const char *s) {
        return *s && strlen(s) < 254 && !strchr(s, '/') && strcmp(s, ".") != 0 && strcmp(s, "..") != 0;
}

static int locate(struct kube_any *a, const struct kube_ref *ref, struct place *ret, struct error *e) {
        const char *namespace = ref->namespace && *ref->namespace ? ref->namespace : "default";
        const json_t *resource;
        json_t *list;
        int r;

        kube_subject(ref, ret->subject);
        if (!is_segment(namespace) || (ref->name && !is_segment(ref->name)))
                return error_set(e, EXIT_INPUT, "%s: invalid name or namespace", ret->subject);
        if ((r = discover(a, ref->api_version, ret->subject, &list, e)) < 0)
                return r;
        if (!(resource = resource_of(list, ref->kind)))
                return error_file(e, -EOPNOTSUPP, NULL,
                                  "%s: the cluster has no kind %s in API version %s. Check both, or add the "
                                  "CustomResourceDefinition",
                                  ret->subject, ref->kind, ref->api_version);
        snprintf(ret->path, sizeof ret->path, "/%s/%s", root_of(ref->api_version), ref->api_version);
        if (json_flag(resource, "namespaced")) {
                append_segment(ret, "namespaces");
                append_segment(ret, namespace);
        }
        append_segment(ret, json_text(resource, "name"));
        if (ref->name)
                append_segment(ret, ref->name);
        return 0;
}

static int get_fields(struct kube_any *a, const struct kube_ref *ref, const char *fields, json_t **ret,
                      struct error *e) {
        struct place p;
        const struct kube_request q = {
                .method = "GET", .path = p.path, .subject = p.subject, .fields = fields
        };
        int r = locate(a, ref, &p, e);

        return r < 0 ? r : request(a, &q, ret, e);
}

int kube_any_get(struct kube_any *a, const struct kube_ref *ref, json_t **ret, struct error *e) {
        return get_fields(a, ref, NULL, ret, e);
}

int kube_any_find(struct kube_any *a, struct kube_ref *ref, char version[KUBE_SUBJECT_SIZE],
                  const char *fields, json_t **ret, struct error *e) {
        int r = get_fields(a, ref, fields, ret, e);

        if (r != -EOPNOTSUPP)
                return r;
        if ((r = kube_any_preferred(a, ref->api_version, version, e)) < 0)
                return r;
        ref->api_version = version;
        return get_fields(a, ref, fields, ret, e);
}

bool kube_any_definition(const struct kube_any *a, const struct kube_ref *ref, char ret[KUBE_SUBJECT_SIZE]) {
        const json_t *resource = resource_of(json_object_get(a->discovery, ref->api_version), ref->kind);

        snprintf(ret, KUBE_SUBJECT_SIZE, "%s.%.*s", json_text(resource, "name"),
                 (int)strcspn(ref->api_version, "/"), ref->api_version);
        /* The group of a custom resource has a dot. */
        return resource && strchr(ref->api_version, '.');
}

static int list_items(struct kube_any *a, const struct place *p, const char *accept, json_t **ret,
                      struct error *e) {
        const struct kube_request q = {
                .method = "GET", .path = p->path, .subject = p->subject, .accept = accept
        };
        CLEANUP(jread_decref) json_t *list = NULL;
        int r = request(a, &q, &list, e);

        if (r == 0)
                *ret = json_incref(json_object_get(list, "items"));
        return r;
}

int kube_any_list(struct kube_any *a, const struct kube_ref *ref, json_t **ret, struct error *e) {
        struct place p;
        int r = locate(a, ref, &p, e);

        return r < 0 ? r : list_items(a, &p, NULL, ret, e);
}

int kube_any_list_metadata(struct kube_any *a, const struct kube_ref *ref, const char *label, json_t **ret,
                           struct error *e) {
        struct place p;
        int r = locate(a, ref, &p, e);

        if (r < 0)
                return r;
        text_append(p.path, sizeof p.path, "?labelSelector=%s", label);
        return list_items(a, &p, "Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1",
                          ret, e);
}

static int locate_write(struct kube_any *a, const struct kube_ref *ref, bool dry_run, struct place *ret,
                        struct error *e) {
        int r = locate(a, ref, ret, e);

        if (r == 0)
                text_append(ret->path, sizeof ret->path, "?fieldManager=%s%s", a->manager,
                            dry_run ? "&dryRun=All" : "");
        return r;
}

int kube_any_patch(struct kube_any *a, const struct kube_ref *ref, const json_t *patch, bool dry_run,
                   struct error *e) {
        CLEANUP(secret_freep) char *body = json_dumps(patch, JSON_COMPACT);
        struct place p;
        const struct kube_request q = { .method = "PATCH",
                                        .path = p.path,
                                        .content_type = "application/merge-patch+json",
                                        .body = body,
                                        .subject = p.subject };
        int r = body ? locate_write(a, ref, dry_run, &p, e) : error_memory(e);

        return r < 0 ? r : request(a, &q, NULL, e);
}

/* The first request is not forced, because only a refusal names the conflicts. */
int kube_any_apply(struct kube_any *a, const json_t *object, bool dry_run, json_t **ret,
                   struct kube_remarks *ret_remarks, struct error *e) {
        CLEANUP(secret_freep) char *body = json_dumps(object, JSON_COMPACT);
        CLEANUP(kube_reply_done) struct kube_reply reply = { 0 };
        struct kube_ref ref;
        struct place p;
        const struct kube_request q = { .method = "PATCH",
                                        .path = p.path,
                                        .content_type = "application/apply-patch+yaml",
                                        .body = body,
                                        .subject = p.subject,
                                        .warnings = ret_remarks->warnings,
                                        .warnings_size = sizeof ret_remarks->warnings };
        int r;

        *ret_remarks = (struct kube_remarks){ 0 };
        if (!body)
                return error_memory(e);
        if ((r = kube_ref_of(object, &ref, e)) < 0 || (r = locate_write(a, &ref, dry_run, &p, e)) < 0)
                return r;
        r = exchange(a, &q, &reply, ret, e);
        if (kube_status_conflicts(&reply, ret_remarks->conflicts, sizeof ret_remarks->conflicts)) {
                text_append(p.path, sizeof p.path, "&force=true");
                r = request(a, &q, ret, e);
        }
        /* The API server reports a mismatch with the schema as its own failure. */
        return r == -EAGAIN && strstr(e->message, "failed to create typed patch object") ? -EINVAL : r;
}

static int delete_at(struct kube_any *a, const struct place *p, const char *uid, struct error *e) {
        CLEANUP(jread_decref)
        json_t *options =
                json_pack("{s:s, s:{s:s}}", "propagationPolicy", "Background", "preconditions", "uid", uid);
        CLEANUP(freep) char *body = json_dumps(options, JSON_COMPACT);

        if (!body)
                return error_memory(e);
        return request(a,
                       &(struct kube_request){ .method = "DELETE",
                                               .path = p->path,
                                               .content_type = "application/json",
                                               .body = body,
                                               .subject = p->subject },
                       NULL, e);
}

int kube_any_delete(struct kube_any *a, const struct kube_ref *ref, const char *uid, struct error *e) {
        struct place p;
        int r = locate(a, ref, &p, e);

        return r < 0 ? r : delete_at(a, &p, uid, e);
}

int kube_delete_uid(struct kube *k, const struct kube_ref *ref, const char *uid, struct error *e) {
        struct place p;
        int r;

        kube_subject(ref, p.subject);
        if (!ref->name || !*ref->name) /* the path would be that of the whole collection */
                return error_set(e, EXIT_INPUT, "%s: the object name is missing", p.subject);
        if ((r = kube_path(ref, p.path, e)) < 0)
                return r;
        return delete_at(&(struct kube_any){ .kube = k }, &p, uid, e);
}

int kube_any_preferred(struct kube_any *a, const char *api_version, char ret[KUBE_SUBJECT_SIZE],
                       struct error *e) {
        CLEANUP(jread_decref) json_t *group = NULL;
        char path[KUBE_PATH_SIZE];
        int r = -ENOENT;

        snprintf(path, sizeof path, "/apis/%.*s", (int)strcspn(api_version, "/"), api_version);
        if (is_api_version(api_version) && strchr(api_version, '/'))
                r = request(a, &(struct kube_request){ .method = "GET", .path = path, .subject = path },
                            &group, e);
        if (r < 0)
                return r == -ENOENT ? -EOPNOTSUPP : r;
        snprintf(ret, KUBE_SUBJECT_SIZE, "%s",
                 json_text(json_object_get(group, "preferredVersion"), "groupVersion"));
        return 0;
}
