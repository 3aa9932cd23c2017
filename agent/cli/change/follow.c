#include "agent/cli/change/follow.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/node/workers/feature.h"
#include "agent/lifecycle/rollout/propose/preview.h"

enum { PAUSE_MS = 500, RESTART_S = 90 };

/* The milestones that the operator already knows. */
struct known {
        int64_t current_gen;
        bool failed, passed;
};

static struct known known_of(const struct record *rec) {
        struct progress_failure unused;

        return (struct known){ generation_number(rec->current_gen), progress_failure(rec, &unused),
                               rec->passed };
}

static void report_milestones(const struct record *rec, struct known *known, struct reporter *r) {
        struct known now = known_of(rec);
        struct progress_failure failure;

        if (now.current_gen != known->current_gen)
                reporter_say(r, "verified", "generation %lld is verified on all masters",
                             (long long)now.current_gen);
        if (progress_failure(rec, &failure) && !known->failed)
                reporter_say(r, "failure", "rollout failed on %s: %s", failure.node, failure.why);
        if (now.passed && !known->passed)
                reporter_say(r, "note",
                             "upgrading the last etcd member to the new minor version: etcd can no longer be "
                             "rolled back");
        *known = now;
}

static int conclude(const struct session *s, const struct rollout_status *status, bool rollback,
                    struct reporter *r, struct error *e) {
        const struct record *rec = &s->record;
        bool held = status->phase == ROLLOUT_HELD;
        int k = held ? 0 : rollout_verdict(rec, rollback, e);

        for (size_t i = 0; i < json_array_size(rec->notes) && !held; i++)
                reporter_say(r, "note", "%s%s",
                             r->json ? "" : "note: ", json_string_value(json_array_get(rec->notes, i)));
        if (k == 0 && rec->result == RECORD_UNDONE)
                reporter_say(r, "note", "rolled back: all masters are at generation %lld",
                             (long long)generation_number(rec->current_gen));
        reporter_event(r, "result",
                       json_pack("{s:b, s:o}", "ok", k == 0, "status", rollout_status_json(s, status)));
        return k;
}

/* A downgrade waits for the workers without a limit, so the command fails when their rollout does. */
static int check_workers(const struct session *s, const struct rollout_status *status, struct reporter *r,
                         struct error *e) {
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        const struct record *rec = &s->record;
        int k;

        if (rec->kind != RECORD_DOWNGRADE || rec->back || rec->published ||
            workers_state_load(&s->etcd.client, rec, &w, e) < 0 || !w.goal.applies ||
            !workers_have_stopped(&w) || (k = workers_verdict(&w.record, e)) == 0)
                return 0;
        reporter_say(r, "note", "workers: %s", w.record.text);
        reporter_say(r, "note",
                     "the downgrade continues when the workers are updated. To cancel it, run `triarch "
                     "upgrade apply %s`",
                     preview_versions(rec->current_gen).kubernetes);
        reporter_event(r, "result",
                       json_pack("{s:b, s:o}", "ok", false, "status", rollout_status_json(s, status)));
        return k;
}

/* The local etcd member restarts during some steps, so the error is shown only when that is overdue. */
static void report_outage(struct reporter *r, const struct waiting *restart, const struct error *e) {
        static const char text[] = "waiting for etcd to respond";
        struct step_progress progress = r->last;

        /* The first error stays, because the details differ with each attempt. */
        if (!wait_is_over(restart))
                snprintf(progress.waiting, sizeof progress.waiting, "%s", text);
        else if (!strcmp(progress.waiting, text))
                snprintf(progress.waiting, sizeof progress.waiting, "%s: %.500s", text, e->message);
        reporter_progress(r, &progress);
}

int change_follow(struct session *s, struct reporter *r, struct error *e) {
        const struct record *rec = &s->record;
        struct known known = known_of(rec);
        const bool rollback = rec->back;
        const int64_t id = rec->id;
        struct waiting restart = wait_begin(RESTART_S * UINT64_C(1000000), 0);

        for (;; wait_pause(PAUSE_MS)) {
                struct rollout_status status;
                int k;

                if (session_refresh(s, e) < 0) {
                        report_outage(r, &restart, e);
                        continue;
                }
                restart = wait_begin(RESTART_S * UINT64_C(1000000), 0);
                if (rec->id != id) {
                        reporter_clear(r);
                        return error_set(e, EXIT_FAILED,
                                         "this rollout has finished, and another one has already started");
                }
                rollout_status_read(s, &status);
                report_milestones(rec, &known, r);
                reporter_progress(r, &status.progress);
                if (status.phase != ROLLOUT_RUNNING)
                        return conclude(s, &status, rollback, r, e);
                if ((k = check_workers(s, &status, r, e)) < 0)
                        return k;
        }
}
