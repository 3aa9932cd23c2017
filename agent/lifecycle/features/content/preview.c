#include "agent/lifecycle/features/content/preview.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/diff.h"
#include "agent/base/util/file.h"
#include "agent/state/manifests/inventory.h"
#include "agent/state/manifests/object.h"
#include <errno.h>

enum { DIFF_MAX = 64 * 1024, FINDINGS_MAX = 10, CALL_MS = 30000 };

static bool changes(const struct manifest_set *from, const struct manifest *m) {
        const struct manifest *old = manifest_set_find(from, &m->ref);

        return !old || !json_equal(old->object, m->object);
}

static void print_object(FILE *f, char sign, const struct kube_ref *ref, const char *remark) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(ref, subject);
        clean_line(f, "%c %s%s", sign, subject, remark);
}

static void print_changed(const struct manifest *old, const struct manifest *m, FILE *f) {
        CLEANUP(secret_freep)
        char *a = json_dumps(old->object, JSON_INDENT(1) | JSON_SORT_KEYS | JSON_ENSURE_ASCII),
             *b = json_dumps(m->object, JSON_INDENT(1) | JSON_SORT_KEYS | JSON_ENSURE_ASCII);

        if (manifest_ref_is(&m->ref, "", "Secret"))
                print_object(f, '~', &m->ref, " (values are not shown)");
        else if (!a || !b || strlen(a) + strlen(b) > DIFF_MAX)
                print_object(f, '~', &m->ref, " (too large to show)");
        else {
                print_object(f, '~', &m->ref, "");
                diff_print(f, "    ", a, b);
        }
}

void content_print_changes(const struct manifest_set *from, const struct manifest_set *to, FILE *f) {
        for (const struct manifest *m = to->v; m < to->v + to->n; m++) {
                const struct manifest *old = manifest_set_find(from, &m->ref);

                if (!old)
                        print_object(f, '+', &m->ref, "");
                else if (changes(from, m))
                        print_changed(old, m, f);
        }
        for (const struct manifest *m = from->v; m < from->v + from->n; m++)
                if (!manifest_set_find(to, &m->ref))
                        print_object(f, '-', &m->ref,
                                     manifest_is_protected(&m->ref, m->object)
                                             ? " (kept until `triarch manifests apply --prune`)"
                                             : " (pruned if triarch created it)");
}

/* A dry run cannot judge an object whose namespace or definition comes with the same change. */
static bool depends_on_change(const struct manifest_set *from, const struct manifest_set *to,
                              const struct manifest *m) {
        for (const struct manifest *x = to->v; x < to->v + to->n; x++) {
                const json_t *spec = json_object_get(x->object, "spec");

                if (manifest_ref_is(&x->ref, "", "Namespace") && m->ref.namespace &&
                    !strcmp(x->ref.name, m->ref.namespace) && !manifest_set_find(from, &x->ref))
                        return true;
                if (manifest_ref_is(&x->ref, "apiextensions.k8s.io", "CustomResourceDefinition") &&
                    manifest_ref_is(&m->ref, json_text(spec, "group"),
                                    json_text(json_object_get(spec, "names"), "kind")) &&
                    changes(from, x))
                        return true;
        }
        return false;
}

/* Only an invalid object blocks the change. Any other failure may be gone by the time it is applied. */
static void dry_run(struct kube *k, const struct manifest_set *from, const struct manifest_set *to,
                    json_t *findings) {
        CLEANUP(kube_any_done) struct kube_any api = { k, MANIFESTS_MANAGER, NULL };
        char uid[MANIFEST_UID];
        unsigned found = 0;
        struct error e;
        int r;

        for (const struct manifest *m = to->v; m < to->v + to->n && found < FINDINGS_MAX; m++)
                if (changes(from, m) && !depends_on_change(from, to, m) &&
                    (r = manifest_apply(&api, m, true, uid, &e)) < 0) {
                        finding_add(findings, r == -EINVAL ? FINDING_ERROR : FINDING_WARNING, "%s:%u: %s",
                                    e.file, e.line, e.message);
                        found++;
                }
}

static bool sets_differ(const struct config *a, const struct config *b) {
        CLEANUP(freep) char *x = inventory_sets(a), *y = inventory_sets(b);

        return !x || !y || strcmp(x, y) != 0;
}

void content_preview(const struct preview_check *c) {
        CLEANUP(manifest_set_done) struct manifest_set from = { 0 }, to = { 0 };
        struct preview *p = c->preview;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;
        size_t size;
        FILE *f;

        if (!c->nodes || !sets_differ(c->from.config, c->to.config))
                return;
        if (rendered_kube(c->session->own, &k, &e) < 0 ||
            manifests_gather(k, c->to.config, &p->proposal->manifests, &to, &e) < 0) {
                finding_add_error(p->findings, &e);
                return;
        }
        if (manifests_gather(k, c->from.config, NULL, &from, &e) < 0)
                finding_add(p->findings, FINDING_WARNING,
                            "the diff does not show the objects that will be pruned: %s", e.message);
        if ((f = open_memstream(&p->objects, &size))) {
                content_print_changes(&from, &to, f);
                fclose(f);
        }
        kube_limits(k, CALL_MS, 0);
        dry_run(k, &from, &to, p->findings);
}
