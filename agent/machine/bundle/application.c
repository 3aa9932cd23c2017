#include "agent/machine/bundle/application.h"
#include "agent/base/common/progress.h"
#include "agent/state/manifests/image_search.h"
#include <errno.h>
#include <fnmatch.h>

enum { NOTES_MAX = 1000 };

void application_done(struct application *a) {
        str_list_done(&a->images);
        str_list_done(&a->likely);
        str_list_done(&a->origins);
        str_list_done(&a->skipped);
        str_list_done(&a->matched);
        str_list_done(&a->warnings);
}

/* The runtime drops the tag of a name that also has a digest. */
static bool runtime_name(const char *name, char ret[OCI_NAME]) {
        char *at, *tag;

        if (!oci_name_full(name, ret))
                return false;
        at = strchr(ret, '@');
        tag = strchr(strrchr(ret, '/'), ':');
        if (at && tag && tag < at)
                memmove(tag, at, strlen(at) + 1);
        return true;
}

static int add_once(struct str_list *list, const char *text, struct error *e) {
        if (str_list_has(list, text))
                return 0;
        return str_list_add(list, text) < 0 ? error_memory(e) : 0;
}

int application_add_image(struct application *a, const char *name, struct error *e) {
        char full[OCI_NAME];

        if (!runtime_name(name, full))
                return error_set(
                        e, EXIT_INPUT,
                        "--image: \"%.200s\" is not a valid image name. Use the form REGISTRY/NAME:TAG",
                        name);
        return add_once(&a->images, full, e);
}

/* ---- manifests ---- */

struct collection {
        struct application *application;
        struct error *e;
};

static const char *find_skip(const struct str_list *skipped, const char *written, const char *full) {
        char expanded[OCI_NAME];

        for (size_t i = 0; i < skipped->n; i++) {
                const char *pattern = skipped->items[i];

                if (!strcmp(pattern, written) || fnmatch(pattern, written, 0) == 0 ||
                    fnmatch(pattern, full, 0) == 0)
                        return pattern;
                if (runtime_name(pattern, expanded) && !strcmp(expanded, full))
                        return pattern;
        }
        return NULL;
}

static int warn(const struct collection *c, const struct image_use *use, const char *problem) {
        const struct manifest *m = use->in;
        char text[1024];

        if (c->application->warnings.n == NOTES_MAX)
                return 0;
        snprintf(text, sizeof text, "%.300s:%u: %.64s %.200s: \"%.200s\" %s", m->file, m->line, m->ref.kind,
                 m->ref.name, use->name, problem);
        return add_once(&c->application->warnings, text, c->e);
}

/* A custom resource may only look like a pod, as the patterns of a policy do. Its group has a dot. */
static int reject_name(const struct collection *c, const struct image_use *use) {
        const struct manifest *m = use->in;

        if (strchr(m->ref.api_version, '.'))
                return warn(c, use, "is not an image name, so it is skipped");
        return error_at(c->e, m->file, m->line, 0,
                        "%s %s: \"%.200s\" is not a valid image name. Correct it, or use --skip-image",
                        m->ref.kind, m->ref.name, use->name);
}

static bool is_latest(const char *name) {
        char full[OCI_NAME];
        const char *tag = oci_name_full(name, full) ? strpbrk(strrchr(full, '/'), ":@") : "";

        return !strcmp(tag, ":latest") || !strncmp(tag, ":latest@", strlen(":latest@"));
}

static int check_pull_policy(const struct collection *c, const struct image_use *use) {
        if (!strcmp(use->pull_policy, "Always"))
                return warn(c, use,
                            "has the pull policy Always, so it cannot start offline. Set imagePullPolicy: "
                            "IfNotPresent");
        if (!use->likely && !*use->pull_policy && is_latest(use->name))
                return warn(c, use,
                            "cannot start offline, because the pull policy of the tag latest defaults to "
                            "Always. Set imagePullPolicy: IfNotPresent");
        return 0;
}

static int add_likely(const struct collection *c, const struct manifest *m, const char *full) {
        struct application *a = c->application;
        char origin[600];

        if (a->likely.n == NOTES_MAX || str_list_has(&a->likely, full))
                return 0;
        snprintf(origin, sizeof origin, "%.300s:%u: %.64s %.200s", m->file, m->line, m->ref.kind,
                 m->ref.name);
        return str_list_add(&a->origins, origin) < 0 || str_list_add(&a->likely, full) < 0
                       ? error_memory(c->e)
                       : 0;
}

static int on_use(void *userdata, const struct image_use *use) {
        const struct collection *c = userdata;
        struct application *a = c->application;
        char full[OCI_NAME];
        const bool valid = runtime_name(use->name, full);
        const char *skip = find_skip(&a->skipped, use->name, valid ? full : use->name);
        int r;

        if (skip)
                return add_once(&a->matched, skip, c->e);
        if (!valid)
                return use->likely ? 0 : reject_name(c, use);
        if ((r = check_pull_policy(c, use)) < 0)
                return r;
        return use->likely ? add_likely(c, use->in, full) : add_once(&a->images, full, c->e);
}

int application_add_manifests(struct application *a, const struct manifest_set *set, struct error *e) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < set->n; i++) {
                a->has_operator |=
                        manifest_ref_is(&set->v[i].ref, "apiextensions.k8s.io", "CustomResourceDefinition");
                r = image_search(&set->v[i], on_use, &(struct collection){ a, e });
        }
        return r;
}

/* ---- the bundle ---- */

int application_mark(const struct application *a, struct bundle *b, struct error *e) {
        json_t *image;
        size_t i;

        json_decref(b->application_images);
        b->application_images = json_array();
        json_array_foreach(b->images, i, image) {
                const char *name = json_string_value(image);

                if (!str_list_has(&a->images, name) && !str_list_has(&a->likely, name))
                        continue;
                if (json_array_append(b->application_images, image) < 0)
                        return error_memory(e);
        }
        return 0;
}

static size_t repository_length(const char *name) {
        const char *last = strrchr(name, '/');

        return last ? (size_t)(last - name) + strcspn(last, ":@") : 0;
}

bool application_has_image(const struct bundle *b, const struct str_list *cluster, const char *name) {
        const size_t n = repository_length(name);

        for (size_t i = 0; i < json_array_size(b->application_images); i++) {
                const char *named = json_string_value(json_array_get(b->application_images, i));

                if (named && !strcmp(named, name))
                        return true;
        }
        for (size_t i = 0; i < cluster->n; i++)
                if (repository_length(cluster->items[i]) == n && !strncmp(cluster->items[i], name, n))
                        return false;
        return true;
}

void application_warn(const struct application *a, const struct bundle *b) {
        bool lacks = false;

        for (size_t i = 0; i < a->warnings.n; i++)
                progress_print("[bundle] warning: %s", a->warnings.items[i]);
        for (size_t i = 0; i < a->skipped.n; i++)
                if (!str_list_has(&a->matched, a->skipped.items[i]))
                        progress_print("[bundle] warning: --skip-image %s skips no image of the manifests",
                                       a->skipped.items[i]);
        for (size_t i = 0; i < a->likely.n; i++) {
                const char *name = a->likely.items[i];

                if (bundle_has_image(b, name) || str_list_has(&a->images, name))
                        continue;
                progress_print("[bundle] warning: %s probably needs the image %s, which the bundle lacks",
                               a->origins.items[i], name);
                lacks = true;
        }
        if (lacks)
                progress_print(
                        "[bundle] add each of these images with --image, or dismiss it with --skip-image");
        if (a->has_operator)
                progress_print("[bundle] note: an operator may have default images that no manifest names. "
                               "Check its documentation, and add them with --image");
}
