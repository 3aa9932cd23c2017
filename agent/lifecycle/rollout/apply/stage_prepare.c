/* The preparation of this master, before anything changes: its plan, images and files. */
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/rollout/apply/stage_priv.h"
#include "agent/lifecycle/rollout/core/change_files.h"
#include "agent/lifecycle/rollout/core/change_images.h"
#include "agent/lifecycle/rollout/core/no_return.h"
#include <assert.h>

static enum stage_result fail(const struct stage *x, const char *why) {
        progress_fail(x->record, x->listed, x->config->node_name, why);
        return STAGE_RECORD;
}

static bool has_plan(const struct stage *x) {
        plan_free(*x->plan);
        *x->plan = plan_load();
        return plan_is_of(*x->plan, x->record);
}

/* Returns true if the plan must be made again. Before a retry the operator has fixed something, possibly
 * a file that the plan is based on. */
static bool is_stale(const struct stage *x) {
        const struct record *rec = x->record;
        bool open =
                plan_is_at(*x->plan, PLAN_AGENT, PLAN_OLD) || !plan_is_at(*x->plan, PLAN_KUBELET, PLAN_NEW);

        return !rec->back && rec->stage == RECORD_PREPARE && open && (*x->plan)->round != rec->round;
}

/* Provides what the steps and their rollback need, which may have to run without etcd. */
static int provide_for_steps(struct stage *x, const struct transition *t, struct plan *plan) {
        const struct feature_context c = { t->own, x->etcd, x->record, plan };
        int r;

        if ((r = rendered_remember_patches(t->own, &x->why)) < 0)
                return r;
        if ((r = change_files_prepare("", t, &x->why)) < 0)
                return r;
        if ((r = FEATURE_TRY(prepare, &c, &x->why)) < 0)
                return r;
        if ((r = no_return_prepare(plan, x->etcd, &x->why)) < 0)
                return r;
        return disk_reserve_make("", &x->why);
}

/* Prepares this master. Blocking problems go to t->findings. */
static int get_ready(struct stage *x, const struct transition *t, const struct plan *stale) {
        CLEANUP(plan_freep) struct plan *plan = NULL;
        const struct record *rec = x->record;
        int r;

        assert(!rec->back);
        if (plan_make(t, &plan, &x->why) < 0)
                finding_add_error(t->findings, &x->why);
        else
                FEATURE_CALL(check_plan, t, t->to, plan);
        if (finding_first_error(t->findings))
                return 0;
        if ((r = change_images(t, rec->route, rec->options.archive, true, &x->why)) < 0)
                return r;
        if (finding_first_error(t->findings))
                return 0;
        if ((r = provide_for_steps(x, t, plan)) < 0)
                return r;
        plan->id = rec->id;
        plan->round = rec->round;
        if (plan_keep_begun(plan, stale) < 0)
                return error_memory(&x->why);
        /* Last, because a plan on disk means that everything is ready. */
        return plan_store(plan, &x->why);
}

enum stage_result stage_prepare(struct stage *x) {
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(config_freep) struct config *own = NULL;
        const struct record *rec = x->record;
        bool had = has_plan(x);
        struct transition t;

        if (had && !is_stale(x))
                return STAGE_NOTHING;
        if (rec->back) /* its disk was reverted to a state before the change began */
                return stage_done(x);
        if (session_check_adoption(x->etcd, &x->why) < 0)
                return STAGE_WAIT;
        if (config_load(TRIARCH_CONFIG_FILE, NULL, &own, &x->why) < 0 || config_resolve(own, &x->why) < 0)
                return STAGE_WAIT;
        t = (struct transition){ own,       rec->current_gen,       record_desired(rec),
                                 rec->kind, rec->options.overwrite, findings };
        if (get_ready(x, &t, had ? *x->plan : NULL) < 0)
                return STAGE_WAIT;
        if (finding_first_error(findings))
                return fail(x, finding_first_error(findings));
        return has_plan(x) ? STAGE_NOTHING : STAGE_WAIT;
}
