/* The reasons why this master's control plane pods do not run. */
#include "agent/base/clients/unit.h"
#include "agent/cli/status/priv.h"

enum { RECENT_S = 360 }; /* the kubelet retries a pod at least every five minutes */

bool status_check_fails(const struct status_report *r, const char *name) {
        for (size_t i = 0; i < r->health.checks.n; i++) {
                const struct status_health_check *c = &r->health.checks.v[i];

                if (!strcmp(c->name, name))
                        return !c->last_ok && strcmp(c->class, "healthy") != 0;
        }
        return false;
}

static void explain(struct status_pods *pods, const char *name) {
        struct status_pod *pod = &pods->v[pods->n];

        pod->name = name;
        if (pod_reason_explain(name, time(NULL) - RECENT_S, pod->cause))
                pods->n++;
}

/* A kubelet that cannot use the runtime exits before it reports on any pod. systemd then waits to restart it.
 */
static void explain_kubelet(struct status_pods *pods) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct status_pod *pod = &pods->v[pods->n];
        char line[LOG_TAIL_SIZE], state[32];

        if (unit_bus_open(&b, NULL) < 0 || unit_state(b, UNIT_KUBELET, state, NULL) < 0)
                return;
        if (strcmp(state, "activating") != 0 && strcmp(state, "failed") != 0)
                return;
        log_tail_of_kubelet(time(NULL) - RECENT_S, line);
        if (!*line)
                return;
        pod->name = "kubelet";
        snprintf(pod->cause, sizeof pod->cause, "the kubelet has exited: %s", line);
        pods->n++;
}

void status_pods_collect(const struct status_report *r, struct status_pods *ret) {
        if (status_check_fails(r, "kubelet"))
                explain_kubelet(ret);
        if (status_check_fails(r, "etcd"))
                explain(ret, "etcd");
        if (status_check_fails(r, "apiServer"))
                explain(ret, "kube-apiserver");
        for (unsigned i = 0; i < COMPONENTS; i++)
                if (component_is_faulty(r->components.v[i].state))
                        explain(ret, component_name(i));
}
