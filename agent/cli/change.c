#include "agent/cli/change.h"
#include "agent/base/duration.h"
#include "agent/cli/change_follow.h"
#include "agent/cli/change_preview.h"
#include "agent/cli/print_json.h"
#include "agent/cli/upkeep_common.h"
#include "agent/clients/curl.h"
#include "agent/clients/etcd_kv.h"
#include "agent/generation/files.h"
#include "agent/rollout/no_return.h"
#include "agent/rollout/plan.h"
#include "agent/rollout/stage.h"
#include "agent/rollout/survey.h"
#include <errno.h>
#include <sys/random.h>

enum { TRIES = 5 };
#define SETTLE_MIN_US UINT64_C(1000000)
#define SETTLE_MAX_US UINT64_C(600000000) /* well below the 15-minute limit of lock rule 3 */

void proposal_done(struct proposal *p) {
        json_decref(p->route);
        json_decref(p->findings);
}

int change_open(struct session *s, struct error *e) {
        int r = upkeep_config(&s->own, e);

        curl_global_init(CURL_GLOBAL_DEFAULT);
        return r < 0 ? r : session_open(s, e);
}

static const char *noun(const struct declared *d) {
        return d->kind >= DECLARED_UPGRADE ? "upgrade" : "config";
}

int change_check_idle(const struct session *s, struct error *e) {
        const struct declared *d = &s->declared;

        if (declared_wanted(d))
                error_set(e, EXIT_FAILED,
                          "the rollout of generation %lld is still in progress, and only one change can run "
                          "at a time. Run `triarch status` to see the progress, or `triarch %s undo` to roll "
                          "it back",
                          (long long)generation_number(declared_wanted(d)), noun(d));
        else if (s->joining)
                error_set(e, EXIT_FAILED,
                          "a master is joining. Wait until `triarch master list` shows it as a voter");
        else
                return 0;
        return -EBUSY;
}

/* Updates *ret from the command line. Options that were not given keep their values, except `hold`. */
static int read_options(const struct change_flags *f, struct declared_options *ret, struct error *e) {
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
        ret->settle_us = (int64_t)us;
        ret->overwrite |= f->overwrite;
        ret->no_eviction |= f->no_eviction;
        ret->hold = f->hold;
        return 0;
}

/* ---- starting a rollout ---- */

static int preview(const struct session *s, const struct proposal *p, const struct change_flags *f,
                   const struct declared_options *options, json_t **ret, struct error *e) {
        const struct preview_request q = {
                p->kind, f->overwrite, f->pull, options->archive, s->declared.current_gen, p->route
        };
        size_t errors;
        int r = 0;

        for (size_t i = 0; i < json_array_size(p->route) && r == 0; i++)
                r = generation_files_attach(json_array_get(p->route, i), p->files, &s->declared, "", s->own,
                                            e);
        if (r < 0 || (r = preview_make(s, &q, p->findings, ret, e)) < 0 ||
            (f->json && (r = print_json(json_incref(*ret), e)) < 0))
                return r;
        if (!f->json)
                preview_print(*ret, stdout);
        fflush(stdout);
        if (!(errors = preview_errors(*ret)))
                return 0;
        error_set(e, EXIT_PREFLIGHT, "%zu %s the change; nothing was changed", errors,
                  errors == 1 ? "error blocks" : "errors block");
        return -EPERM;
}

int change_show(const struct session *s, const struct proposal *p, const struct change_flags *f,
                struct error *e) {
        CLEANUP(jread_decref) json_t *shown = NULL;
        struct declared_options options = { 0 };
        int r = read_options(f, &options, e);

        return r < 0 ? r : preview(s, p, f, &options, &shown, e);
}

static int confirm(const struct change_flags *f, struct error *e) {
        char answer[16] = "";

        if (f->yes)
                return 0;
        if (!isatty(STDIN_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "cannot ask for confirmation without a terminal; nothing was changed. Use "
                                 "--yes to confirm");
        fputs("Continue? [y/N] ", stdout);
        fflush(stdout);
        if (!fgets(answer, sizeof answer, stdin) || (*answer != 'y' && *answer != 'Y'))
                return error_set(e, EXIT_FAILED, "canceled; nothing was changed");
        return 0;
}

static json_t *names_with(const json_t *answers, const char *flag) {
        json_t *names = json_array();
        const json_t *a;
        size_t i;

        json_array_foreach(answers, i, a) {
                if (json_is_true(json_object_get(a, flag)))
                        json_array_append(names, json_object_get(a, "node"));
        }
        return names;
}

static void replace(json_t **list, json_t *new) {
        json_decref(*list);
        *list = new;
}

/* Removes the failures of earlier generations from the maintenance lock's record. They block nothing, and
 * would only confuse the operator. */
static void clear_old_failures(struct session *s) {
        char text[LOCK_RECORD_MAX];
        struct lock_record r;
        struct error unused;
        uint64_t revision;
        size_t kept = 0;
        int n;

        if (facts_record(&s->etcd, &r, &revision) != LOCK_RECORD_READ || *r.node)
                return;
        for (size_t i = 0; i < r.n_failures; i++)
                if (strncmp(r.failures[i].change, STAGE_CHANGE, strlen(STAGE_CHANGE)) != 0)
                        r.failures[kept++] = r.failures[i];
        if (kept == r.n_failures)
                return;
        r.n_failures = kept;
        if ((n = lock_record_render(&r, text, sizeof text)) > 0)
                (void)etcd_put_if(&s->etcd.client, LOCK_KEY, revision, text, (size_t)n, &unused);
}

static int declare(struct session *s, const struct proposal *p, const struct declared_options *options,
                   const json_t *shown, struct error *e) {
        const json_t *masters = json_object_get(shown, "masters");
        struct declared *d = &s->declared;
        int64_t id;

        if (getrandom(&id, sizeof id, 0) != sizeof id)
                return error_errno(e, -errno, NULL, "failed to generate a random ID for the change");
        d->kind = p->kind;
        d->options = *options;
        d->options.undoes = p->undoes;
        replace(&d->route, json_copy(p->route));
        replace(&d->order, json_array());
        for (size_t i = 0; i < json_array_size(masters); i++)
                json_array_append(d->order, json_object_get(json_array_get(masters, i), "node"));
        replace(&d->witnesses, names_with(masters, "witness"));
        replace(&d->late, names_with(masters, "late"));
        progress_begin(d, (id & INT64_MAX) | 1);
        clear_old_failures(s);
        return session_store(s, e);
}

/* Follows the rollout unless --no-wait is set, then lists the workers that need action. `shown` is the
 * preview, or NULL if another command started the change. */
static int follow_rollout(struct session *s, const struct change_flags *f, const json_t *shown,
                          struct error *e) {
        CLEANUP(jread_decref) json_t *now = NULL;
        int r;

        if (f->no_wait) {
                puts("the rollout continues in the background. Run `triarch status` to see the progress");
                return 0;
        }
        if ((r = change_follow(s, e)) < 0 || s->declared.result != DECLARED_VERIFIED)
                return r;
        if (!shown)
                shown = now = json_pack("{s:o*}", "workers", survey_workers_due(s));
        preview_print_workers(shown, true, stdout);
        return 0;
}

int change_apply(struct session *s, const struct proposal *p, const struct change_flags *f, struct error *e) {
        CLEANUP(jread_decref) json_t *shown = NULL;
        struct declared_options options = { 0 };
        int r;

        if ((r = read_options(f, &options, e)) < 0 || (r = preview(s, p, f, &options, &shown, e)) < 0 ||
            json_array_size(p->route) == 0 || (r = confirm(f, e)) < 0 ||
            (r = declare(s, p, &options, shown, e)) < 0)
                return r;
        return follow_rollout(s, f, shown, e);
}

/* ---- controlling a rollout in progress ---- */

/* Applies `update` to the record and follows the rollout. The masters also write the record, so after a
 * conflict it is reloaded and the update is repeated. */
static int update_rollout(struct session *s, const struct change_flags *f,
                          int (*update)(struct session *s, const struct change_flags *f, struct error *e),
                          struct error *e) {
        const int64_t id = s->declared.id;
        int r = -EAGAIN;

        for (unsigned i = 0; i < TRIES && r == -EAGAIN; i++) {
                if ((r = session_refresh(s, e)) < 0)
                        return r;
                if (s->declared.id != id || !declared_wanted(&s->declared))
                        return error_set(
                                e, EXIT_FAILED,
                                "the rollout has just finished. Run `triarch status` to see the result");
                if ((r = read_options(f, &s->declared.options, e)) == 0 && (r = update(s, f, e)) == 0)
                        r = session_store(s, e);
        }
        return r < 0 ? r : follow_rollout(s, f, NULL, e);
}

static int request_retry(struct session *s, const struct change_flags *f, struct error *e) {
        struct declared *d = &s->declared;

        if (f->again)
                progress_again(d);
        else if (d->stage == DECLARED_HALTED || (d->back && *d->failed_on))
                return error_set(e, EXIT_FAILED,
                                 "rollout failed on %s: %.700s. Fix the cause, then retry with --again",
                                 d->failed_on, d->why);
        else if (d->back)
                return error_set(e, EXIT_FAILED,
                                 "this change is being rolled back. Use --again to roll it out again");
        return 0;
}

int change_rejoin(struct session *s, const struct change_flags *f, struct error *e) {
        return update_rollout(s, f, request_retry, e);
}

static int request_rollback(struct session *s, const struct change_flags *f, struct error *e) {
        CLEANUP(jread_decref) json_t *plan = plan_load();
        struct declared *d = &s->declared;

        (void)f;
        /* Check for the point of no return here, because no master checks it while the rollout is halted. */
        if (!d->back || d->stage == DECLARED_HALTED)
                d->passed |= plan_is_of(plan, d) && no_return_is_passed(plan, &s->etcd.client, e) > 0;
        if (d->passed && json_array_size(d->route) == 1)
                return error_set(
                        e, EXIT_FAILED,
                        "cannot roll back: the last etcd member already has the new minor version, and etcd "
                        "cannot be downgraded. Run `triarch upgrade apply` to continue the upgrade");
        if (!d->passed) {
                if (!d->back || d->alone || d->stage == DECLARED_HALTED)
                        progress_undo(d, s->listed);
                return 0;
        }
        while (json_array_size(d->route) > 1)
                json_array_remove(d->route, 1);
        if (d->stage == DECLARED_HALTED)
                progress_again(d);
        progress_note(d, "etcd stays at the intermediate version; the rest of the upgrade was not started");
        return 0;
}

int change_roll_back(struct session *s, const struct change_flags *f, struct error *e) {
        return update_rollout(s, f, request_rollback, e);
}

int change_undo(struct session *s, const struct change_flags *f, struct error *e) {
        const struct declared *d = &s->declared;
        bool undoes = d->options.undoes || d->kind == DECLARED_DOWNGRADE;

        if (undoes && (f->again || (!d->back && d->stage != DECLARED_HALTED)))
                return change_rejoin(s, f, e);
        return change_roll_back(s, f, e);
}
