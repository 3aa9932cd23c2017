/* This master's answer to the question of a preview. */
#include "agent/lifecycle/rollout/core/behind.h"
#include "agent/lifecycle/rollout/core/change_files.h"
#include "agent/lifecycle/rollout/core/change_images.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"

enum { DIFFERENCES_MAX = 128 * 1024 };

static void add_plan(json_t *answer, const struct transition *t, const struct plan *plan) {
        CLEANUP(freep) char *text = NULL;
        size_t size = 0;
        FILE *f = open_memstream(&text, &size);

        json_object_set_new(answer, "restarts", plan_restarts(plan));
        if (!f)
                return;
        change_files_print("", t, f);
        plan_print(plan, f);
        if (fclose(f) != 0)
                return;
        if (size > DIFFERENCES_MAX)
                snprintf(text + DIFFERENCES_MAX - 32, 32, "\n(output truncated)\n");
        json_object_set_new(answer, "differences", finding_string(text));
}

/* Lists the work of each generation of the route; `last` is the plan for the whole route. The files on disk
 * are those before the route, so a later generation's plan includes the work of the earlier ones. */
static json_t *work_of_route(const struct transition *t, const json_t *route, const struct plan *last) {
        CLEANUP(plan_freep) struct plan *earlier = NULL;
        json_t *list = json_array();

        for (size_t i = 0; i < json_array_size(route); i++) {
                CLEANUP(plan_freep) struct plan *plan = NULL;
                struct transition quiet = *t;
                struct error unused;

                quiet.to = json_array_get(route, i);
                quiet.findings = NULL;
                if (quiet.to != t->to)
                        (void)plan_make(&quiet, &plan, &unused);
                json_array_append_new(list, forecast_work_names(plan ? plan : last, earlier));
                plan_free(earlier);
                earlier = TAKE_PTR(plan);
        }
        return list;
}

static void run_checks(const struct transition *t, const struct preview_request *q, json_t *answer) {
        CLEANUP(plan_freep) struct plan *plan = NULL;
        struct error e;

        /* The plan would take the old values for the operator's, keep them, and advise `config accept`. */
        if (behind_refuse(t->own, t->from, t->overwrite, &e) < 0) {
                finding_add(t->findings, json_array_size(q->route) ? FINDING_ERROR : FINDING_WARNING, "%s",
                            e.message);
                return;
        }
        FEATURE_CALL(check_machine, t);
        if (q->kind == RECORD_UPGRADE)
                preview_check_upgrade(t);
        if (finding_first_error(t->findings)) /* the plan would only repeat the first error */
                return;
        if (plan_make(t, &plan, &e) < 0) {
                finding_add_error(t->findings, &e);
                return;
        }
        add_plan(answer, t, plan);
        json_object_set_new(answer, "work", work_of_route(t, q->route, plan));
        json_object_set_new(answer, "files", change_files_check("", t, plan));
        FEATURE_CALL(answer, plan, answer);
        preview_check_plan(t, plan);
        FEATURE_CALL(check_plan, t, json_array_size(q->route) ? json_array_get(q->route, 0) : t->to, plan);
        /* The service that answers previews cannot write to the bundle store. */
        if (change_images(t, q->route, q->archive, q->fetch && !rollout_bundle_is_reference(q->archive), &e) <
            0)
                finding_add_error(t->findings, &e);
}

json_t *preview_answer(const struct config *own, const struct preview_request *q) {
        json_t *answer = json_pack("{s:i, s:s, s:b, s:b, s:b, s:s, s:[], s:[], s:o}", "format", 1, "node",
                                   own->node_name, "done", true, "witness", own->witness, "late",
                                   !credentials_kubelet_is_local(own), "differences", "", "restarts",
                                   "findings", "runs", preview_check_versions(own));
        const struct transition t = preview_transition(q, own, json_object_get(answer, "findings"));
        CLEANUP(jread_decref) json_t *members = q->lacks_release ? preview_members(own) : NULL;

        if (!answer)
                return NULL;
        preview_add_release(answer);
        run_checks(&t, q, answer);
        preview_check_for_asker(q, own->node_name, members, t.findings);
        return answer;
}
