#include "agent/lifecycle/features/content/preview.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/diff.h"
#include "agent/base/common/scrub.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/features/content/service.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/inventory.h"
#include "agent/state/manifests/needs.h"
#include "agent/state/manifests/write.h"
#include <errno.h>

enum { DIFF_MAX = 64 * 1024, FAILURES_MAX = 10 };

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
        for (const struct manifest *m = to->v; m && m < to->v + to->n; m++) {
                const struct manifest *old = manifest_set_find(from, &m->ref);

                if (!old)
                        print_object(f, '+', &m->ref, "");
                else if (changes(from, m))
                        print_changed(old, m, f);
        }
}

/* A dry run cannot judge an object whose namespace or definition comes with the same change. */
static bool depends_on_change(const struct manifest_set *from, const struct manifest_set *to,
                              const struct manifest *m) {
        for (const struct manifest *x = to->v; x && x < to->v + to->n; x++) {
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

struct dry_run {
        struct kube_any api;
        const struct manifest_set *from, *to;
        struct pruner pruner;
        struct preview *preview;
        unsigned failures;
};

/* The API server writes "FIELD: Invalid value: VALUE: REASON", and finding_add() would take all that follows
 * "value:" for a secret. So each clause is scrubbed on its own, together with a quoted value after it. */
static void add_finding(const struct dry_run *x, enum finding_level level, const struct manifest *m,
                        const char *text) {
        const char *end = text + strcspn(text, ":"); /* of the object's name, which is not scrubbed */
        char shown[2 * PATH_MAX];

        snprintf(shown, sizeof shown, "%s:%u: %.*s", m->file, m->line, (int)(end - text), text);
        for (const char *at = end; at && *at; at = end) {
                CLEANUP(freep) char *clause = NULL;
                size_t size;

                end = strstr(at + 1, ": ");
                while (end && end[2] == '"')
                        end = strstr(end + 1, ": ");
                if (scrub(at, end ? (size_t)(end - at) : strlen(at), &clause, &size) == 0)
                        text_append(shown, sizeof shown, "%s", clause);
        }
        json_array_append_new(x->preview->findings, json_pack("{s:s, s:o}", "level", finding_levels[level],
                                                              "text", finding_string(shown)));
}

static void warn(const struct dry_run *x, const struct manifest *m, const char *what, const char *details) {
        char text[PATH_MAX];

        kube_subject(&m->ref, text);
        text_append(text, sizeof text, ": %s%s", what, details);
        add_finding(x, FINDING_WARNING, m, text);
}

static const json_t *rules_of(const struct manifest *gate) {
        const json_t *webhooks = json_object_get(gate->object, "webhooks");

        return webhooks ? webhooks : json_object_get(gate->object, "spec");
}

/* Tests whether the same change removes or edits an object that may be the cause of the failure. */
static bool cause_changes(const struct dry_run *x, const struct manifest *m,
                          const struct write_result *result, const struct error *why) {
        for (const struct manifest *old = x->from->v; old && old < x->from->v + x->from->n; old++) {
                const struct manifest *next = manifest_set_find(x->to, &old->ref);

                if (admission_is_gate(&old->ref) && admission_has_blocked(why) &&
                    (!next || !json_equal(rules_of(old), rules_of(next))))
                        return true;
                if (result->collides && needs_collide(old->object, m->object) &&
                    (!next || !needs_collide(next->object, m->object)))
                        return true;
        }
        return false;
}

/* Only an invalid object blocks the change, because any other failure may be gone by the time it is applied.
 * Nothing blocks a rollback: it restores the objects that it can. */
static void try_object(struct dry_run *x, const struct manifest *m) {
        const struct proposal *p = x->preview->proposal;
        const bool rollback = p->undoes || p->kind == RECORD_DOWNGRADE;
        const struct write_options options = { .dry_run = true, .undo = rollback, .pruner = &x->pruner };
        struct write_result result;
        struct error e;
        int r = manifest_write(&x->api, m, options, &result, &e);

        if (r < 0) {
                const bool may_pass = result.inexact || cause_changes(x, m, &result, &e);

                if (may_pass)
                        text_append(e.message, sizeof e.message, ". This change may remove the cause");
                add_finding(x, r == -EINVAL && !rollback && !may_pass ? FINDING_ERROR : FINDING_WARNING, m,
                            e.message);
                x->failures++;
                return;
        }
        if (result.outcome == WRITE_REPLACED)
                warn(x, m, "this hook is replaced, and runs again", "");
        if (result.outcome == WRITE_SKIPPED)
                warn(x, m, "this hook stays unchanged, because it is only for the installation", "");
        if (result.outcome == WRITE_OMITTED)
                warn(x, m, "a rollback does not run this hook", "");
        if (result.outcome == WRITE_KEPT)
                warn(x, m, "this hook stays unchanged until " PRUNE_COMMAND ", because ", result.kept.reason);
        if (*result.remarks.conflicts)
                warn(x, m, "the change also overwrites ", result.remarks.conflicts);
        if (*result.remarks.warnings)
                warn(x, m, "", result.remarks.warnings);
}

/* Returns false if the fate of the object is unknown. Stops asking after some failures, because each may have
 * cost a timeout. */
static bool try_removal(struct dry_run *x, const struct manifest *m, struct prune_result *ret) {
        struct error e;

        *ret = (struct prune_result){ .outcome = PRUNE_PROTECTED };
        if (manifest_is_protected(&m->ref, m->object))
                return true;
        if (x->failures >= FAILURES_MAX)
                return false;
        if (prune_object(&x->pruner, &m->ref, true, ret, &e) == 0)
                return true;
        add_finding(x, FINDING_WARNING, m, e.message);
        x->failures++;
        return false;
}

static void print_removed(struct dry_run *x, const struct manifest *m, FILE *f) {
        char remark[PRUNE_REASON_SIZE + 128] = " (pruned if triarch created it)";
        struct prune_result result;

        if (!try_removal(x, m, &result))
                snprintf(remark, sizeof remark, " (pruned if triarch created it, and it owns no volume)");
        else if (prune_is_kept(&result))
                snprintf(remark, sizeof remark, " (kept until " PRUNE_COMMAND "%s%s)",
                         *result.reason ? ", because " : "", result.reason);
        print_object(f, '-', &m->ref, remark);
}

/* Tries the changed objects, and prints what happens to the removed ones. */
static void dry_run(struct kube *k, const struct manifest_set *from, const struct manifest_set *to,
                    struct preview *p, FILE *f) {
        struct dry_run x = { .api = { k, MANIFESTS_MANAGER, NULL }, .from = from, .to = to, .preview = p };

        x.pruner = pruner_begin(&x.api, to, false);
        for (const struct manifest *m = to->v; m && m < to->v + to->n && x.failures < FAILURES_MAX; m++)
                if (changes(from, m) && !depends_on_change(from, to, m))
                        try_object(&x, m);
        for (const struct manifest *m = from->v; m && m < from->v + from->n; m++)
                if (!manifest_set_find(to, &m->ref))
                        print_removed(&x, m, f);
        pruner_done(&x.pruner);
        kube_any_done(&x.api);
}

static int preview_sets(const struct preview_check *c, const char *old, const char *new, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set from = { 0 }, to = { 0 };
        struct preview *p = c->preview;
        CLEANUP(kube_freep) struct kube *k = NULL;
        size_t size;
        FILE *f;
        int r;

        if (!old || !new)
                return error_memory(e);
        if (!strcmp(old, new))
                return 0;
        if ((r = content_kube(c->session->own, &k, e)) < 0 ||
            (r = manifests_load(k, new, &p->proposal->manifests, &to, e)) < 0)
                return r;
        if (manifests_load(k, old, NULL, &from, e) < 0)
                finding_add(p->findings, FINDING_WARNING,
                            "the diff does not show the objects that will be pruned: %s", e->message);
        if (p->proposal->manifests.own &&
            manifest_set_check_emptied(p->proposal->manifests.own, &from, &to, e) < 0)
                finding_add_error(p->findings, e);
        if (!(f = open_memstream(&p->objects, &size)))
                return error_memory(e);
        content_print_changes(&from, &to, f);
        dry_run(k, &from, &to, p, f);
        fclose(f);
        return 0;
}

void content_preview(const struct preview_check *c) {
        CLEANUP(freep) char *old = NULL, *new = NULL;
        struct error e;

        if (!c->nodes)
                return;
        old = inventory_sets(c->from.config);
        new = inventory_sets(c->to.config);
        if (preview_sets(c, old, new, &e) < 0)
                finding_add_error(c->preview->findings, &e);
}
