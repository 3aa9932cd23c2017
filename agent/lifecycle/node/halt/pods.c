#include "agent/lifecycle/node/halt/pods.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/drain/survey.h"
#include "agent/machine/runtime/cri_pods.h"
#include <stdatomic.h>

/* Sidecars stop in the reverse order of their start. */
static void list_sidecars(const json_t *object, struct halt_pod *pod) {
        const json_t *containers = json_at(object, "spec", "initContainers");

        text_append(pod->sidecars, sizeof pod->sidecars, "\n");
        for (size_t i = json_array_size(containers); i-- > 0;) {
                const json_t *container = json_array_get(containers, i);

                if (!strcmp(json_text(container, "restartPolicy"), "Always"))
                        text_append(pod->sidecars, sizeof pod->sidecars, "%s\n",
                                    json_text(container, "name"));
        }
}

int halt_pods_add(void *userdata, const json_t *object, bool deleted) {
        const struct survey_pod parsed = survey_pod_parse(object);
        struct halt_pods *pods = userdata;
        struct halt_pod pod = {
                .of_job = parsed.role == SURVEY_POD_JOB,
                .of_daemon_set = parsed.role == SURVEY_POD_DAEMON,
                .critical = parsed.critical,
        };

        if (deleted || pods->n == HALT_PODS_MAX)
                return 0;
        text_append(pod.uid, sizeof pod.uid, "%s", parsed.uid);
        list_sidecars(object, &pod);
        pods->v[pods->n] = pod;
        /* The process may be killed at any moment, and must not leave half an entry. */
        atomic_signal_fence(memory_order_release);
        pods->n++;
        return 0;
}

struct halt_pod halt_pod_of(const struct halt_pods *pods, const struct cri_running *x) {
        const bool is_static = cri_pod_is_static(x->pod_uid); /* its mirror pod has another UID */

        for (size_t i = 0; i < pods->n; i++)
                if (!strcmp(pods->v[i].uid, x->pod_uid))
                        return pods->v[i];
        return (struct halt_pod){ .of_job = !is_static && (x->labels.job || x->labels.unread),
                                  .of_daemon_set = x->labels.daemon_set && !x->labels.job,
                                  .critical = is_static };
}

size_t halt_turn_of(const struct halt_pod *pod, const char *container) {
        char line[256];
        const char *found;
        size_t turn = 0;

        snprintf(line, sizeof line, "\n%s\n", container);
        found = strstr(pod->sidecars, line);
        for (const char *p = pod->sidecars; found && p <= found; p++)
                turn += *p == '\n';
        return turn;
}
