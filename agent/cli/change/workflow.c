#include "agent/cli/change/workflow.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/prompt.h"
#include "agent/cli/change/content.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/change/preview_text.h"
#include "agent/cli/change/workers_follow.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/print_json.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/state/generation/fields.h"
#include <errno.h>

constexpr uint64_t SETTLE_MIN_US = 1000000;
constexpr uint64_t SETTLE_MAX_US = 600000000; /* well below the 15-minute limit of lock rule 3 */

int change_open(struct session *s, struct error *e) {
        int r = maintenance_config(&s->own, e);

        curl_global_init(CURL_GLOBAL_DEFAULT);
        return r < 0 ? r : session_open(s, e);
}

/* Updates *ret from the command line. Options that were not given keep their values, except `hold`. */
static int read_options(const struct change_flags *f, struct record_options *ret, struct error *e) {
        uint64_t us = (uint64_t)ret->settle_us;

        if (f->settle && (duration_parse(f->settle, &us) < 0 || us < SETTLE_MIN_US || us > SETTLE_MAX_US))
                return error_set(
                        e, EXIT_INPUT,
                        "--settle: invalid duration \"%s\": expected a value from 1s to 10m, such as 30s",
                        f->settle);
        if (f->archive && !realpath(f->archive, ret->archive))
                return error_at(e, f->archive, 0, 0,
                                "failed to read the image archive: %s. Run `triarch config images save` to "
                                "create one",
                                strerror(errno));
        if (f->bundle && *f->bundle)
                snprintf(ret->archive, sizeof ret->archive, "%s", f->bundle);
        ret->settle_us = (int64_t)us;
        ret->overwrite |= f->overwrite;
        ret->no_eviction |= f->no_eviction;
        ret->hold = f->hold;
        return sequence_parse_timeout(f->application_timeout, &ret->application_timeout_us, e);
}

static struct workers_request workers_request_of(const struct change_flags *f) {
        return (struct workers_request){ f->max_unavailable, f->skip_workers, f->no_eviction, f->again,
                                         f->application_timeout };
}

/* ---- starting a rollout ---- */

int change_offer_bundle(const struct session *s, const struct change_flags *f, const json_t *goal, bool share,
                        char ret[ROLLOUT_BUNDLE_REFERENCE], struct error *e) {
        [[maybe_unused]] CLEANUP(stdout_restore) int out = stdout_divert(f->json);

        return goal && !f->archive ? rollout_bundle_offer(f->source, s->own, goal, share, ret, e) : 0;
}

static int begin_content(const struct session *s, const struct proposal *p, const struct change_flags *f,
                         struct error *e) {
        [[maybe_unused]] CLEANUP(stdout_restore) int out = stdout_divert(f->json);

        return content_before_rollout(s, p, f->source, e);
}

static int apply_manifests(struct session *s, const struct change_flags *f, struct error *e) {
        [[maybe_unused]] CLEANUP(stdout_restore) int out = stdout_divert(f->json);

        return content_apply_and_wait(s, CONTENT_IF_DUE, e);
}

/* A manifest that has failed before must not fail a change that leaves the manifests alone. */
static bool changed_manifests(const struct record *rec) {
        static const char *const fields[] = { "manifests", "bundle.manifests", NULL };

        return rec->previous &&
               fields_differ_in(generation_text(rec->previous), generation_text(rec->current_gen), fields);
}

static struct reporter reporter_of(const struct change_flags *f) {
        return (struct reporter){ .out = stdout, .json = f->json };
}

static void report_steps(struct reporter *r, json_t *steps) {
        if (!r->json && json_array_size(steps) > 0)
                putchar('\n');
        reporter_steps(r, steps, "image pulls and waits for you");
}

static int make_preview(const struct session *s, const struct proposal *p, const struct change_flags *f,
                        const struct record_options *options, struct preview *ret, struct error *e) {
        const struct preview_options how = { f->pull, f->masters_only, f->skip_workers, f->max_unavailable };
        struct workers_options unused;
        int r = f->max_unavailable ? workers_parse_max_unavailable(f->max_unavailable, &unused, e) : 0;

        return r < 0 ? r : preview_make(s, p, options, &how, ret, e);
}

static int check_preview(const struct preview *shown, struct error *e) {
        size_t errors = preview_errors(shown);

        fflush(stdout);
        if (!errors)
                return 0;
        error_set(e, EXIT_PREFLIGHT, "%zu %s the change; nothing was changed", errors,
                  errors == 1 ? "error blocks" : "errors block");
        return -EPERM;
}

int change_show(const struct session *s, const struct proposal *p, const struct change_flags *f,
                struct error *e) {
        const struct preview_style style = { f->diff, p->kind == RECORD_UPGRADE && !f->verbose, f->next };
        CLEANUP(preview_done) struct preview shown = { 0 };
        struct reporter reporter = reporter_of(f);
        struct record_options options = { 0 };
        int r;

        if ((r = read_options(f, &options, e)) < 0 || (r = make_preview(s, p, f, &options, &shown, e)) < 0)
                return r;
        if (f->json)
                return (r = print_json(preview_json(&shown), e)) < 0 ? r : check_preview(&shown, e);
        preview_print(&shown, &style, stdout);
        if (style.brief && !style.diff)
                puts("details: add --diff for the changed files, or -v for the steps and notes");
        else if (!style.brief && preview_errors(&shown) == 0)
                report_steps(&reporter, shown.steps);
        return check_preview(&shown, e);
}

int change_confirm(const struct change_flags *f, struct error *e) {
        return prompt_confirm(f->yes, f->json ? stderr : stdout, e);
}

/* Lists the workers that need action, and follows the others. */
static int follow_workers(struct session *s, const struct change_flags *f, const struct preview *shown,
                          struct reporter *reporter, struct error *e) {
        CLEANUP(preview_workers_done) struct preview_workers due = { 0 };
        const struct preview_workers *workers = shown ? &shown->workers : &due;

        if (!shown && !workers_preview_due(s, &due))
                return change_has_workers_left(s, f) ? workers_follow(s, reporter, e) : 0;
        reporter_event(reporter, "workers", json_pack("{s:o}", "workers", preview_workers_json(workers)));
        if (!f->json)
                preview_print_workers(workers, stdout);
        return workers->changed ? workers_follow(s, reporter, e) : 0;
}

/* Follows the rollout unless --no-wait is set. `shown` is the preview, or NULL if another command started the
 * change. */
static int follow_rollout(struct session *s, const struct change_flags *f, const struct preview *shown,
                          struct error *e) {
        struct reporter reporter = reporter_of(f);
        int r;

        if (f->no_wait) {
                reporter_say(
                        &reporter, "note",
                        "the rollout continues in the background. Run `triarch rollout status --watch` to "
                        "follow it");
                return 0;
        }
        if (record_desired(&s->record))
                reporter_say(&reporter, "note",
                             "the rollout continues in the background even if you interrupt this command");
        if ((r = change_follow(s, &reporter, e)) < 0 || s->record.result != RECORD_VERIFIED ||
            f->masters_only || (r = follow_workers(s, f, shown, &reporter, e)) < 0)
                return r;
        return changed_manifests(&s->record) ? apply_manifests(s, f, e) : 0;
}

/* A bundle may bring only images, and the manifests may be given again to replace a lost copy. */
static int apply_unchanged(struct session *s, const struct proposal *p, const struct change_flags *f,
                           struct error *e) {
        const bool has_manifests =
                (p->manifests.own && p->manifests.own->n) || (p->manifests.bundle && p->manifests.bundle->n);
        int r;

        if (p->replaces_images && (r = change_confirm(f, e)) < 0)
                return r;
        if ((r = begin_content(s, p, f, e)) < 0 ||
            (change_has_workers_left(s, f) && (r = change_rejoin_workers(s, f, e)) < 0))
                return r;
        return has_manifests ? apply_manifests(s, f, e) : 0;
}

/* Describes the end of the route, because that keeps the current encryption keys. */
static void announce_undo(const struct record *rec, const struct proposal *p, struct reporter *r) {
        CLEANUP(jread_decref) json_t *goal = json_copy(route_goal(p->route));
        char reverts[ROLLOUT_REVERTS];

        if (json_object_set(goal, "number", json_object_get(rec->previous, "number")) == 0)
                reporter_say(r, "note", "%s", rollout_reverts(rec->current_gen, goal, reverts));
}

static int begin_workers(const struct session *s, const struct proposal *p, const struct change_flags *f,
                         const struct preview *shown, struct error *e) {
        const struct workers_request q = workers_request_of(f);

        if (f->masters_only)
                return workers_leave(s, p->route, e);
        return workers_begin(s, p->route, &q, shown->workers.synced > 0, e);
}

int change_apply(struct session *s, const struct proposal *p, const struct change_flags *f, struct error *e) {
        CLEANUP(preview_done) struct preview shown = { 0 };
        struct reporter reporter = reporter_of(f);
        struct record_options options = { 0 };
        int r;

        if (p->undoes || p->kind == RECORD_DOWNGRADE)
                announce_undo(&s->record, p, &reporter);
        if ((r = read_options(f, &options, e)) < 0 || (r = make_preview(s, p, f, &options, &shown, e)) < 0)
                return r;
        reporter_event(&reporter, "preview", json_pack("{s:o}", "preview", preview_json(&shown)));
        if (!f->json)
                preview_print(&shown, &(struct preview_style){ .diff = f->diff }, stdout);
        if ((r = check_preview(&shown, e)) < 0)
                return r;
        if (json_array_size(p->route) == 0)
                return apply_unchanged(s, p, f, e);
        report_steps(&reporter, shown.steps);
        if ((r = change_confirm(f, e)) < 0 || (r = begin_content(s, p, f, e)) < 0 ||
            (r = begin_workers(s, p, f, &shown, e)) < 0 || (r = rollout_start(s, p, &options, &shown, e)) < 0)
                return r;
        return follow_rollout(s, f, &shown, e);
}

/* ---- controlling a rollout in progress ---- */

static void report_steps_left(const struct session *s, const struct change_flags *f) {
        CLEANUP(jread_decref) json_t *steps = rollout_steps_left(s);
        struct reporter reporter = reporter_of(f);

        report_steps(&reporter, steps);
}

static int request_retry(struct session *s, const void *userdata, struct error *e) {
        const struct change_flags *f = userdata;
        int r = read_options(f, &s->record.options, e);

        return r < 0 ? r : rollout_retry(s, f->again, e);
}

int change_rejoin(struct session *s, const struct change_flags *f, struct error *e) {
        const struct workers_request workers = workers_request_of(f);
        struct reporter reporter = reporter_of(f);
        int r;

        workers_warn_of_request(&workers, &reporter);
        if ((r = f->masters_only ? 0 : workers_amend(s, &workers, e)) < 0 ||
            (r = rollout_update(s, request_retry, f, e)) < 0)
                return r;
        report_steps_left(s, f);
        return follow_rollout(s, f, NULL, e);
}

/* Workers that were skipped stay so unless the operator asks for them. */
bool change_has_workers_left(const struct session *s, const struct change_flags *f) {
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        struct error unused;

        return !record_desired(&s->record) &&
               workers_state_load(&s->etcd.client, &s->record, &w, &unused) == 0 && workers_are_behind(&w) &&
               (!w.goal.skipped || f->again);
}

int change_rejoin_workers(struct session *s, const struct change_flags *f, struct error *e) {
        const struct workers_request workers = workers_request_of(f);
        struct reporter reporter = reporter_of(f);

        reporter_say(&reporter, "note", "all masters are at generation %lld; continuing with the workers",
                     (long long)generation_number(s->record.current_gen));
        return workers_continue_and_follow(s, &workers, f->no_wait, &reporter, e);
}

static int request_rollback(struct session *s, const void *userdata, struct error *e) {
        int r = read_options(userdata, &s->record.options, e);

        return r < 0 ? r : rollout_roll_back(s, e);
}

static void warn_of_rollback(const struct session *s, struct reporter *reporter) {
        CLEANUP(jread_decref) json_t *findings = json_array();
        const char *text;

        FEATURE_CALL(check_rollback, s, findings);
        for (size_t at = 0; (text = finding_next(findings, FINDING_WARNING, &at));)
                reporter_say(reporter, "note", "warning: %s", text);
}

/* Says what the rollback will do, by trying it on the record in memory. rollout_update() reloads the record.
 */
static int announce_rollback(struct session *s, const struct change_flags *f, struct error *e) {
        const struct record *rec = &s->record;
        struct reporter reporter = reporter_of(f);
        char reverts[ROLLOUT_REVERTS];
        int r;

        rollout_reverts(record_desired(rec), rec->current_gen, reverts);
        if ((r = request_rollback(s, f, e)) < 0)
                return r;
        reporter_say(
                &reporter, "note", "%s",
                rec->back ? reverts
                          : "the intermediate etcd version cannot be rolled back any more. It is completed, "
                            "and the rest of the upgrade is dropped");
        if (rec->back)
                warn_of_rollback(s, &reporter);
        report_steps_left(s, f);
        return 0;
}

int change_roll_back(struct session *s, const struct change_flags *f, struct error *e) {
        int r;

        if ((r = announce_rollback(s, f, e)) < 0 || (r = rollout_update(s, request_rollback, f, e)) < 0)
                return r;
        return follow_rollout(s, f, NULL, e);
}

int change_undo(struct session *s, const struct change_flags *f, struct error *e) {
        return rollout_undo_continues(&s->record, f->again) ? change_rejoin(s, f, e)
                                                            : change_roll_back(s, f, e);
}
