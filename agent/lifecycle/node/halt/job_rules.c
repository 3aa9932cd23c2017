#include "agent/lifecycle/node/halt/job_rules.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/drain/survey.h"
#include <errno.h>

#define FINALIZER "batch.kubernetes.io/job-tracking"

enum {
        RENEWALS = 2,   /* they are 2 s apart, and the Job controller collects events for 1 s */
        STARTUP_S = 10, /* a new leader fills its caches first */
};
constexpr double ELECTION_S = 18; /* of another leader, with the default timing */

/* ---- before the stop ---- */

void halt_job_note_lease(struct halt_job_watch *w, const json_t *lease) {
        const json_t *spec = json_object_get(lease, "spec");
        const char *acquired = json_text(spec, "acquireTime"), *renewed = json_text(spec, "renewTime");

        if (strcmp(acquired, w->acquired) != 0)
                w->renewals = 0;
        else if (strcmp(renewed, w->renewed) != 0)
                w->renewals++;
        w->held_s = time_text_seconds(renewed) - time_text_seconds(acquired);
        snprintf(w->acquired, sizeof w->acquired, "%s", acquired);
        snprintf(w->renewed, sizeof w->renewed, "%s", renewed);
}

static bool is_tracked(const json_t *metadata) {
        const json_t *finalizer;
        size_t i;

        json_array_foreach(json_object_get(metadata, "finalizers"), i, finalizer) {
                if (!strcmp(json_string_value(finalizer) ?: "", FINALIZER))
                        return true;
        }
        return false;
}

static bool controller_has_worked(const struct halt_job_watch *w) {
        if (w->lease_unreadable)
                return w->seconds >= ELECTION_S;
        return w->renewals >= RENEWALS && w->held_s >= STARTUP_S;
}

enum halt_job_state halt_job_state_of(const json_t *pod, const struct halt_job_watch *w) {
        const json_t *metadata = json_object_get(pod, "metadata");

        if (!pod || survey_pod_parse(pod).role != SURVEY_POD_JOB)
                return HALT_JOB_NONE;
        if (!*json_text(metadata, "deletionTimestamp"))
                return json_flag(json_object_get(pod, "spec"), "hostPID") ? HALT_JOB_HOST_PID
                                                                          : HALT_JOB_RUNNING;
        if (!is_tracked(metadata))
                return HALT_JOB_COUNTED;
        if (json_at(metadata, "annotations", HALT_JOB_PER_INDEX))
                return HALT_JOB_PER_INDEX_STATUS;
        return controller_has_worked(w) ? HALT_JOB_BY_STATUS : HALT_JOB_UNSEEN;
}

/* ---- after the stop ---- */

static json_t *find_status(const json_t *pod, const char *list, const char *container) {
        return (json_t *)json_find(json_at(pod, "status", list), "name", container);
}

int halt_job_note_exit(json_t *pod, const struct halt_exit *exit) {
        json_t *status = find_status(pod, "containerStatuses", exit->container)
                                 ?: find_status(pod, "initContainerStatuses", exit->container);
        char finished[TIME_TEXT_SIZE];
        json_t *change;

        if (!status)
                return 0;
        time_text((struct timespec){ .tv_sec = exit->result.finished_us / 1000000 }, finished);
        change = json_pack("{s:b, s:b, s:{s:{s:i, s:s, s:s, s:O*}}}", "ready", false, "started", false,
                           "state", "terminated", "exitCode", exit->result.status, "reason",
                           exit->result.status == 0 ? "Completed" : "Error", "finishedAt", finished,
                           "startedAt", json_object_get(json_at(status, "state", "running"), "startedAt"));
        return json_object_update_new(status, change) < 0 ? -ENOMEM : 0;
}

const char *halt_job_final_phase(const json_t *pod) {
        const json_t *statuses = json_at(pod, "status", "containerStatuses"), *status;
        bool failed = json_array_size(statuses) == 0;
        size_t i;

        json_array_foreach(statuses, i, status) {
                const json_t *terminated = json_at(status, "state", "terminated");

                /* It has exited by itself, after the kubelet's last report. */
                if (json_at(status, "state", "running"))
                        return NULL;
                failed |= !terminated || json_int(terminated, "exitCode") != 0;
        }
        return failed ? "Failed" : "Succeeded";
}
