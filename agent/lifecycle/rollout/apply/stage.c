#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/rollout/apply/addons_wait.h"
#include "agent/lifecycle/rollout/apply/publish.h"
#include "agent/lifecycle/rollout/apply/stage_priv.h"
#include "agent/lifecycle/snapshot/daily.h"
#include <assert.h>

bool stage_owns_change(const char *change) {
        return !strncmp(change, STAGE_CHANGE, strlen(STAGE_CHANGE));
}

bool stage_is_held(const struct record *rec, const char *why) {
        return rec->options.hold && !strncmp(why, STAGE_HOLDS, strlen(STAGE_HOLDS));
}

enum stage_result stage_done(const struct stage *x) {
        progress_done(x->record, x->listed, x->config->node_name);
        return STAGE_RECORD;
}

struct feature_context stage_context(const struct stage *x) {
        return (struct feature_context){ x->config, x->etcd, x->record, *x->plan };
}

/* Each round has its own change names, because the lock does not let a failed change begin again under the
 * same name. */
size_t stage_change_prefix(const struct record *rec, char out[LOCK_CHANGE]) {
        char round[32] = "";

        if (rec->round > rec->back)
                snprintf(round, sizeof round, " (round %d)", (int)rec->round + 1);
        return (size_t)snprintf(out, LOCK_CHANGE,
                                STAGE_CHANGE "%d%s%s: ", (int)generation_number(record_desired(rec)),
                                rec->back ? ", back" : "", round);
}

enum stage_result stage_step(struct stage *x, const struct lock_step_type *type, const char *name) {
        size_t n;

        x->due = (struct lock_due){ .step = type ? LOCK_STEP_ROLLOUT : LOCK_STEP_DEFRAGMENT,
                                    .type = type,
                                    .can_roll_back = type != NULL,
                                    .by_command = true };
        n = stage_change_prefix(x->record, x->due.change);
        snprintf(x->due.change + n, sizeof x->due.change - n, "%s", name);
        return STAGE_STEP;
}

enum stage_result stage_wait(struct stage *x, const char *file, const char *text) {
        error_file(&x->why, 0, file, "%s", text);
        return STAGE_WAIT;
}

/* ---- snapshots, and the rewriting of stored data ---- */

static void on_left_out(const char *path, const char *text) {
        clean_line(stdout, "snapshot: %s %s", path, text);
}

/* This process may have loaded its configuration before the first rotation recorded the cluster's ID. */
bool stage_snapshot(struct stage *x, const char *of) {
        CLEANUP(config_freep) struct config *stored = NULL;
        struct config c = *x->config; /* a shallow copy */
        struct snapshot_day day = { 0 };
        char text[PATH_MAX + 400];

        if (c.etcd_external.endpoints.n || c.witness)
                return true;
        if (config_load(TRIARCH_CONFIG_FILE, NULL, &stored, &x->why) == 0)
                c.rotation = stored->rotation;
        if (snapshot_for_rollout("", &c, x->record, on_left_out, &day, &x->why) < 0)
                return false;
        snprintf(text, sizeof text, PROGRESS_SNAPSHOT_NOTE "%s is %s on %s", of, day.file,
                 x->config->node_name);
        progress_note(x->record, text);
        return true;
}

static enum stage_result rewrite(struct stage *x) {
        const struct feature_context c = stage_context(x);
        int r = FEATURE_TRY(rewrite, &c, &x->why);

        x->works = r == FEATURE_WORK_LEFT;
        return r == 0 ? stage_done(x) : STAGE_WAIT;
}

/* ---- the cluster's objects ---- */

/* Ends the rollout once no master can report a late failure any more. */
static enum stage_result conclude(struct stage *x) {
        const char *observer = progress_observer(x->record, x->listed);

        if (!observer)
                return stage_done(x);
        error_set(&x->why, EXIT_FAILED, "verifying that %s stays healthy", observer);
        x->rests = true;
        return STAGE_WAIT;
}

/* The daily snapshot follows soon, so a failure here does not hold up the rollout. */
static bool publish_features(struct stage *x, const struct feature_context *c) {
        char text[sizeof x->why.message + 64];
        const char *wanted = NULL;

        if (FEATURE_TRY(publish, c, &wanted, &x->why) < 0)
                return false;
        if (wanted && !stage_snapshot(x, wanted)) {
                snprintf(text, sizeof text, "failed to take a snapshot %.32s: %s", wanted, x->why.message);
                progress_note(x->record, text);
        }
        return true;
}

static enum stage_result publish(struct stage *x) {
        struct record *rec = x->record;
        const struct feature_context c = stage_context(x);
        const struct stage_attempt attempt = { rec->id, rec->round, generation_number(record_desired(rec)) };

        assert(rec->stage == RECORD_PUBLISH);
        if (!rec->published && FEATURE_TRY(before_publish, &c, &x->why) < 0)
                return STAGE_WAIT;
        if (!rec->back && progress_touch(rec, x->config->node_name))
                return STAGE_RECORD;
        if (!memcmp(&x->memory->published, &attempt, sizeof attempt))
                return conclude(x);
        if (!publish_step(*x->plan, rec, ADDONS_STALL_S, &x->why) || !publish_features(x, &c))
                return STAGE_WAIT;
        if (!progress_observer(rec, x->listed))
                return stage_done(x);
        x->memory->published = attempt;
        return STAGE_RECORD; /* with the notes */
}

enum stage_result stage_next(struct stage *x) {
        enum stage_result r;

        assert(record_desired(x->record) && x->record->stage != RECORD_HALTED);
        if (!progress_next_master(x->record, x->listed)) { /* the master it was waiting for was removed */
                progress_advance(x->record, x->listed);
                return STAGE_RECORD;
        }
        if (x->facts->paused && !x->record->back)
                return stage_wait(
                        x, NULL,
                        "automatic maintenance is paused. Run `triarch maintenance resume` to resume it");
        if ((r = stage_prepare(x)) != STAGE_NOTHING)
                return r;
        switch (x->record->stage) {
        case RECORD_SNAPSHOT:
                return stage_snapshot(x, "before the version change") ? stage_done(x) : STAGE_WAIT;
        case RECORD_REWRITE:
                return rewrite(x);
        case RECORD_MASTERS:
        case RECORD_KUBELETS:
                /* After the steps, a defragmentation would end their watch for a late failure. */
                if (FEATURE_TRY(needs_defragment, x->config, x->record))
                        return stage_step(x, NULL, "defragmentation");
                return stage_move(x);
        case RECORD_PUBLISH:
                return publish(x);
        default:
                return stage_done(x);
        }
}
