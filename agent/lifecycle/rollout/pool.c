#include "agent/lifecycle/rollout/pool.h"
#include "agent/failover/services/availability.h"
#include "agent/lifecycle/rollout/pool_forecast.h"
#include "agent/lifecycle/rollout/rendered.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"

#define ANSWER_FIELD "serviceAddresses"

static void add_finding(void *findings, bool error, const char *text) {
        finding_add(findings, error ? FINDING_ERROR : FINDING_WARNING, "%s", text);
}

static bool is_same(const struct pool *a, const struct pool *b) {
        return a->n == b->n && !memcmp(a->v, b->v, a->n * sizeof *a->v);
}

static void forecast(const struct config *own, const struct config *to, json_t *findings) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (to->pool.n > 0 && (rendered_kube(own, &k, &e) < 0 || pool_forecast(k, to, findings, &e) < 0))
                finding_add(findings, FINDING_WARNING,
                            "failed to check which addresses the Services will get: %s", e.message);
}

void pool_survey(const struct config *own, const struct config *from, const struct config *to,
                 json_t *findings) {
        const struct pool_findings report = { add_finding, findings };
        const struct vip_config *vip = config_vip(from);
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (is_same(&from->pool, &to->pool)) {
                if (from->service_class_only != to->service_class_only)
                        forecast(own, to, findings);
                return;
        }
        pool_check_vips(from, to, &report);
        if (vip && vip->interface)
                pool_check_network(vip, &from->pool, &to->pool, &report);
        if (rendered_kube(own, &k, &e) < 0 || pool_check_cluster(k, &from->pool, &to->pool, &report, &e) < 0)
                finding_add(findings, FINDING_ERROR,
                            "serviceAddresses cannot be changed without checking the Nodes and Services: %s",
                            e.message);
        else
                forecast(own, to, findings);
}

static bool goal_has(const json_t *route, const char *field) {
        const json_t *last = json_array_get(route, json_array_size(route) - 1);

        return last && fields_differ_in("", generation_text(last), (const char *const[]){ field, NULL });
}

void pool_answer(const struct config *own, const json_t *route, json_t *answer) {
        json_object_set_new(answer, ANSWER_FIELD, json_true());
        if (!own->witness && own->pool.n == 0 && goal_has(route, "serviceAddresses"))
                pool_check_machine(
                        &(struct pool_findings){ add_finding, json_object_get(answer, "findings") });
}

void pool_check_releases(const json_t *route, const json_t *answers, json_t *findings) {
        const json_t *answer;
        size_t i;

        if (!goal_has(route, "serviceAddresses") && !goal_has(route, "serviceClassOnly"))
                return;
        json_array_foreach(answers, i, answer) {
                if (json_is_true(json_object_get(answer, "done")) && !json_object_get(answer, ANSWER_FIELD))
                        finding_add(findings, FINDING_ERROR,
                                    "%s runs a triarch release that does not support serviceAddresses. "
                                    "Upgrade the "
                                    "triarch package on it first",
                                    json_text(answer, "node"));
        }
}
