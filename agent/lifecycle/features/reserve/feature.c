/* The checks of a change to the kubelets' reserves and limits. */
#include "agent/base/common/yaml.h"
#include "agent/lifecycle/features/reserve/answer.h"
#include "agent/lifecycle/features/reserve/preview.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"
#include "templates/reserve.h"

static bool has_default_reserve(const json_t *generation) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation ? generation_text(generation) : "";

        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0)
                return false;
        return tmpl_reserve_is_default(fields_document(&docs, "KubeletConfiguration"));
}

static bool adds_default_reserve(const struct preview *p) {
        return has_default_reserve(route_goal(p->request.route)) && !has_default_reserve(p->request.from);
}

static void refuse_limits(const struct preview *p) {
        const json_t *answer;

        for (size_t i = 0; (answer = json_array_get(p->answers, i)); i++)
                if (reserve_answer_has_limit(answer))
                        finding_add(p->findings, FINDING_ERROR,
                                    "a flag or drop-in of the kubelet on %s would enforce the default memory "
                                    "reserve "
                                    "as a hard limit. Set your own values in kubeReserved and systemReserved",
                                    json_text(answer, "node"));
}

/* triarch itself advises the default reserve, so it must stop no pod. Other values are the operator's choice.
 */
static void check_nodes(const struct preview_check *c) {
        const struct preview *p = c->preview;
        const bool advised =
                adds_default_reserve(p) && p->request.kind == RECORD_CONFIG && !p->proposal->undoes;

        if (advised)
                refuse_limits(p);
        reserve_preview(c, advised);
}

static void add_answer(const struct plan *plan, json_t *answer) {
        reserve_answer_add("", plan, answer);
}

const struct feature reserve_feature = {
        .check_nodes = check_nodes,
        .check_rollback = reserve_preview_rollback,
        .answer = add_answer,
};
