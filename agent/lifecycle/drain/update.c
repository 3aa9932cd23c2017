#include "agent/lifecycle/drain/update.h"
#include "agent/base/common/jread.h"
#include <sys/param.h>

#define REVISION_LABEL "controller-revision-hash"

struct update_course update_course_parse(const json_t *controller) {
        const json_t *spec = json_object_get(controller, "spec"),
                     *status = json_object_get(controller, "status");
        const json_t *strategy = json_object_get(spec, "updateStrategy");
        struct update_course u = {
                .rolls = !strcmp(json_text(strategy, "type"), "RollingUpdate"),
                .is_parallel = !strcmp(json_text(spec, "podManagementPolicy"), "Parallel"),
                .is_unobserved = json_int(status, "observedGeneration") <
                                 json_int(json_object_get(controller, "metadata"), "generation"),
                .first_ordinal = json_int(json_object_get(spec, "ordinals"), "start"),
                .partition = json_int(json_object_get(strategy, "rollingUpdate"), "partition"),
                .min_ready_s = json_int(spec, "minReadySeconds"),
        };

        snprintf(u.revision, sizeof u.revision, "%s", json_text(status, "updateRevision"));
        return u;
}

int64_t update_course_position(const struct update_course *u, const struct survey_pod *pod) {
        const char *dash = strrchr(pod->ref.name, '-');
        const int64_t ordinal = dash ? strtoll(dash + 1, NULL, 10) : -1;

        return MAX(MIN(ordinal, (int64_t)INT32_MAX) - u->first_ordinal + 1, 0);
}

void update_course_add(struct update_course *u, const struct survey_pod *pod) {
        const int64_t position = update_course_position(u, pod);
        const bool is_updated = !strcmp(json_text(pod->labels, REVISION_LABEL), u->revision);

        if (!*u->revision)
                return;
        if (!is_updated && !pod->terminating && position > u->partition)
                u->last_outdated = MAX(u->last_outdated, position);
        if (!pod->ready)
                u->last_unready = MAX(u->last_unready, position);
        if (pod->ready)
                u->ready_s = MAX(u->ready_s, pod->changed);
        if (pod->ready && is_updated)
                u->updated_ready_s = MAX(u->updated_ready_s, pod->changed);
}

bool update_course_awaits(const struct update_course *u, int64_t position) {
        return u->rolls && u->last_outdated && position > u->last_outdated;
}

/* Checks whether a pod that is not ready holds the update up. rule.c decides how long that pod is awaited. */
static bool is_blocked(const struct update_course *u, const struct rule_application *app) {
        if (u->rolls && u->is_parallel)
                return app->pods < app->wanted || u->last_unready > u->last_outdated;
        return app->ready < app->wanted;
}

void update_course_judge(const struct update_course *u, int64_t now_s, struct rule_application *app) {
        const bool continues = u->last_outdated && !is_blocked(u, app);

        /* With OnDelete, pods can stay outdated for months. But an operator that has just replaced one has
         * waited for the same moment as triarch. */
        if (!u->rolls) {
                app->updating = continues && now_s - u->updated_ready_s < RULE_SKEW_S;
                return;
        }
        app->updating = continues || (*u->revision && u->is_unobserved);
        /* The controller looks again every minReadySeconds, so it may notice the end of a pause that late. */
        if (continues && u->min_ready_s > 0 && u->ready_s)
                app->resumes_s = u->ready_s + 2 * u->min_ready_s;
}
