#include "agent/machine/images/list.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/machine/bundle/manifest.h"
#include <errno.h>
#include <time.h>

#define NAME "triarch-images"
#define KEY  "images.json"
#define RBAC "rbac.authorization.k8s.io"
#define ROLE "triarch:images"

const struct kube_ref image_list_ref = { "v1", "ConfigMap", "kube-system", NAME };
static const char *const words[IMAGES_STATES] = { "waiting", "copying", "loading", "ready", "failed" };

void image_list_done(struct image_list *l) {
        free(l->v);
        *l = (struct image_list){ 0 };
}

struct listed_image *image_list_find(const struct image_list *l, const char *name) {
        for (size_t i = 0; i < l->n; i++)
                if (!strcmp(l->v[i].name, name))
                        return &l->v[i];
        return NULL;
}

int image_list_put(struct image_list *l, const struct listed_image *image, struct error *e) {
        struct listed_image *known = image_list_find(l, image->name);

        if (!known && l->n == IMAGE_LIST_MAX)
                return error_set(e, EXIT_INPUT,
                                 "the cluster can list at most %d images. Remove old ones with `triarch "
                                 "images remove`",
                                 IMAGE_LIST_MAX);
        if (!known && !ARRAY_RESIZE(l->v, l->n + 1))
                return error_memory(e);
        *(known ? known : &l->v[l->n++]) = *image;
        return 0;
}

void image_list_remove(struct image_list *l, struct listed_image *image) {
        memmove(image, image + 1, (size_t)(l->v + --l->n - image) * sizeof *image);
}

/* ---- the ConfigMap ---- */

static int invalid(int r, struct error *e) {
        if (r == -EPROTO)
                return error_file(e, r, "ConfigMap kube-system/" NAME,
                                  "its format is too new for this release. Upgrade triarch on this node");
        return error_file(e, -EBADMSG, "ConfigMap kube-system/" NAME,
                          "the list of images is invalid. Delete the ConfigMap, and add the archives again");
}

static void read_optional_digest(const json_t *o, const char *key, char ret[OCI_DIGEST]) {
        const char *text = json_text(o, key);

        snprintf(ret, OCI_DIGEST, "%s", oci_digest_valid(text) ? text : "");
}

static int read_image(const json_t *o, struct image_list *l, struct error *e) {
        struct listed_image image;
        const struct jread_field fields[] = {
                JFIELD_STRING("name", image.name),
                JFIELD_STRING("digest", image.digest),
                JFIELD_STRING("archive", image.archive),
                JFIELD_INT("archiveSize", &image.archive_size, 1, BUNDLE_MAX_FILE_SIZE),
                JFIELD_INT("diskSize", &image.disk_size, 0, 8 * BUNDLE_MAX_FILE_SIZE),
                { 0 },
        };
        char full[OCI_NAME];

        if (jread_object(o, fields, NULL) < 0 || !oci_digest_valid(image.digest) ||
            !oci_digest_valid(image.archive) || !oci_name_stored(image.name, full))
                return invalid(-EBADMSG, e);
        snprintf(image.name, sizeof image.name, "%s", full);
        read_optional_digest(o, "toc", image.toc);
        read_optional_digest(o, "bundled", image.bundled);
        return image_list_put(l, &image, e);
}

int image_list_parse(const char *text, size_t size, struct image_list *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *images;
        const struct jread_field fields[] = {
                JFIELD_STRING("architecture", ret->arch),
                JFIELD_ARRAY("images", &images, IMAGE_LIST_MAX),
                { 0 },
        };
        int r;

        *ret = (struct image_list){ 0 };
        if ((r = jread_object(o, fields, NULL)) < 0)
                return invalid(r, e);
        for (size_t i = 0; r == 0 && i < json_array_size(images); i++)
                r = read_image(json_array_get(images, i), ret, e);
        return r;
}

static void set_id(struct image_list *l, const json_t *map) {
        snprintf(l->id, sizeof l->id, "%s", json_text(json_object_get(map, "metadata"), "resourceVersion"));
}

/* A kubelet gets its permission with the first list at the latest. */
int image_list_load(struct kube *k, struct image_list *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *map = NULL;
        int r = kube_get(k, &image_list_ref, &map, e);
        const char *text = json_text(json_object_get(map, "data"), KEY);

        *ret = (struct image_list){ 0 };
        if (r < 0)
                return r == -ENOENT || r == -EPERM ? 0 : r;
        if ((r = image_list_parse(text, strlen(text), ret, e)) == 0)
                set_id(ret, map);
        return r;
}

json_t *image_list_roles(void) {
        /* clang-format off */
        return json_pack(
                "[{s:s, s:s, s:{s:s, s:s}, s:[{s:[s], s:[s], s:[s], s:[s, s, s]}]},"
                " {s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s}, s:[{s:s, s:s, s:s}]}]",
                "apiVersion", RBAC "/v1", "kind", "Role", "metadata", "namespace", "kube-system", "name", ROLE,
                "rules", "apiGroups", "", "resources", "configmaps", "resourceNames", NAME, "verbs", "get", "list", "watch",
                "apiVersion", RBAC "/v1", "kind", "RoleBinding", "metadata", "namespace", "kube-system", "name", ROLE,
                "roleRef", "apiGroup", RBAC, "kind", "Role", "name", ROLE,
                "subjects", "apiGroup", RBAC, "kind", "Group", "name", "system:nodes");
        /* clang-format on */
}

int image_list_allow(struct kube *k, struct error *e) {
        CLEANUP(jread_decref) json_t *objects = image_list_roles();
        int r = objects ? 0 : error_memory(e);

        for (size_t i = 0; r == 0 && i < json_array_size(objects); i++)
                r = admission_apply_if_changed(k, json_array_get(objects, i), e);
        return r;
}

/* The time gives a repeated command a new ID, so that it does not see the reports of the first. */
static char *render(const struct image_list *l) {
        CLEANUP(jread_decref)
        json_t *images = json_array(), *o = json_pack("{s:s, s:I, s:O}", "architecture", l->arch, "at",
                                                      (json_int_t)time(NULL), "images", images);

        for (const struct listed_image *x = l->v; x < l->v + l->n; x++)
                if (json_array_append_new(images,
                                          json_pack("{s:s, s:s, s:s, s:I, s:I, s:s*, s:s*}", "name", x->name,
                                                    "digest", x->digest, "archive", x->archive, "archiveSize",
                                                    (json_int_t)x->archive_size, "diskSize",
                                                    (json_int_t)x->disk_size, "toc", *x->toc ? x->toc : NULL,
                                                    "bundled", *x->bundled ? x->bundled : NULL)) < 0)
                        return NULL;
        return json_dumps(o, JSON_INDENT(1));
}

static int write_config_map(struct kube *k, json_t *map, bool exists, json_t **ret, struct error *e) {
        int r;

        if ((r = image_list_allow(k, e)) < 0)
                return r;
        if (exists)
                return kube_patch(k, &image_list_ref, KUBE_PATCH_MERGE, map, ret, e);
        return kube_create(k, map, ret, e);
}

int image_list_store(struct kube *k, struct image_list *l, struct error *e) {
        CLEANUP(freep) char *text = render(l);
        CLEANUP(jread_decref)
        json_t *stored = NULL,
               *map = json_pack("{s:s, s:s, s:{s:s, s:s, s:s*}, s:{s:s}}", "apiVersion", "v1", "kind",
                                image_list_ref.kind, "metadata", "namespace", image_list_ref.namespace,
                                "name", NAME, "resourceVersion", *l->id ? l->id : NULL, "data", KEY, text);
        int r;

        if (!map)
                return error_memory(e);
        r = write_config_map(k, map, *l->id != '\0', &stored, e);
        if (r == 0)
                set_id(l, stored);
        return r == -EEXIST ? -EBUSY : r;
}

/* ---- the reports ---- */

const char *image_state_word(enum image_state s) {
        return words[s];
}

/* A kubelet can write anything on its own Node. */
void image_report_read(const json_t *node, const struct image_list *l, struct image_report *ret) {
        const char *text = json_text(json_at(node, "metadata", "annotations"), IMAGE_REPORT);
        CLEANUP(jread_decref) json_t *o = jread_parse(text, strlen(text));

        *ret = (struct image_report){ 0 };
        if (strcmp(json_text(o, "list"), l->id) != 0)
                return;
        for (enum image_state s = 0; s < IMAGES_STATES; s++)
                if (!strcmp(json_text(o, "state"), words[s]))
                        ret->state = s;
        snprintf(ret->why, sizeof ret->why, "%s", json_text(o, "why"));
        clean_blank(ret->why);
}

int image_report_write(struct kube *k, const char *node, const struct image_list *l,
                       const struct image_report *report, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:s, s:s, s:s}", "list", l->id, "state", words[report->state], "why",
                              report->why);
        CLEANUP(freep) char *text = json_dumps(o, JSON_COMPACT);
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", IMAGE_REPORT, text);

        return patch ? kube_patch(k, &(struct kube_ref){ "v1", "Node", NULL, node }, KUBE_PATCH_MERGE, patch,
                                  NULL, e)
                     : error_memory(e);
}
