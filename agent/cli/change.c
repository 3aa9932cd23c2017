#include "agent/cli/change.h"
#include "agent/base/duration.h"
#include "agent/cli/change_follow.h"
#include "agent/cli/change_preview.h"
#include "agent/cli/print_json.h"
#include "agent/cli/upkeep_common.h"
#include "agent/clients/curl.h"
#include "agent/generation/files.h"
#include "agent/rollout/survey.h"
#include <errno.h>

#define SETTLE_MIN_US UINT64_C(1000000)
#define SETTLE_MAX_US UINT64_C(600000000) /* well below the 15-minute limit of lock rule 3 */

int change_open(struct session *s, struct error *e) {
        int r = upkeep_config(&s->own, e);

        curl_global_init(CURL_GLOBAL_DEFAULT);
        return r < 0 ? r : session_open(s, e);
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
            (r = rollout_start(s, p, &options, shown, e)) < 0)
                return r;
        return follow_rollout(s, f, shown, e);
}

/* ---- controlling a rollout in progress ---- */

static int request_retry(struct session *s, const void *userdata, struct error *e) {
        const struct change_flags *f = userdata;
        int r = read_options(f, &s->declared.options, e);

        return r < 0 ? r : rollout_retry(s, f->again, e);
}

int change_rejoin(struct session *s, const struct change_flags *f, struct error *e) {
        int r = rollout_update(s, request_retry, f, e);

        return r < 0 ? r : follow_rollout(s, f, NULL, e);
}

static int request_rollback(struct session *s, const void *userdata, struct error *e) {
        int r = read_options(userdata, &s->declared.options, e);

        return r < 0 ? r : rollout_roll_back(s, e);
}

int change_roll_back(struct session *s, const struct change_flags *f, struct error *e) {
        int r = rollout_update(s, request_rollback, f, e);

        return r < 0 ? r : follow_rollout(s, f, NULL, e);
}

int change_undo(struct session *s, const struct change_flags *f, struct error *e) {
        return rollout_undo_continues(&s->declared, f->again) ? change_rejoin(s, f, e)
                                                              : change_roll_back(s, f, e);
}
