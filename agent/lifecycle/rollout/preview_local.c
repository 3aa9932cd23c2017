#include "agent/lifecycle/rollout/preview_local.h"
#include "agent/lifecycle/rollout/credentials.h"
#include "agent/lifecycle/rollout/encryption.h"
#include "agent/lifecycle/rollout/files.h"
#include "agent/lifecycle/rollout/images.h"
#include "agent/lifecycle/rollout/inspect.h"
#include "agent/lifecycle/rollout/outline.h"
#include "agent/lifecycle/rollout/pool.h"
#include "agent/lifecycle/rollout/rotation.h"

enum { DIFFERENCES_MAX = 128 * 1024 };

static void add_plan(json_t *answer, const struct hop *l, const struct plan *plan) {
        CLEANUP(freep) char *text = NULL;
        size_t size = 0;
        FILE *f = open_memstream(&text, &size);

        json_object_set_new(answer, "restarts", plan_restarts(plan));
        if (!f)
                return;
        change_files_print("", l, f);
        plan_print(plan, f);
        if (fclose(f) != 0)
                return;
        if (size > DIFFERENCES_MAX)
                snprintf(text + DIFFERENCES_MAX - 32, 32, "\n(output truncated)\n");
        json_object_set_new(answer, "differences", finding_string(text));
}

/* Lists the work of each generation of the route; `last` is the plan for the whole route. The files on disk
 * are those before the route, so a later generation's plan includes the work of the earlier ones. */
static json_t *work_of_route(const struct hop *l, const json_t *route, const struct plan *last) {
        CLEANUP(plan_freep) struct plan *earlier = NULL;
        json_t *list = json_array();

        for (size_t i = 0; i < json_array_size(route); i++) {
                CLEANUP(plan_freep) struct plan *plan = NULL;
                struct hop quiet = *l;
                struct error unused;

                quiet.to = json_array_get(route, i);
                quiet.findings = NULL;
                if (quiet.to != l->to)
                        (void)plan_make(&quiet, &plan, &unused);
                json_array_append_new(list, outline_work_names(plan ? plan : last, earlier));
                plan_free(earlier);
                earlier = TAKE_PTR(plan);
        }
        return list;
}

static void run_checks(const struct hop *l, const struct preview_request *q, json_t *answer) {
        CLEANUP(plan_freep) struct plan *plan = NULL;
        struct error e;

        if (q->kind == DECLARED_UPGRADE)
                inspect_upgrade(l);
        if (finding_first_error(l->findings)) /* the plan would only repeat the first error */
                return;
        if (plan_make(l, &plan, &e) < 0) {
                finding_add_error(l->findings, &e);
                return;
        }
        add_plan(answer, l, plan);
        json_object_set_new(answer, "work", work_of_route(l, q->route, plan));
        json_object_set_new(answer, "files", change_files_inspect("", l, plan));
        inspect_plan(l, plan);
        encryption_check(l, json_array_size(q->route) ? json_array_get(q->route, 0) : l->to, plan);
        rotation_check(l, json_array_size(q->route) ? json_array_get(q->route, 0) : l->to);
        if (change_images(l, q->route, q->archive, q->fetch, &e) < 0)
                finding_add_error(l->findings, &e);
}

json_t *answer_make(const struct config *own, const struct preview_request *q) {
        const json_t *last = json_array_get(q->route, json_array_size(q->route) - 1);
        json_t *answer = json_pack("{s:i, s:s, s:b, s:b, s:b, s:s, s:[], s:[], s:o}", "format", 1, "node",
                                   own->node_name, "done", true, "witness", own->witness, "late",
                                   !credentials_kubelet_is_local(own), "differences", "", "restarts",
                                   "findings", "runs", inspect_versions(own));

        pool_answer(own, q->route, answer);
        json_object_set_new(answer, "waitsForWorkers", json_true());
        encryption_answer(answer);
        rotation_answer(answer);
        if (answer)
                run_checks(&(struct hop){ own, q->from, last ? last : q->from, q->kind, q->overwrite,
                                          json_object_get(answer, "findings") },
                           q, answer);
        return answer;
}
