#include "agent/state/manifests/set.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <openssl/evp.h>
#include <zlib.h>

#define SPLIT_IT "Apply large sets of CustomResourceDefinitions separately, with kubectl"

void manifest_set_done(struct manifest_set *s) {
        for (size_t i = 0; i < s->n; i++) {
                free(s->v[i].file);
                json_decref(s->v[i].object);
        }
        free(s->v);
        str_list_done(&s->input.warnings);
        str_list_done(&s->empty_files);
        secret_free_bytes(s->packed, s->packed_size);
        *s = (struct manifest_set){ 0 };
}

/* ---- names ---- */

static size_t group_length(const struct kube_ref *ref) {
        const char *slash = strchr(ref->api_version, '/');

        return slash ? (size_t)(slash - ref->api_version) : 0;
}

bool manifest_ref_is(const struct kube_ref *ref, const char *group, const char *kind) {
        return !strcmp(ref->kind, kind) && group_length(ref) == strlen(group) &&
               !strncmp(ref->api_version, group, strlen(group));
}

static const char *namespace_of(const struct kube_ref *ref) {
        return ref->namespace && *ref->namespace ? ref->namespace : "default";
}

bool manifest_ref_same(const struct kube_ref *a, const struct kube_ref *b) {
        return !strcmp(a->name, b->name) && !strcmp(a->kind, b->kind) &&
               !strcmp(namespace_of(a), namespace_of(b)) && group_length(a) == group_length(b) &&
               !strncmp(a->api_version, b->api_version, group_length(a));
}

const struct manifest *manifest_set_find(const struct manifest_set *s, const struct kube_ref *ref) {
        for (size_t i = 0; i < s->n; i++)
                if (manifest_ref_same(&s->v[i].ref, ref))
                        return &s->v[i];
        return NULL;
}

/* ---- adding objects ---- */

/* Adds an object, or replaces the one of that name if `replaces` is set or both are equal. */
static int put(struct manifest_set *s, const char *file, unsigned line, json_t *object, bool replaces,
               struct error *e) {
        struct manifest m = { .line = line }, *known;
        char subject[KUBE_SUBJECT_SIZE];

        if (kube_ref_of(object, &m.ref, NULL) < 0)
                return error_at(e, file, line, 0,
                                "the document lacks apiVersion, kind or metadata.name. Add them, or move the "
                                "file out of the manifests");
        known = (struct manifest *)manifest_set_find(s, &m.ref);
        kube_subject(&m.ref, subject);
        if (known && !replaces && !json_equal(known->object, object))
                return error_at(e, file, line, 0, "%s is also defined in %s:%u. Keep only one", subject,
                                known->file, known->line);
        if (!known && s->n == MANIFESTS_OBJECTS)
                return error_at(e, file, line, 0, "the manifests exceed the limit of %d objects",
                                MANIFESTS_OBJECTS);
        if (!known && !ARRAY_RESIZE(s->v, s->n + 1))
                return error_memory(e);
        if (!(m.file = strdup(file)))
                return error_memory(e);
        m.object = json_incref(object);
        if (known) {
                free(known->file);
                json_decref(known->object);
        }
        *(known ? known : &s->v[s->n++]) = m;
        return 0;
}

/* `helm template` prints every hook. Some would uninstall the application that the other objects install. */
static bool is_other_hook(const json_t *object) {
        const char *hook = json_text(json_at(object, "metadata", "annotations"), "helm.sh/hook");

        return *hook && !strstr(hook, "install") && !strstr(hook, "upgrade");
}

struct parsing {
        struct manifest_set *set;
        const char *file;
        bool has_objects;
};

static int on_document(void *userdata, json_t *document, unsigned line, struct error *e);

/* The items of a list from the API, such as a ConfigMapList, have no kind of their own. */
static int on_list(struct parsing *p, json_t *list, unsigned line, struct error *e) {
        const json_t *items = json_object_get(list, "items");
        const char *kind = json_text(list, "kind");
        int r = 0;

        if (items && !json_is_array(items) && !json_is_null(items))
                return error_at(e, p->file, line, 0, "items must be a list. Begin each object with \"- \"");
        for (size_t i = 0; r == 0 && i < json_array_size(items); i++) {
                json_t *item = json_array_get(items, i);

                if (strcmp(kind, "List") != 0 && !json_object_get(item, "kind") &&
                    !json_object_get(item, "apiVersion")) {
                        json_object_set_new(item, "kind", json_stringn(kind, strlen(kind) - strlen("List")));
                        json_object_set(item, "apiVersion", json_object_get(list, "apiVersion"));
                }
                r = on_document(p, item, line, e);
        }
        return r;
}

static int on_document(void *userdata, json_t *document, unsigned line, struct error *e) {
        static const char *const exported[] = { "uid", "resourceVersion", "creationTimestamp", "generation",
                                                "managedFields" };
        const json_t *items = json_object_get(document, "items");
        const char *kind = json_text(document, "kind");
        const json_t *namespace = json_at(document, "metadata", "namespace");
        struct parsing *p = userdata;

        if (!strcmp(kind, "List") || ((json_is_array(items) || json_is_null(items)) && strstr(kind, "List")))
                return on_list(p, document, line, e);
        p->has_objects = true;
        if (namespace && !json_is_string(namespace) && !json_is_null(namespace))
                return error_at(e, p->file, line, 0, "metadata.namespace must be a string. Quote it");
        if (!strcmp(kind, "Kustomization") &&
            strstr(json_text(document, "apiVersion"), "kustomize.config.k8s.io"))
                return error_at(e, p->file, line, 0,
                                "triarch does not run Kustomize. Use the output of `kubectl kustomize`");
        for (size_t i = 0; i < ARRAY_SIZE(exported); i++) /* as in the output of `kubectl get` */
                json_object_del(json_object_get(document, "metadata"), exported[i]);
        return is_other_hook(document) ? 0 : put(p->set, p->file, line, document, false, e);
}

int manifest_set_parse(struct manifest_set *s, const char *text, size_t size, const char *file,
                       struct error *e) {
        struct parsing p = { .set = s, .file = file };
        const int r = documents_read(&s->input, text, size, file, on_document, &p, e);

        if (r < 0 || p.has_objects)
                return r;
        documents_warn(&s->input, file, 1, "the file has no objects. Check the command that wrote it");
        return str_list_add(&s->empty_files, file) < 0 ? error_memory(e) : 0;
}

int manifest_set_merge(struct manifest_set *s, const struct manifest_set *from, struct error *e) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < from->n; i++)
                r = put(s, from->v[i].file, from->v[i].line, from->v[i].object, true, e);
        return r;
}

/* ---- the packed form ---- */

static void set_ref(struct manifest_set *s, const char *text, size_t size) {
        unsigned char hash[EVP_MAX_MD_SIZE] = { 0 };
        const size_t n = (size_t)snprintf(s->ref, sizeof s->ref, CONFIG_MANIFESTS_STORED);

        EVP_Digest(text, size, hash, NULL, EVP_sha256(), NULL);
        hex_encode(hash, (sizeof s->ref - n) / 2, s->ref + n);
        s->text_size = size;
}

int manifest_set_pack(struct manifest_set *s, struct error *e) {
        CLEANUP(jread_decref) json_t *list = json_array();
        CLEANUP(secret_freep) char *text = NULL;
        uLongf size = MANIFESTS_PACKED;
        int r;

        for (const struct manifest *m = s->v; m < s->v + s->n; m++)
                if (json_array_append_new(list, json_pack("{s:s, s:i, s:O}", "file", m->file, "line",
                                                          (int)m->line, "object", m->object)) < 0)
                        return error_at(e, m->file, 0, 0,
                                        "the file's name is not valid UTF-8. Rename the file");
        if (!(text = json_dumps(list, JSON_COMPACT | JSON_SORT_KEYS)))
                return error_memory(e);
        if (!(s->packed = malloc(MANIFESTS_PACKED)))
                return error_memory(e);
        s->packed_size = MANIFESTS_PACKED;
        r = strlen(text) > MANIFESTS_TEXT
                    ? Z_BUF_ERROR
                    : compress2(s->packed, &size, (const Bytef *)text, strlen(text), Z_BEST_COMPRESSION);
        if (r == Z_BUF_ERROR)
                return error_set(
                        e, EXIT_INPUT,
                        "the manifests exceed the limit of %d MiB, or %d KiB after compression. " SPLIT_IT,
                        MANIFESTS_TEXT >> 20, MANIFESTS_PACKED >> 10);
        if (r != Z_OK)
                return error_memory(e);
        s->packed_size = size;
        set_ref(s, text, strlen(text));
        return 0;
}

static json_t *inflate_list(const void *data, size_t size, struct manifest_set *s) {
        enum { RATIO_MAX = 1032 }; /* of deflate */
        uLongf n = size < MANIFESTS_TEXT / RATIO_MAX ? (size + 1) * RATIO_MAX : MANIFESTS_TEXT;
        char *text = malloc(n);
        json_t *list = NULL;

        if (text && uncompress((Bytef *)text, &n, data, size) == Z_OK) {
                list = jread_parse(text, n);
                set_ref(s, text, n);
        }
        secret_free_bytes(text, n);
        return list;
}

int manifest_set_unpack(const void *data, size_t size, const char *what, struct manifest_set *ret,
                        struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        int r = 0;

        *ret = (struct manifest_set){ 0 };
        list = inflate_list(data, size, ret);
        for (size_t i = 0; r == 0 && i < json_array_size(list); i++) {
                const json_t *entry = json_array_get(list, i);

                r = put(ret, json_text(entry, "file"), (unsigned)json_int(entry, "line"),
                        json_object_get(entry, "object"), false, e);
        }
        if (r < 0 || !json_is_array(list))
                return error_file(e, -EBADMSG, what, "the packed manifests are invalid");
        if (!(ret->packed = malloc(size)))
                return error_memory(e);
        memcpy(ret->packed, data, size);
        ret->packed_size = size;
        return 0;
}
