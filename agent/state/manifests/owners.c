#include "agent/state/manifests/owners.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/state/manifests/needs.h"
#include <errno.h>
#include <search.h>

/* Tenants write owner references, so each dimension has a limit. */
enum { RESULTS_MIB = 64, DEPTH_MAX = 12, SEARCH_S = 300 };

enum { ID_SIZE = 1024, NAMESPACE_SIZE = 256 };

#define METADATA "metadata{uid namespace name ownerReferences{apiVersion kind name uid}}"

/* ---- the results ---- */

/* The key is "SCOPE/ID", where the scope is a namespace, or "" for the cluster. The ID is one of these:
 *  - the UID of an owner. The text names one of its volumes.
 *  - a reference that was followed.
 *  - "" for a search that has run. The text is its error, or "". */
struct result {
        const char *key, *text;
        const struct manifest *user;
        char strings[];
};

static int compare(const void *a, const void *b) {
        return strcmp(((const struct result *)a)->key, ((const struct result *)b)->key);
}

static const struct result *result_find(const struct owners *o, const char *scope, const char *id) {
        char key[NAMESPACE_SIZE + ID_SIZE];
        struct result **found;

        snprintf(key, sizeof key, "%s/%s", scope, id);
        found = tfind(&(struct result){ .key = key }, &o->tree, compare);
        return found ? *found : NULL;
}

/* The first result of a key stays. */
static int result_add(struct owners *o, const char *scope, const char *id, const char *text,
                      const struct manifest *user, struct error *e) {
        const size_t key_size = strlen(scope) + strlen(id) + 2, text_size = strlen(text) + 1;
        struct result *x = malloc(sizeof *x + key_size + text_size), **stored;

        if (!x)
                return error_memory(e);
        snprintf(x->strings, key_size, "%s/%s", scope, id);
        x->key = x->strings;
        x->text = memcpy(x->strings + key_size, text, text_size);
        x->user = user;
        stored = tsearch(x, &o->tree, compare);
        if (stored && *stored == x)
                o->size += sizeof *x + key_size + text_size;
        else
                free(x);
        return stored ? 0 : error_memory(e);
}

void owners_done(struct owners *o) {
        tdestroy(TAKE_PTR(o->tree), free);
        o->size = 0;
}

/* ---- from one volume to its owners ---- */

struct search {
        struct owners *owners;
        const char *scope, *kind;
        struct waiting limit;
        struct owned_volume volume; /* the current one */
        int result;
        struct error *e;
};

static int check_limits(const struct search *s, unsigned depth) {
        const struct owners *o = s->owners;

        if (depth > DEPTH_MAX)
                return error_set(s->e, EXIT_FAILED, "%s has more than %d levels of owners", s->volume.subject,
                                 DEPTH_MAX);
        if (o->size > (size_t)RESULTS_MIB << 20)
                return error_set(s->e, EXIT_FAILED, "the list of owners exceeds %d MiB", RESULTS_MIB);
        if (wait_is_over(&s->limit))
                return error_set(s->e, EXIT_FAILED, "the search took more than %d seconds", SEARCH_S);
        return o->tick ? o->tick(o->userdata, s->e) : 0;
}

/* Leaves *ret NULL if the object does not exist, or cannot exist. */
static int look_up(const struct search *s, struct kube_ref *ref, char version[KUBE_SUBJECT_SIZE],
                   const char *fields, json_t **ret) {
        const int r = kube_any_find(s->owners->api, ref, version, fields, ret, s->e);
        const bool invalid_name = r == -EINVAL && s->e->status == EXIT_INPUT;

        return r == -ENOENT || r == -EOPNOTSUPP || invalid_name ? 0 : r;
}

static int climb(const struct search *s, const struct kube_ref *ref, const json_t *object, unsigned depth);

/* `uid` is "" for a Namespace or a definition, which its objects know only by name. */
static int visit(const struct search *s, struct kube_ref ref, const char *uid, unsigned depth) {
        CLEANUP(jread_decref) json_t *live = NULL;
        char version[KUBE_SUBJECT_SIZE], id[ID_SIZE];
        const char *live_uid;
        int r;

        /* The whole reference, so that a wrong one does not hide a correct one with the same UID. */
        snprintf(id, sizeof id, "%.64s %.320s %.64s %.64s %.256s", uid, ref.api_version, ref.kind,
                 ref.namespace, ref.name);
        if (result_find(s->owners, s->scope, id))
                return 0;
        if ((r = check_limits(s, depth)) < 0 ||
            (r = result_add(s->owners, s->scope, id, "", NULL, s->e)) < 0 ||
            (r = look_up(s, &ref, version, METADATA, &live)) < 0)
                return r;

        live_uid = manifest_metadata(live, "uid");
        if (!*live_uid || (*uid && strcmp(uid, live_uid) != 0))
                return 0;
        if ((r = result_add(s->owners, s->scope, live_uid, s->volume.subject, s->volume.user, s->e)) < 0)
                return r;
        return climb(s, &ref, live, depth);
}

static int visit_containers(const struct search *s, const struct kube_ref *ref, const char *namespace,
                            unsigned depth) {
        char name[KUBE_SUBJECT_SIZE];
        const struct kube_ref definition = { "apiextensions.k8s.io/v1", "CustomResourceDefinition", "",
                                             name };
        int r;

        if (*namespace) {
                if ((r = visit(s, (struct kube_ref){ "v1", "Namespace", "", namespace }, "", depth)) < 0)
                        return r;
        }
        return kube_any_definition(s->owners->api, ref, name) ? visit(s, definition, "", depth) : 0;
}

static int climb(const struct search *s, const struct kube_ref *ref, const json_t *object, unsigned depth) {
        const char *namespace = manifest_metadata(object, "namespace");
        const json_t *owner;
        size_t i;
        int r;

        json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner) {
                const struct kube_ref above = { json_text(owner, "apiVersion"), json_text(owner, "kind"),
                                                namespace, json_text(owner, "name") };

                if ((r = visit(s, above, json_text(owner, "uid"), depth + 1)) < 0)
                        return r;
        }
        /* No namespaced object can own a Namespace or a definition. */
        return *s->scope ? 0 : visit_containers(s, ref, namespace, depth + 1);
}

/* Kubernetes names such a claim POD-VOLUME, and makes the pod its only owner. */
static int is_ephemeral(const struct search *s, const json_t *claim, bool *ret) {
        const json_t *owners = json_at(claim, "metadata", "ownerReferences"), *volume;
        const json_t *owner = json_array_size(owners) == 1 ? json_array_get(owners, 0) : NULL;
        struct kube_ref ref = { json_text(owner, "apiVersion"), json_text(owner, "kind"),
                                manifest_metadata(claim, "namespace"), json_text(owner, "name") };
        const char *name = manifest_metadata(claim, "name");
        const size_t n = strlen(ref.name);
        CLEANUP(jread_decref) json_t *pod = NULL;
        char version[KUBE_SUBJECT_SIZE];
        int r;

        *ret = false;
        if (!manifest_ref_is(&ref, "", "Pod") || strncmp(name, ref.name, n) != 0 || name[n] != '-')
                return 0;
        if ((r = look_up(s, &ref, version, "spec{volumes{name ephemeral{}}}", &pod)) < 0)
                return r;
        volume = json_find(json_at(pod, "spec", "volumes"), "name", name + n + 1);
        *ret = json_object_get(volume, "ephemeral") != NULL;
        return 0;
}

static int trace_volume(struct search *s, const json_t *volume) {
        const struct kube_ref ref = { "v1", s->kind, manifest_metadata(volume, "namespace"),
                                      manifest_metadata(volume, "name") };
        const struct owners *o = s->owners;
        const bool in_searched_container = *ref.namespace && !*s->scope;
        bool ephemeral;
        int r;

        kube_subject(&ref, s->volume.subject);
        if ((r = check_limits(s, 0)) < 0)
                return r;
        if (!json_at(volume, "metadata", "ownerReferences") && !in_searched_container)
                return 0;
        if (o->needed_by && !(s->volume.user = needs_find_user(o->api, o->needed_by, &ref, volume)))
                return 0;
        if ((r = is_ephemeral(s, volume, &ephemeral)) < 0)
                return r;
        return ephemeral ? 0 : climb(s, &ref, volume, 0);
}

/* ---- the search ---- */

/* -ENOMEM is the only way to stop the list. */
static int on_volume(void *userdata, const json_t *volume, bool) {
        struct search *s = userdata;

        s->result = trace_volume(s, volume);
        return s->result < 0 ? -ENOMEM : 0;
}

static int search_kind(struct search *s, const char *kind) {
        const struct kube_query q = { .ref = { "v1", kind, s->scope, NULL },
                                      .fields = METADATA " spec{claimRef{namespace name}}" };
        struct error why;
        int r;

        s->kind = kind;
        r = kube_query_each(s->owners->api->kube, &q, on_volume, s, NULL, &why);
        if (r < 0 && s->result == 0)
                *s->e = why;
        return r;
}

/* Also records a failure, so that a broken API costs one timeout, and not one for each object. */
static int search_scope(struct owners *o, const char *scope, struct error *e) {
        struct error why;
        struct search s = {
                .owners = o, .scope = scope, .limit = wait_begin(SEARCH_S * UINT64_C(1000000), 0), .e = &why
        };
        int r = search_kind(&s, "PersistentVolumeClaim");

        /* The garbage collector ignores a namespaced owner of a cluster-scoped object. */
        if (r == 0 && !*scope)
                r = search_kind(&s, "PersistentVolume");
        return result_add(o, scope, "", r < 0 ? why.message : "", NULL, e);
}

int owners_find_volume(struct owners *o, const json_t *live, struct owned_volume *ret, struct error *e) {
        const char *scope = manifest_metadata(live, "namespace");
        const struct result *owner, *search;
        int r;

        *ret = (struct owned_volume){ 0 };
        if (!result_find(o, scope, "")) {
                if ((r = search_scope(o, scope, e)) < 0)
                        return r;
        }
        if ((owner = result_find(o, scope, manifest_metadata(live, "uid")))) {
                snprintf(ret->subject, sizeof ret->subject, "%s", owner->text);
                ret->user = owner->user;
                return 0;
        }
        search = result_find(o, scope, "");
        return search && *search->text ? error_set(e, EXIT_FAILED, "%s", search->text) : 0;
}
